import pytest

from rrdns.dns.query import is_self_check


@pytest.mark.parametrize(
    ("flags", "is_marked"),
    [("0030", True), ("0000", False), ("0010", False), ("0120", False), ("0130", False)],
)
def test_only_ad_and_cd_without_rd_mark_a_self_check(flags, is_marked):
    assert is_self_check(bytes.fromhex(f"abcd{flags}") + bytes(8)) is is_marked
