"""Zone files whose complete names lack the last dot."""

from rrdns.model.names import to_text
from rrdns.zonefile.rdata import rdata_text
from rrdns.zonefile.reader import read_zone

EXPORT = """\
shop.test IN SOA ns1 host 7 3600 600 86400 300
@ 300 MX 10 mail
ftp.shop.test 300 CNAME www
www 300 CNAME web.hoster.test
"""


def test_short_names_beside_complete_ones_are_those_of_the_zone() -> None:
    found = read_zone(EXPORT, "export", None)
    assert not found.problems
    records = [
        f"{to_text(each.owner)} {rdata_text(each.rrset.rrtype, each.rrset.rdatas[0])}"
        for each in found.rrsets
    ]
    assert records == [
        "shop.test. ns1.shop.test. host.shop.test. 7 3600 600 86400 300",
        "shop.test. 10 mail.shop.test.",
        "ftp.shop.test. www.shop.test.",
        "www.shop.test. web.hoster.test.",
    ]
