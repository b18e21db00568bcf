"""A hosted zone that is packed into bytes reads back unchanged."""

from dataclasses import replace
from unittest.mock import patch

import pytest
from support.worlds.hosted_zones import HOSTED, NAMES, ODD, PLAIN, SOA, rrset

from rrdns.dns.lookup import OutcomeKind, lookup
from rrdns.dns.places import cut_above
from rrdns.model import packed_zones
from rrdns.model.names import Prefix, from_text
from rrdns.model.packed_zones import (
    contents_of,
    find,
    hosted_info_of,
    origin_of,
    pack,
)
from rrdns.model.rrtypes import DNAME, DS, NS, A
from rrdns.model.snapshot import Snapshot
from rrdns.model.zone_map import ZoneMap
from rrdns.model.zones import Contents, RRset, Zone

WEB = RRset(A, 60, (b"\xc0\0\2\7",))


@pytest.mark.parametrize("contents", [PLAIN, ODD], ids=["plain", "odd"])
def test_contents_are_read_as_they_were_packed(contents: Contents) -> None:
    data = pack(contents, HOSTED)
    unpacked = contents_of(data)
    assert unpacked == contents
    assert contents == unpacked
    assert dict(unpacked.rrsets) == contents.rrsets
    assert dict(unpacked.rrsets.items()) == contents.rrsets
    assert replace(unpacked, rrsets=contents.rrsets).prefixes == contents.prefixes
    assert set(unpacked.prefixes) == contents.prefixes
    assert len(unpacked.prefixes) == len(contents.prefixes)
    assert len(unpacked.rrsets) == len(contents.rrsets)
    assert unpacked.cuts == contents.cuts
    assert unpacked.redirections == contents.redirections
    assert unpacked.has_wildcards == contents.has_wildcards
    assert hosted_info_of(data) == HOSTED
    assert origin_of(data) == (HOSTED.profile, HOSTED.file)


@pytest.mark.parametrize(
    "contents",
    [PLAIN, ODD, Contents(SOA, {b"": {NS: NAMES, DNAME: rrset(DNAME, b"\3new\0")}})],
    ids=["plain", "odd", "dname-at-apex"],
)
def test_cuts_are_found_as_before_packing(contents):
    unpacked = contents_of(pack(contents, HOSTED))
    for owner in (*contents.prefixes, b"\7missing", None):
        assert (owner in unpacked.cuts) == (owner in contents.cuts)
        assert (owner in unpacked.redirections) == (owner in contents.redirections)
    assert contents_of(pack(unpacked, HOSTED)) == contents


@pytest.mark.parametrize(
    ("name", "rrtype", "kind"),
    [
        ("www.007.test.", A, OutcomeKind.REFERRAL),
        ("007.test.", DS, OutcomeKind.NODATA),
        ("www.old.test.", A, OutcomeKind.ANSWER),
        ("missing.test.", A, OutcomeKind.NXDOMAIN),
    ],
)
def test_a_lookup_decodes_no_unrelated_delegation(name, rrtype, kind):
    apex = from_text("test.")

    def decoded_sets(delegations):
        cuts = {b"\3%03d" % n: {NS: rrset(NS, b"\3www" + apex)} for n in range(delegations)}
        contents = Contents(SOA, {**PLAIN.rrsets, **cuts, b"\3old": ODD.rrsets[b"\3old"]})
        snapshot = Snapshot(ZoneMap({}).changed({apex: Zone(apex, contents, HOSTED)}), {}, {}, {})
        with patch.object(packed_zones, "_set_at", wraps=packed_zones._set_at) as decode:
            assert lookup(snapshot, from_text(name), rrtype, lambda *_: 0).kind is kind
        return decode.call_count

    assert decoded_sets(500) == decoded_sets(10) > 0


def test_a_referral_searches_for_no_name_below_the_delegation():
    contents = contents_of(pack(ODD, HOSTED))
    with patch.object(packed_zones, "bisect_left", wraps=packed_zones.bisect_left) as search:
        assert cut_above(contents, b"\1a" * 100 + b"\3sub", A) == b"\3sub"
    # The apex and the delegation are each looked for among the zone's two cuts.
    assert [len(call.args[0]) for call in search.call_args_list] == [2, 2]


def test_a_set_may_have_more_records_than_any_answer() -> None:
    many = RRset(A, 60, tuple(number.to_bytes(4, "big") for number in range(70_000)))
    contents = replace(PLAIN, rrsets={**PLAIN.rrsets, b"\4many": {A: many}})
    assert contents_of(pack(contents, HOSTED)) == contents


def test_different_contents_are_not_equal() -> None:
    unpacked = contents_of(pack(PLAIN, HOSTED))
    assert unpacked != contents_of(pack(ODD, HOSTED))
    assert unpacked != replace(PLAIN, rrsets={b"": {2: NAMES}})


@pytest.mark.parametrize(("owner", "exists"), [(b"\1b", True), (b"\1a", False), (b"\4zzzz", False)])
def test_a_name_without_records_may_exist(owner: Prefix, exists: bool) -> None:
    unpacked = contents_of(pack(PLAIN, HOSTED))
    assert (owner in unpacked.prefixes) is exists
    assert owner not in unpacked.rrsets
    assert (find(pack(PLAIN, HOSTED), owner) is not None) is exists


def test_a_serial_is_changed_in_place() -> None:
    data = pack(PLAIN, HOSTED)
    renumbered = packed_zones.with_serial(data, 2**32 - 1)
    assert contents_of(renumbered) == replace(PLAIN, soa=replace(SOA, serial=2**32 - 1))
    assert hosted_info_of(renumbered) == HOSTED
    assert packed_zones.digest(renumbered) == packed_zones.digest(data)
    assert packed_zones.digest(pack(ODD, HOSTED)) != packed_zones.digest(data)


def test_only_names_that_differ_are_compared() -> None:
    rrsets = {owner: sets for owner, sets in PLAIN.rrsets.items() if owner != b"\3www"}
    old, new = (
        pack(PLAIN, HOSTED),
        pack(replace(PLAIN, rrsets={**rrsets, b"\3new": {A: WEB}}), HOSTED),
    )
    www = PLAIN.rrsets[b"\3www"]
    assert packed_zones.differing_sets(old, new) == (
        {(b"\3www", rrtype): rrset for rrtype, rrset in www.items()},
        {(b"\3new", A): WEB},
    )
    # A different SOA serial makes the apex count as a changed name.
    other = pack(replace(PLAIN, soa=replace(SOA, serial=8)), HOSTED)
    apex = {(b"", rrtype): rrset for rrtype, rrset in PLAIN.rrsets[b""].items()}
    assert packed_zones.differing_sets(old, other) == (apex, apex)
