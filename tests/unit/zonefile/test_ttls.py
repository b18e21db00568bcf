"""The TTLs of the records of a zone file."""

import pytest

from rrdns.model.rrtypes import SOA, A
from rrdns.zonefile.ttls import Ttls, seconds

SOA_RDATA = bytes(18) + (300).to_bytes(4, "big")


@pytest.mark.parametrize(
    ("text", "found"),
    [("0", 0), ("1h30M", 5400), ("1w2d", 777_600), ("", None), ("1 h", None), ("IN", None)],
)
def test_a_time_has_units(text: str, found: int | None) -> None:
    assert seconds(text) == found


def test_a_record_has_the_default_else_the_last_ttl() -> None:
    ttls = Ttls()
    with pytest.raises(ValueError, match="no TTL is stated up to here"):
        ttls.of(None, A, b"")
    assert [ttls.of(60, SOA, SOA_RDATA), ttls.of(None, A, b"")] == [60, 60]
    ttls.default = 70
    assert [ttls.of(80, A, b""), ttls.of(None, A, b"")] == [80, 70]


def test_the_minimum_is_the_default_of_a_soa_without_ttl() -> None:
    ttls = Ttls()
    assert [ttls.of(each, SOA, SOA_RDATA) for each in (None, 60, None)] == [300, 60, 300]
