"""Tests the warnings about names that are valid but probably mistyped."""

import pytest

from rrdns.config.document import read_document
from rrdns.config.mistyped_names import check_handwriting
from rrdns.config.report import Report


def told(text: str) -> list[str]:
    document, problems = read_document("f", text)
    assert problems == []
    report = Report(document)
    check_handwriting(report)
    return [problem.message for problem in report.problems]


TWICE = (
    "this name becomes www.a.test.a.test. because the zone is appended: add a final dot to prevent"
    " that"
)
MANY = "'www,ftp' is read as a single name: write a separate key for each name"


@pytest.mark.parametrize(
    ("records", "message"),
    [
        ("www: {type: CNAME, value: 'https://www.b.test/x'}", "https://www.b.test/x"),
        (
            "x: {type: SRV, values: [0 5 5060 www.b.test, '0 5 5060 www.b.test:5060']}",
            "www.b.test:5060",
        ),
        (
            "x: [{type: mx, value: {preference: 1, exchange: 'http://www.b.test'}}]",
            "http://www.b.test",
        ),
        ("x: {type: SRV, values: [{target: 'www.b.test,', port: 1}]}", "www.b.test,"),
        ("x: {type: CAA, values: [{tag: issue, value: 'b.test; x=https:'}]}", None),
        ("x: {type: TXT, value: 'https://www.b.test'}", None),
        ("x: {type: CNAME, value: www.b.test/}", "www.b.test/"),
        ("x: {type: CNAME, value: post@www.b.test}", "post@www.b.test"),
        ("x: {type: CNAME, value: '\"www.b.test\"'}", '"www.b.test"'),
        ("1: {type: CNAME, value: 1.0/25.2.0.192.in-addr.arpa.}", None),
        ("x: [{type: CNAME}, {value: 'a:1'}, a]", None),
    ],
)
def test_a_target_is_the_name_of_a_host(records: str, message: str | None) -> None:
    expected = [] if message is None else [f"{message!r} is not a host name: write www.b.test"]
    for section in ("zones: {a.test: ", "profiles: {default: "):
        assert told(f"{section}{{records: {{{records}}}}}}}") == expected


@pytest.mark.parametrize(
    ("text", "messages"),
    [
        ("zones: {a.test: {records: {www.a.test: {type: A}, www: {}, www.a.test.: {}}}}", [TWICE]),
        ("zones: {a.test: {records: {'www,ftp': {type: A}}}}", [MANY]),
        ("profiles: {a: {records: {'www,ftp': {type: A}}}}", [MANY]),
        ("zones: {a.test: {records: {'@': {type: A}, '': {}, '*': {}, 0/25: {}}}, b.test: {}}", []),
        (
            "health: {helo: 192.0.2.53}",
            ["strict servers refuse an address without brackets: write [192.0.2.53]"],
        ),
        ("health: {helo: '[192.0.2.53]'}", []),
        (
            "zones: {a.test: {records: {www: {type: A, ttl: 1, value: 192.0.2.1}}}}",
            ["this TTL is one second: unlike Cloudflare, rrdns has no 'automatic' TTL"],
        ),
        (
            "audit: {spf_include: 'https://spf.b.test'}",
            ["'https://spf.b.test' is not a host name: write spf.b.test"],
        ),
        ("audit: {spf_include: 'include:spf.b.test'}", []),
        (
            "audit: {spf_include: 'v=spf1 mx include:spf.b.test -all'}",
            ["'v=spf1 mx include:spf.b.test -all' is not a host name: write spf.b.test"],
        ),
    ],
)
def test_the_intended_name_is_suggested(text: str, messages: list[str]) -> None:
    assert told(text) == messages


@pytest.mark.parametrize(
    ("text", "odd"),
    [
        ("v=spf1 ip4:192.0.2.0/24 a mx:b.test -all", None),
        ("v=spf1 include:b.test redirect=c.test", None),
        ("v=spf1 mx -all;", "-all;"),
        ('"v=spf1 a" "-all"', "a-all"),
        ("v=spf1 ip4=192.0.2.1 ipv4:192.0.2.1", "ipv4:192.0.2.1"),
        ("v=spf1 include:b.test; -all", "include:b.test;"),
        ("v=spf1 ip4:192.0.2.300 -all", "ip4:192.0.2.300"),
        ("site=1 -all;", None),
    ],
)
def test_an_spf_record_has_words_that_receivers_know(text: str, odd: str | None) -> None:
    record = f"zones: {{a.test: {{records: {{x: {{type: TXT, value: '{text}'}}}}}}}}"
    said = f"receivers refuse this SPF record: {odd!r} is not a valid term"
    assert told(record) == ([] if odd is None else [said])


def test_a_name_has_one_spf_record():
    values = "[v=spf1 a, x=1, v=spf1 mx]"
    assert told(f"zones: {{a.test: {{records: {{x: {{type: TXT, values: {values}}}}}}}}}") == [
        "receivers refuse this SPF record: the name already has an SPF record"
    ]


def test_null_sections_are_skipped():
    assert told("zones:\nprofiles:\n") == []


@pytest.mark.parametrize(
    ("value", "is_damaged"),
    [
        ("v=DKIM1; k=rsa; p=AB+/ CD==", False),
        ("v=DKIM1; p=ABCD; t=y", False),
        ("v=DKIM1; p=", False),
        ("(v=DKIM1; p=ABCD)", True),
        ('"v=DKIM1; p=ABCD', True),
        ('v=DKIM1; p=ABCD" )', True),
        ("v=DKIM1; p=-----BEGIN PUBLIC KEY----- ABCD", True),
    ],
)
def test_a_dkim_key_with_stray_text_is_noted(value, is_damaged):
    messages = told(f"zones: {{a.test: {{records: {{key: {{type: TXT, value: '{value}'}}}}}}}}")
    assert [each.split(":")[0] for each in messages] == [
        "receivers cannot read this DKIM key"
    ] * is_damaged


@pytest.mark.parametrize("text", ["tier:2", "tier 2", "pool=west", "192.0.2.2", "'2001:db8::2'"])
def test_text_that_yaml_reads_as_an_empty_role_gets_a_warning(text):
    assert told(f"nodes: {{a: {{primary: 192.0.2.1, {text}}}}}") == [
        "this is ignored: write `key: value`, and several addresses in [brackets]"
    ]


@pytest.mark.parametrize("text", ["secondary: ", "ipv6.out: null", "tier: ~", "tier2"])
def test_an_empty_role_or_setting_gets_no_warning(text):
    assert told(f"nodes: {{a: {{primary: 192.0.2.1, {text}}}, b: 192.0.2.2}}") == []
