"""Tests converting static records from octoDNS's format to RDATA."""

from pathlib import Path

import dns.rdata
import pytest
from dns.rdataclass import IN
from dns.rdatatype import RdataType

from rrdns.config.document import Scalar
from rrdns.config.files.loader import load
from rrdns.config.record_values import presentation
from rrdns.model.names import from_text, prefix_to_text
from rrdns.model.rrtypes import type_text

GOOD = Path(__file__).parents[2] / "config/good"


def test_every_octodns_record_becomes_its_rdata() -> None:
    config = load(GOOD / "records.yaml").config
    rrsets = config.zones[from_text("example.com")].contents.rrsets
    found = [
        f"{prefix_to_text(owner) or '@'} {rrset.ttl_seconds} {type_text(rrtype)} "
        + str(dns.rdata.from_wire(IN, RdataType.make(rrtype), rdata, 0, len(rdata)))
        for owner, types in rrsets.items()
        for rrtype, rrset in types.items()
        for rdata in rrset.rdatas
    ]
    assert found == (GOOD / "records.expected").read_text().splitlines()


@pytest.mark.parametrize(
    ("written", "read"),
    [
        ("v=spf1 ip4:192.0.2.0/24 -all\n", "v=spf1 ip4:192.0.2.0/24 -all"),
        ("v=spf1\n  mx\n  -all\n", "v=spf1   mx   -all"),
        ("\ufeffv=spf1\xa0mx \u2013all\u200b", "v=spf1 mx -all"),
        ("\u201cv=DMARC1; p=none\u201d", "v=DMARC1; p=none"),
        # TXT records other than SPF, DKIM and DMARC keep their non-ASCII characters.
        ("caf\xe9 \u2013 open\n", "caf\\195\\169 \\226\\128\\147 open"),
    ],
)
def test_machine_readable_values_are_ascii(written: str, read: str) -> None:
    assert presentation("TXT", Scalar(written, "str"), None) == f'"{read}"'


@pytest.mark.parametrize(
    "written",
    [
        '"v=DKIM1; ""p=AB""CD"',
        '( "v=DKIM1; "\n\t  "p=AB"\n\t  "CD" )\n',
        '"v=DKIM1; "\n  "p=ABCD"\n',
        'mail._domainkey\tIN\tTXT\t( "v=DKIM1; "\n\t"p=ABCD" )  ; ----- DKIM key mail for a.test\n',
        'mail._domainkey IN TXT ( "v=DKIM1; "\n\t"p=ABCD"\n) ; \n',
        'mail._domainkey.a.test. 300 IN TXT "v=DKIM1\\; p=AB" "CD"',
        '; key#1 2048 bits, i=mail\nmail._domainkey.a.test.\t3600 TXT (\n "v=DKIM1; p="\n "ABCD")',
        'mail._domainkey.a.test descriptive text "v=DKIM1; p=AB" "CD"',
        'mail._domainkey.a.test\ttext = "v=DKIM1; p=AB" "CD"',
        '"v=DKIM1; p=ABCD" ; added in May',
        '["v=DKIM1; p=AB", "CD"]',
        '"v=DKIM1; p=AB", "CD"',
        r"\"v=DKIM1; p=AB\" \"CD\"",
        r"v=DKIM1; p=AB\"\"CD",
        r'"v=DKIM1\059 p=ABCD"',
        'v=DKIM1; p=AB""CD',
        'v=DKIM1; p=AB" "CD',
    ],
)
def test_a_dkim_key_as_tools_print_it(written: str) -> None:
    assert presentation("TXT", Scalar(written, "str"), None) == '"v=DKIM1; p=ABCD"'


@pytest.mark.parametrize(
    ("written", "read"),
    [('say "a" "b"', r"say \"a\" \"b\""), ('"a"b" "c"', r"a\"bc"), ("(a)", "(a)")],
)
def test_other_quotes_and_parentheses_are_part_of_the_text(written: str, read: str) -> None:
    assert presentation("TXT", Scalar(written, "str"), None) == f'"{read}"'


def test_a_null_field_has_its_default() -> None:
    value = {"flags": None, "tag": Scalar("issue", "str"), "value": Scalar("ca.test", "str")}
    assert presentation("CAA", value, None) == '0 issue "ca.test"'
