"""Tests reading a mapping by a class's annotations, with all errors reported together."""

from typing import Annotated, Any, ClassVar

import pytest

from rrdns.config.schema_reader import Finding, Model, PlainValidator, ValidationError


class Inner(Model):
    size: Annotated[int, PlainValidator(int)]


class Outer(Model):
    what: ClassVar[str] = "no key"

    names: list[Any] = []
    inner: Inner | None = None
    parts: dict[str, list[Inner]] = {}


class Open(Model):
    others: ClassVar[Any] = Annotated[int, PlainValidator(int)]

    name: Any = "x"


def test_values_and_defaults_are_attributes() -> None:
    found = Outer.model_validate({"names": [1], "parts": {"a": [{"size": "2"}]}})

    assert (found.names, found.inner, found.parts["a"][0].size) == ([1], None, 2)
    assert found.model_fields_set == {"names", "parts"}
    assert set(Outer.model_fields) == {"names", "inner", "parts"}


def test_all_errors_are_reported_with_their_places() -> None:
    tree = {"names": "a", "inner": {"size": "big", "color": 1}, "parts": {"a": [{}, 3], "b": 4}}
    with pytest.raises(ValidationError) as caught:
        Outer.model_validate(tree)

    assert [(each.path, each.kind) for each in caught.value.findings] == [
        (("names",), "list"),
        (("inner", "size"), "value"),
        (("inner", "color"), "unknown"),
        (("parts", "a", 0, "size"), "missing"),
        (("parts", "a", 1), "mapping"),
        (("parts", "b"), "list"),
    ]
    assert caught.value.findings[1].value == "big"


def test_other_keys_are_read_where_they_may_be() -> None:
    assert Open.model_validate({"name": 1, "a": "2"}).model_extra == {"a": 2}
    with pytest.raises(ValidationError) as caught:
        Open.model_validate({"a": "b"})
    assert caught.value.findings[0][:3] == Finding(("a",), "value", "b")[:3]


def test_equal_models_are_equal() -> None:
    first, second = Inner(size=1), Inner(size=2)

    assert first == Inner.model_validate({"size": "1"}) != second
    assert first != Open()
    assert second.model_copy(update={"size": 1}) == first
    assert len({first, second, Inner(size=1)}) == 2
    assert repr(first) == "Inner(1,)"
