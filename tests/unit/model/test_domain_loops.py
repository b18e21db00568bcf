"""The loops over domains in Python do the same as the compiled ones."""

from array import array
from types import ModuleType

import pytest
from support.machines.programs import missing
from support.stages.domain_loops import KINDS

from rrdns.model import domain_loops as domainloops
from rrdns.model.names import Name, from_text
from rrdns.model.served_names import _no_totals

ONE, TWO, THREE = (from_text(f"{name}.test.") for name in ("one", "two", "three"))
SLOTS = 8


@pytest.fixture(params=KINDS)
def loops(request: pytest.FixtureRequest) -> ModuleType:
    """The module with the domain map's loops: the Python or the Cython version."""
    if request.param == "python":
        return domainloops
    try:
        from rrdns.model import _domain_loops as _domainloops
    except ImportError:
        missing("rrdns.model._domain_loops is not built: RRDNS_NATIVE=require pip install -e .")
    return _domainloops


def records(*names: Name, profile: int = 0) -> bytearray:
    """Return domain map records: each name preceded by the two-byte number of its profile."""
    return bytearray(b"".join(profile.to_bytes(2, "big") + name for name in names))


def test_names_that_are_there_already_are_cut_out(loops: ModuleType) -> None:
    slots = array("Q", bytes(8 * SLOTS))
    blob = records(ONE, TWO)
    assert loops.insert(blob, slots, 0, [ONE, TWO]) == []
    end = len(blob)
    blob += records(TWO, THREE, ONE)
    assert loops.insert(blob, slots, end, [TWO, THREE, ONE]) == [0, 2]
    assert blob == records(ONE, TWO, THREE)
    assert [domainloops.find(blob, slots, name) for name in (ONE, TWO, THREE)] == [
        0, len(records(ONE)), len(records(ONE, TWO))
    ]  # fmt: skip
    assert domainloops.find(blob, slots, from_text("four.test.")) == -1
    assert list(domainloops.names_before(blob, end)) == [ONE, TWO]


def test_names_above_are_counted(loops: ModuleType) -> None:
    blob = records(ONE, TWO, from_text("a.one.test."))
    parents, end = loops.parents(blob, 0)
    assert (dict(parents), end) == ({from_text("test."): 2, ONE: 1}, len(blob))


def test_names_that_another_map_lacks_or_has_with_another_profile(loops: ModuleType) -> None:
    slots = array("Q", bytes(8 * SLOTS))
    other = records(ONE) + records(TWO, profile=1)
    assert domainloops.insert(other, slots, 0, [ONE, TWO]) == []
    blob = records(ONE, TWO, THREE)
    assert loops.strangers(blob, other, slots, [0], 0) == ([TWO, THREE], len(blob))
    assert loops.strangers(blob, other, slots, [-1], 0) == ([ONE, TWO, THREE], len(blob))


def test_each_profile_number_has_its_weight(loops: ModuleType) -> None:
    weights, found, wanted = array("Q", range(2**64 - 300, 2**64)), _no_totals(), _no_totals()
    numbered = {ONE: 0, TWO: 256, THREE: 299}
    blob = bytearray().join(records(name, profile=number) for name, number in numbered.items())
    assert loops.tally(blob, found, weights, 0) == len(blob)
    for name, number in numbered.items():
        domainloops.add_to_group(wanted, name, 1, weights[number])
    assert found == wanted
    with pytest.raises((ValueError, IndexError)):
        loops.tally(blob, found, weights[:299], 0)
