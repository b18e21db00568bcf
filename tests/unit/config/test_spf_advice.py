"""Tests the warning about SPF records that authorize a node only while it is in rotation."""

import pytest

from rrdns.config.files.loader import load

CONFIGURATION = """\
nodes: {one: {primary: 192.0.2.11}, two: {primary: 192.0.2.21}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53}
    hosts: {mx1: {role: primary}}
    file: more.zone
profiles: {default: {nameservers: [ns1.example.com], mx: [10 mx1.example.com]}}
domains: [{profile: default, names: [shop.test]}]
"""
RECORDS = """\
$TTL 300
@ MX 10 mx1
smtp CNAME mx1
far CNAME host.other.test.
out A 192.0.2.11
out A 192.0.2.21
office MX 10 out
_spf TXT "v=spf1 ip4:192.0.2.0/24 include:_spf.example.com -all"
"""


@pytest.mark.parametrize(
    ("owner", "words", "term"),
    [
        ("@", "mx", "mx"),
        ("www", "mx", "mx"),
        ("mx1", "a", "a"),
        ("@", "a:smtp.example.com", "a:smtp.example.com"),
        ("@", "mx:shop.test", "mx:shop.test"),
        ("@", "ip4:192.0.2.11 mx", "mx"),
        ("@", "mx/28", "mx/28"),
        ("@", "mx/24", None),
        ("@", "a:%{d} mx:%{d} include:%{i}._spf.example.com", None),
        ("@", "include:%{ir}.%{v}.%{d}.spf.provider.test mx", "mx"),
        ("@", "mx ip4:192.0.2.0/24", None),
        ("@", "mx include:_spf.example.com", None),
        ("@", "mx a:out.example.com", None),
        ("@", "a a:far.example.com mx:other.test ?mx", None),
        ("@", "-all mx", None),
        ("office", "mx", None),
    ],
)
def test_terms_that_depend_on_the_rotation(tmp_path, owner, words, term):
    (tmp_path / "more.zone").write_text(f'{RECORDS}{owner} TXT "v=spf1 " "{words} -all"\n')
    (tmp_path / "rrdns.yaml").write_text(CONFIGURATION)
    warnings = [str(each) for each in load(tmp_path / "rrdns.yaml").advice if "SPF" in str(each)]
    assert len(warnings) == (term is not None)
    assert all(f"file: {term} allows only" in each for each in warnings)


def test_a_long_chain_of_aliases_ends(tmp_path):
    chain = "".join(f"c{number} CNAME c{number + 1}\n" for number in range(9))
    (tmp_path / "more.zone").write_text(f'{RECORDS}{chain}@ TXT "v=spf1 a:c0.example.com"\n')
    (tmp_path / "rrdns.yaml").write_text(CONFIGURATION)
    assert not [each for each in load(tmp_path / "rrdns.yaml").advice if "SPF" in str(each)]


def test_a_delegated_host_is_checked_while_zones_is_null(tmp_path):
    (tmp_path / "rrdns.yaml").write_text(
        "nodes: {one: 192.0.2.11, two: 192.0.2.21}\n"
        "zones:\n"
        "delegated:\n"
        "  nameservers: [ns1.example.com]\n"
        "  hosts: {mx1.example.com: {records: {'': {type: TXT, value: v=spf1 a -all}}}}\n"
    )
    advice = load(tmp_path / "rrdns.yaml").advice
    assert [each.path for each in advice if "SPF" in each.message] == [
        'delegated.hosts.mx1.example.com.records."".value'
    ]
