"""The seals of domains: found by their names, in blocks that changes share."""

from rrdns.features.dnssec import presignatures as module
from rrdns.features.dnssec.presignatures import NO_SEALS, Seals
from rrdns.model.names import Name, from_text


def named(count: int) -> dict[Name, bytes]:
    return {from_text(f"d{number}.test."): b"\0seal %d" % number for number in range(count)}


def test_seals_are_found_by_name_and_changed() -> None:
    put = named(300)
    seals = NO_SEALS.changed(put)
    assert len(seals) == 300
    assert {name: seals.get(name) for name in put} == put
    assert seals.get(from_text("other.test.")) is None
    assert sorted(seals) == sorted(name + seal for name, seal in put.items())
    one, other = list(put)[:2]
    changed = seals.changed({one: b"new"}, [other, from_text("absent.test.")])
    assert (changed.get(one), changed.get(other), len(changed)) == (b"new", None, 299)
    assert (seals.get(one), seals.get(other)) == (put[one], put[other])


def test_many_seals_are_spread_and_blocks_are_shared() -> None:
    put = named(1500)
    seals = NO_SEALS.changed(put)
    assert len(seals.blocks) == 16
    again = Seals.of(iter(seals), len(seals))
    assert {name: again.get(name) for name in put} == put
    changed = seals.changed({from_text("one.test."): b"x"})
    same = [one is other for one, other in zip(seals.blocks, changed.blocks, strict=True)]
    assert same.count(False) == 1


def test_a_name_with_the_hash_of_another_has_no_seal() -> None:
    name, other = from_text("a.test."), from_text("b.test.")
    seals = NO_SEALS.changed({name: b"x"})
    hashed = hash(other) & module._UNSIGNED
    block = module.Block.of({hashed: name + b"x"})
    assert Seals((block,), 1).get(other) is None
    assert seals.get(name) == b"x"
