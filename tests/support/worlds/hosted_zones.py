"""Sample hosted zones: a plain one, and one with all the special cases of zone file syntax."""

from dataclasses import replace

from rrdns.model.rrtypes import CNAME, DNAME, MX, NS, TXT, A
from rrdns.model.zones import Contents, HostedZoneInfo, RRset, Soa

SOA = Soa(
    mname=b"\2ns\5panel\0",
    rname=b"\4root\5panel\0",
    rname_in_zone=False,
    serial=7,
    refresh_seconds=1,
    retry_seconds=2,
    expire_seconds=3,
    minimum_seconds=4,
    ttl_seconds=60,
    is_serial_given=True,
)


def rrset(rrtype: int, *rdatas: bytes) -> RRset:
    return RRset(rrtype, 300, rdatas)


NAMES = rrset(NS, b"\2ns\5panel\0", b"\3ns2\5panel\0")
PLAIN = Contents(
    SOA,
    {
        b"": {NS: NAMES, MX: rrset(MX, b"\0\1\2mx\5panel\0")},
        b"\3www": {A: rrset(A, b"\xc0\0\2\1", b"\xc0\0\2\2"), TXT: rrset(TXT, b"\1x")},
        b"\1a\1b": {CNAME: rrset(CNAME, b"\3www\0")},
    },
)
ODD = Contents(
    replace(SOA, rname=b"\4root", rname_in_zone=True, is_serial_given=False),
    {
        b"": {NS: NAMES},
        b"\1*": {A: rrset(A, b"\xc0\0\2\1")},
        b"\3sub": {NS: NAMES},
        b"\3old": {DNAME: rrset(DNAME, b"\3new\0")},
    },
    is_partial=True,
)
HOSTED = HostedZoneInfo("default", "zones/ü\udcff.zone", {(b"\3www", A): rrset(A, b"\xc0\0\2\3")})
