"""Precomputed signatures are found by domain name, and copies share unchanged blocks."""

from rrdns.model import presignatures as module
from rrdns.model.names import Name, from_text
from rrdns.model.presignatures import NO_PRESIGNATURES, Presignatures


def named(count: int) -> dict[Name, bytes]:
    return {from_text(f"d{number}.test."): b"\0seal %d" % number for number in range(count)}


def test_presignatures_are_found_by_name_and_changed() -> None:
    put = named(300)
    presignatures = NO_PRESIGNATURES.changed(put)
    assert len(presignatures) == 300
    assert {name: presignatures.get(name) for name in put} == put
    assert presignatures.get(from_text("other.test.")) is None
    assert sorted(presignatures) == sorted(
        name + presignature for name, presignature in put.items()
    )
    one, other = list(put)[:2]
    changed = presignatures.changed({one: b"new"}, [other, from_text("absent.test.")])
    assert (changed.get(one), changed.get(other), len(changed)) == (b"new", None, 299)
    assert (presignatures.get(one), presignatures.get(other)) == (put[one], put[other])


def test_many_presignatures_are_spread_and_blocks_are_shared() -> None:
    put = named(1500)
    presignatures = NO_PRESIGNATURES.changed(put)
    assert len(presignatures.blocks) == 16
    again = Presignatures.of(iter(presignatures), len(presignatures))
    assert {name: again.get(name) for name in put} == put
    changed = presignatures.changed({from_text("one.test."): b"x"})
    same = [one is other for one, other in zip(presignatures.blocks, changed.blocks, strict=True)]
    assert same.count(False) == 1


def test_a_name_with_the_hash_of_another_has_no_presignature() -> None:
    name, other = from_text("a.test."), from_text("b.test.")
    presignatures = NO_PRESIGNATURES.changed({name: b"x"})
    hashed = hash(other) & module._UNSIGNED
    block = module.Block.of({hashed: name + b"x"})
    assert Presignatures((block,), 1).get(other) is None
    assert presignatures.get(name) == b"x"
