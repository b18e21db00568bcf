from ipaddress import ip_network

import pytest

from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX, TXT, A
from rrdns.model.spf import (
    Spf,
    Term,
    allowed,
    meant_as_spf,
    mechanisms,
    read_spf,
    spf_records,
    txt_text,
)

SHOP, ONE, TWO = (from_text(f"{name}.test.") for name in ("shop", "one", "two"))


def test_only_whole_version_tags_count():
    assert spf_records(["V=SPF1 -all", "v=spf10 -all", "v=spf1", "google-site"]) == [
        "V=SPF1 -all",
        "v=spf1",
    ]


@pytest.mark.parametrize(
    "text", ['"v=spf1 -all"', "v=spf1;mx;-all", "v=spf1\u00a0mx -all", " V = SPF1 mx", "v=spf1-all"]
)
def test_a_record_that_a_web_form_has_spoilt_is_still_meant(text):
    assert spf_records([text]) == []
    assert meant_as_spf(["site=1", text]) == [text]
    assert meant_as_spf(["spf2.0/pra mx", "my v=spf1 -all"]) == []


@pytest.mark.parametrize(
    ("words", "found"),
    [
        ("ip4:192.0.2.1 include:one.test -all", [(ONE, TXT, True)]),
        (
            "exists:%{i}.one.test exists:two.test ptr:two.test ptr",
            [(b"", A, True), (TWO, A, True), (TWO, 0, True), (SHOP, 0, True)],
        ),
        ("~include:one.test +include:Two.Test.", [(ONE, TXT, False), (TWO, TXT, True)]),
        ("a mx/24//64 a:one.test/28", [(SHOP, A, True), (SHOP, MX, True), (ONE, A, True)]),
        ("redirect=one.test  include:two.test", [(TWO, TXT, True), (ONE, TXT, True)]),
        ("redirect=one.test ?all include:two.test", []),
        ("include:%{d}.one.test include:a..test", [(b"", TXT, True)] * 2),
        ("exp=why.one.test sender=x", []),
    ],
)
def test_lookups_that_receivers_make(words, found):
    spf = read_spf(f"v=spf1 {words}", SHOP)
    assert [tuple(term)[1:] for term in spf.terms] == found
    assert (spf.mistake, spf.passes_all) == ("", "")


def test_terms_are_shown_as_they_are_written():
    assert read_spf("v=spf1 ?a:ONE.test/24", SHOP) == Spf((Term("?a:one.test/24", ONE, A, False),))
    assert read_spf("v=spf1", SHOP) == Spf(())


@pytest.mark.parametrize(
    ("words", "passes"),
    [
        ("mx +all", "+all"),
        ("all", "+all"),
        ("~all", ""),
        ("ip4:192.0.2.0/20 ip4:0.0.0.0/0 ~all", "ip4:0.0.0.0/0"),
        ("ip4:0.0.0.0/1 ip4:128.0.0.0/2 ip4:192.0.0.0/2", "ip4:0.0.0.0/1"),
        ("ip6:::/0", "ip6:::/0"),
        ("-ip4:0.0.0.0/0 ?all", ""),
    ],
)
def test_a_term_without_another_sign_may_let_everybody_pass(words, passes):
    assert read_spf(f"v=spf1 {words}", SHOP).passes_all == passes


@pytest.mark.parametrize(
    "word",
    [
        "inlcude:one.test", "include:", "include", "include:one",
        "ip4:192.0.2.300", "ip4:2001:db8::1", "ip4:192.0.2.1,192.0.2.2", "ip4:192.0.2.0/33",
        "ip4:192.0.2.0/x", "ip4", "ip6:192.0.2.1", "a:192.0.2.1", "a/33", "mx:one", "all:x",
        "-redirect=one.test", "redirect=one", "include:%{x}.test", "include:bücher.test", "-",
        "ip4:192.0.2.1/032", "a:one.-test", "a:one.test-", "exp=%{r}.one.test",
        "exists:one.test~all", "include:one.test\u00a0-all", "ptr:", "exp=", "\u201c-all\u201d",
    ],
)  # fmt: skip
def test_a_word_that_is_no_term_spoils_the_record(word):
    # An invalid term makes the SPF record invalid even if it comes after `all`.
    for record in (f"v=spf1 {word} -all", f"v=spf1 -all {word}"):
        assert read_spf(record, SHOP).mistake == f"{word!r} is not a valid term"


@pytest.mark.parametrize("word", ["ip6:2001:db8::/32", "include:%{d}", "a:%{i}.one.test", "mx//64"])
def test_less_usual_terms_are_valid(word):
    assert read_spf(f"v=spf1 {word} -all", SHOP).mistake == ""


@pytest.mark.parametrize("modifier", ["redirect", "exp"])
def test_a_second_modifier_of_a_kind_spoils_the_record(modifier):
    spf = read_spf(f"v=spf1 {modifier}=one.test {modifier}=two.test", SHOP)
    assert spf.mistake == f"it has more than one {modifier}"


def test_the_first_matching_mechanism_decides():
    terms = mechanisms("v=spf1 -ip4:192.0.2.0/25 ip6:::1 ip4:192.0.2.0/24 ~all ip4:10.0.0.1", SHOP)
    passing = allowed([(each.passes, each.networks) for each in terms])
    assert set(passing) == {ip_network("192.0.2.128/25"), ip_network("::1")}
    assert allowed([(False, terms[2].networks), (True, terms[0].networks)]) == []


def test_a_redirect_is_the_last_include_and_lengths_widen_addresses():
    first, last = mechanisms("v=spf1 redirect=one.test a/24//64", SHOP)
    assert (last.kind, last.name, first.name) == ("include", ONE, SHOP)
    assert first.around("192.0.2.9") == ip_network("192.0.2.0/24")
    assert first.around("2001:db8::9") == ip_network("2001:db8::/64")


def test_the_strings_of_a_record_are_joined():
    assert txt_text(b"\x03v=s\x03pf1") == "v=spf1"
