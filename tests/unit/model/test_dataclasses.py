"""The classes behave as those of the standard library do."""

import copy
import pickle
from dataclasses import FrozenInstanceError, asdict, field, fields, replace

import pytest

from rrdns.model.dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Point:
    """Two numbers, and what nobody compares or sees."""

    x: int
    y: int = 2
    tags: list[str] = field(default_factory=list, compare=False)
    secret: str = field(default="s", repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class Place(Point):
    """A point with a name, which is never empty."""

    name: str = "here"

    def __post_init__(self) -> None:
        if not self.name:
            raise ValueError("no name")


@dataclass(frozen=True)
class Loose:
    """Something with methods of its own."""

    value: str

    def __repr__(self) -> str:
        return "loose"

    def __hash__(self) -> int:
        return 7

    def __getstate__(self) -> dict[str, str]:
        return {"value": self.value.upper()}


@dataclass(frozen=True, slots=True)
class Nothing:
    """No field at all."""


@dataclass(slots=True)
class Counter:
    """Something that changes."""

    count: int = 0


@dataclass(slots=True, eq=False)
class ConnectionLimiter:
    """Something that is only equal to itself."""

    is_open: bool


@dataclass(frozen=True, order=True)
class Version:
    """Something that has an order."""

    major: int
    minor: int = 0


def test_values_come_by_place_by_name_and_by_default() -> None:
    first, second = Point(1), Point(y=3, x=1)

    assert (first.x, first.y, first.tags, first.secret) == (1, 2, [], "s")
    assert second.y == 3
    assert first.tags is not Point(1).tags
    with pytest.raises(TypeError, match="missing 1 required positional argument: 'x'"):
        Point()
    with pytest.raises(TypeError, match="unexpected keyword argument 'z'"):
        Point(1, z=2)


def test_equal_values_are_equal_and_have_one_hash() -> None:
    assert Point(1, tags=["a"]) == Point(1, secret="t")
    assert hash(Point(1, tags=["a"])) == hash(Point(1, secret="t"))
    assert Point(1) != Point(2)
    assert Point(1) != Place(1)
    assert Point(1) != (1, 2)
    assert len({Point(1), Point(1), Point(2)}) == 2
    assert Nothing() == Nothing() != Point(1)


def test_nobody_changes_an_instance() -> None:
    point = Point(1)

    with pytest.raises(FrozenInstanceError, match="cannot change 'x' of Point"):
        point.x = 2  # type: ignore[misc]
    with pytest.raises(FrozenInstanceError):
        del point.x
    assert replace(point, x=2) == Point(2)


def test_a_class_inherits_fields_and_checks_its_values() -> None:
    assert Place(1, name="there").name == "there"
    assert [each.name for each in fields(Place)] == ["x", "y", "tags", "secret", "name"]
    with pytest.raises(ValueError, match="no name"):
        Place(1, name="")


def test_an_instance_can_be_shown_copied_and_sent() -> None:
    place = Place(1, tags=["a"])

    assert repr(place) == "Place(x=1, y=2, tags=['a'], name='here')"
    assert asdict(place)["secret"] == "s"
    assert pickle.loads(pickle.dumps(place)) == place
    assert copy.deepcopy(place).tags == ["a"]


def test_methods_of_the_class_stay() -> None:
    assert repr(Loose("a")) == "loose"
    assert hash(Loose("a")) == 7
    assert Loose("a") == Loose("a")
    assert pickle.loads(pickle.dumps(Loose("a"))) == Loose("A")


def test_what_is_not_frozen_changes_and_has_no_hash() -> None:
    counter = Counter()
    counter.count = 1

    assert counter == Counter(1) != Counter(2)
    assert copy.copy(counter) == counter
    with pytest.raises(TypeError, match="unhashable"):
        hash(counter)


def test_instances_may_be_compared_by_identity() -> None:
    limiter = ConnectionLimiter(is_open=True)

    assert len({limiter, ConnectionLimiter(is_open=True)}) == 2


def test_instances_may_have_an_order() -> None:
    assert sorted([Version(2), Version(1, 3), Version(1)]) == [
        Version(1),
        Version(1, 3),
        Version(2),
    ]
    assert Version(2) > Version(1, 9)
    assert Version(2) >= Version(2) <= Version(2)
    with pytest.raises(TypeError, match="not supported"):
        Version(1) < (1, 0)  # noqa: B015


def test_many_instances_are_as_the_first_few() -> None:
    places = [Place(number, name="there") for number in range(50)]

    assert places == [Place(number, 2, [], "s", "there") for number in range(50)]
    assert len({id(place.tags) for place in places}) == 50
    with pytest.raises(ValueError, match="no name"):
        Place(1, name="")
