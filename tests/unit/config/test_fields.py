"""Tests configuration fields that accept a single value or a list."""

from typing import Annotated, Any

import pytest

from rrdns.config.document import InvalidValue
from rrdns.config.fields import listed, some
from rrdns.config.schema_reader import Model, ValidationError, WrapValidator


class _Model(Model):
    names: Annotated[list[Any], WrapValidator(some([], "name"))]


def test_a_single_value_is_a_list_of_one() -> None:
    assert listed("a") == ["a"]
    assert listed(["a", "b"]) == ["a", "b"]


def test_at_least_one_is_needed_unless_the_part_is_broken_already() -> None:
    assert _Model.model_validate({"names": [1]}).names == [1]
    assert _Model.model_validate({"names": InvalidValue()}).names == []
    with pytest.raises(ValidationError, match="is empty: at least one name is needed"):
        _Model.model_validate({"names": []})
