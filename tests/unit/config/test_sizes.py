"""Tests parsing sizes with binary units, such as 256MiB."""

import pytest

from rrdns.config.document import Scalar
from rrdns.config.sizes import byte_size


@pytest.mark.parametrize(
    ("text", "wanted"),
    [("2048", 2048), ("1KiB", 1024), ("256MiB", 256 << 20), ("1GiB", 1 << 30)],
)
def test_a_size_is_in_bytes(text: str, wanted: int) -> None:
    assert byte_size(1024, 1 << 30)(Scalar(text, "str")) == wanted


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("256MB", "must be a size such as 512KiB, 256MiB or 1GiB, not '256MB'"),
        ("1023", "must be from 1024 to 1073741824 bytes, not 1023"),
        ("2GiB", "must be from"),
    ],
)
def test_anything_else_is_refused(text: str, why: str) -> None:
    with pytest.raises(ValueError, match=why):
        byte_size(1024, 1 << 30)(Scalar(text, "str"))
    with pytest.raises(ValueError, match="must be a size"):
        byte_size(1024, 1 << 30)([])
