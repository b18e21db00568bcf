"""Which domains of a profile get precomputed signatures, and when these are renewed."""

import pickle
from collections.abc import Callable
from dataclasses import replace

import pytest
from support.worlds.signing import DAY, NOW, presigned, signed
from support.worlds.tables import CONFIGURATION, configure

from rrdns.features.dnssec.presigner import Task
from rrdns.features.dnssec.signer import Signer
from rrdns.model.names import Name, from_text
from rrdns.model.presignatures import NO_PRESIGNATURES, SIGNATURE_BYTES, Presignatures
from rrdns.model.snapshot import Snapshot
from rrdns.selection.snapshot import make_snapshot

CONFIG = configure(CONFIGURATION.replace("[customer.test, ", "[customer.test, above.test, "))
NAME, OTHER = from_text("customer.test."), from_text("wild.test.")


def missing(snapshot: Snapshot, presignatures: Presignatures) -> set[Name]:
    return set(Task(snapshot).missing(snapshot.domains, lambda: presignatures))


def test_a_presignature_is_made_again_for_new_keys_records_and_windows() -> None:
    snapshot = signed(make_snapshot(CONFIG, {}), ["wild"])
    assert missing(snapshot, NO_PRESIGNATURES) == set(snapshot.domains) - {OTHER}
    presignatures = presigned(snapshot).presignatures
    assert not missing(snapshot, presignatures)
    # Signatures are renewed weekly, each domain at a different hour.
    later = [signed(snapshot, ["wild"], NOW + days * DAY) for days in (1, 7)]
    assert len(missing(later[0], presignatures)) < len(missing(later[1], presignatures)) == 3
    assert missing(signed(snapshot, ["default"]), presignatures) == {OTHER}
    profile = snapshot.profiles["default"]
    soa = replace(profile.contents.soa, serial=7)
    profiles = {"default": replace(profile, contents=replace(profile.contents, soa=soa))}
    domains = {NAME: profiles["default"]}
    changed = replace(snapshot, profiles=profiles, domains=domains)
    assert missing(signed(changed), presignatures) == {NAME}


def test_queried_domains_are_taken_once_and_removed_ones_are_useless() -> None:
    snapshot = presigned(signed(make_snapshot(CONFIG, {})))
    task = Task(snapshot)
    task.take_queried()
    signer = snapshot.signed["default"].signer
    contents = snapshot.profiles["default"].contents
    signer.sign(NAME, NAME, next(iter(contents.rrsets[b""].values())))
    assert task.take_queried() == {NAME: None}
    assert not task.take_queried()
    assert not task.useless(snapshot.presignatures)
    left = replace(snapshot, domains={OTHER: snapshot.domains[OTHER]})
    assert set(Task(left).useless(snapshot.presignatures)) == set(snapshot.domains) - {OTHER}


def test_a_presignature_has_a_signature_for_each_set() -> None:
    snapshot = signed(make_snapshot(CONFIG, {}))
    # Eight signatures: SOA, DNSKEY, MX, CNAME, TXT, and the NSEC records of the apex, www and x.y.
    assert len(Task(snapshot).presignature(NAME)) == 16 + 8 * SIGNATURE_BYTES


def test_many_presignatures_may_be_made_elsewhere() -> None:
    snapshot = signed(make_snapshot(CONFIG, {}))
    task = Task(snapshot)
    signer = snapshot.signed["default"].signer
    assert isinstance(signer, Signer)
    names, before = (
        list(task.missing(snapshot.domains, lambda: NO_PRESIGNATURES)),
        signer.signature_count,
    )

    def elsewhere(work: Callable[..., list[bytes]], *args: object) -> list[bytes]:
        # Pickle the arguments, as passing them to another process would.
        return work(*pickle.loads(pickle.dumps(args)))

    presignatures = dict(task.presign_all(names, elsewhere))
    for_one = signer.signature_count - before
    assert presignatures == {name: task.presignature(name) for name in names}
    assert signer.signature_count - before == 2 * for_one > 0


def test_on_demand_presignatures_are_kept_up_to_a_limit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    snapshot = signed(make_snapshot(CONFIG, {}), ["wild"])
    task = Task(snapshot)
    task.take_queried()
    monkeypatch.setattr("rrdns.features.dnssec.presigner.MAX_QUERIED", 1)
    presignatures = {name: task.presign_queried(name, None) for name in snapshot.domains}
    assert presignatures == {
        name: None if name == OTHER else task.presignature(name) for name in presignatures
    }
    assert task.presign_queried(NAME, presignatures[NAME]) is presignatures[NAME]
    assert len(task.take_queried()) == 1
