"""Tests which records are dropped from a customer's zone, and the reasons given."""

import pytest

from rrdns.features.hosted_zones.unsupported_records import answerable, outside
from rrdns.model.names import from_text, prefix_to_text
from rrdns.model.rrtypes import SOA, type_number, type_text
from rrdns.model.zones import RRset

APEX = from_text("shop.test")


def kept_and_left(*records: str) -> tuple[str, list[str]]:
    """Return the kept records and the reasons for dropping the rest.

    Records are written as NAME/TYPE[/NUMBER OF RECORDS].
    """
    sets: dict[bytes, dict[int, RRset]] = {}
    for record in records:
        name, rrtype, *count = record.split("/")
        owner = b"" if name == "@" else from_text(name)[:-1]
        rdatas = tuple(bytes([number]) for number in range(int(*count or "1")))
        sets.setdefault(owner, {})[type_number(rrtype)] = RRset(type_number(rrtype), 60, rdatas)
    kept, left = answerable(APEX, sets)
    assert (kept is sets) == (not left)
    shown = [
        f"{prefix_to_text(owner) or '@'}/{'+'.join(type_text(rrtype) for rrtype in types)}"
        for owner, types in kept.items()
    ]
    assert all(len(rrset.rdatas) == 1 for types in kept.values() for rrset in types.values())
    return " ".join(shown), [str(each) for each in left]


HIDES = "which hides it"


@pytest.mark.parametrize(
    ("records", "kept", "left"),
    [
        ("@/NS www/CNAME d/NS a.d/A r/DNAME", "@/NS www/CNAME d/NS a.d/A r/DNAME", []),
        # A CNAME with other records: keep the CNAME, as PowerDNS does (BIND rejects the zone).
        (
            "@/NS www/CNAME www/TXT www/A",
            "@/NS www/CNAME",
            ["www.shop.test. TXT is left out: the name has a CNAME", "www.shop.test. A is left"],
        ),
        ("@/NS @/CNAME @/MX", "@/NS+MX", ["shop.test. CNAME is left out: the apex has SOA and NS"]),
        (
            "@/NS www/CNAME/2",
            "@/NS www/CNAME",
            ["www.shop.test. CNAME is left out: a name can have only one"],
        ),
        (
            "@/NS a/DNAME/3",
            "@/NS a/DNAME",
            ["a.shop.test. DNAME is left out: a name can have only one"],
        ),
        # A name that loses all its records still exists, so no wildcard matches it.
        (
            "www/TYPE65401 @/NS",
            "www/ @/NS",
            ["www.shop.test. TYPE65401 is left out: it is a PowerDNS ALIAS"],
        ),
        ("@/TYPE65402 @/NS", "@/NS", ["shop.test. TYPE65402 is left out: it is a PowerDNS LUA"]),
        (
            "b/SOA b/NS",
            "b/NS",
            ["b.shop.test. SOA is left out: an SOA is allowed only at the apex of the zone"],
        ),
        # NS and DNAME at the same name: keep the delegation, as BIND does.
        ("d/NS d/DNAME x.d/A", "d/NS x.d/A", ["d.shop.test. DNAME is left out: the name is del"]),
        (
            "x.d/A d/DNAME y.x.d/MX",
            "d/DNAME",
            [HIDES, "y.x.d.shop.test. MX is left out: it is below"],
        ),
        ("@/DNAME @/NS www/A", "@/DNAME+NS", ["below the DNAME of shop.test., which hides it"]),
    ],
)
def test_only_unservable_records_are_dropped(records: str, kept: str, left: list[str]) -> None:
    found, said = kept_and_left(*records.split())
    assert found == kept
    assert len(said) == len(left)
    assert all(words in text for text, words in zip(said, left, strict=True))


def test_an_out_of_zone_record_does_not_count_as_missed() -> None:
    found = outside(from_text("ns1.panel.test"), type_number("A"), APEX)
    assert not found.is_missed
    assert str(found).startswith(
        "ns1.panel.test. A is left out: it is outside of the zone shop.test."
    )


def test_a_second_soa_begins_another_zone() -> None:
    assert "another zone begins here" in str(outside(from_text("other.test"), SOA, APEX))
