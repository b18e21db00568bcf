"""What is said of records that hardly anybody means as they stand."""

import pytest

from rrdns.model.rrtypes import type_number
from rrdns.zonefile.remarks import remark

CUT, ODD, WEB = "without quotes", "do not read", "something else"


@pytest.mark.parametrize(
    ("record", "told"),
    [
        ("TXT v=DKIM1", CUT),
        ("TXT v=spf1 mx -all", CUT),
        ("TXT v=spf1", None),
        ('TXT "v=spf1 mx -all"', None),
        ('TXT "v=spf1\xa0mx -all"', ODD),
        ('TXT "caf\xe9"', None),
        ("CNAME https://www.shop.test/", WEB),
        ("SRV 0 5 443 //www.shop.test", WEB),
        ("SRV 0 5 5060 sip.shop.test:5060", WEB),
        ("CNAME 192.0.2.1", WEB),
        ("MX 10 192.0.2.1.", None),
        ("MX 10 mail", None),
        ("CNAME 1.0/25.2.0.192.in-addr.arpa.", None),
        ("A 192.0.2.1", None),
    ],
)
def test_a_record_is_told_if_it_was_meant_otherwise(record: str, told: str | None) -> None:
    rrtype, text = record.split(" ", 1)
    found = remark(type_number(rrtype), text)
    assert found is None if told is None else told in (found or "")
