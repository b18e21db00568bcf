"""Resolving SPF records and their includes through a fake resolver on loopback."""

import pytest
from support.servers.fake_resolver import fake_resolver

from rrdns.dns.client.resolver import DnsClient
from rrdns.features.audit.spf_lookup import SpfReader
from rrdns.model.names import from_text

OURS = '_spf.example.com. 300 TXT "v=spf1 ip4:192.0.2.0/24 -all"'


async def _read(spf, *records, failing=()):
    own = [f'shop.test. 300 TXT "{each}"' for each in ([spf] if isinstance(spf, str) else spf)]
    with fake_resolver(*own, OURS, *records) as resolver:
        resolver.failing |= set(failing)
        return await SpfReader(DnsClient(resolver.endpoint, 10_000)).read(
            from_text("shop.test."), 2
        )


@pytest.mark.parametrize(
    ("spf", "names", "lookups"),
    [
        (
            "v=spf1 include:%{i}.shop.test include:mail.test -all",
            {"", "mail.test", "_spf.example.com"},
            3,
        ),
        ("v=spf1 ?include:mail.test include:_spf.example.com -all", {"_spf.example.com"}, 3),
        ("v=spf1 redirect=mail.test", {"mail.test", "_spf.example.com"}, 2),
    ],
)
async def test_includes_that_let_mail_pass_are_known(spf, names, lookups):
    found = await _read(spf, 'mail.test. 300 TXT "v=spf1 include:_spf.example.com -all"')
    assert found.names == {from_text(each) if each else b"" for each in names}
    assert (found.lookups, found.mistake) == (lookups, "")


async def test_an_include_that_cannot_be_followed_leaves_a_gap():
    for words, has_gaps in (
        ("include:%{i}._ip.%{d}.host.test", True),
        ("include:away.test", True),
        ("~include:away.test exists:%{i}.host.test", False),
    ):
        assert (await _read(f"v=spf1 {words} -all", failing=["away.test."])).names == (
            {b""} if has_gaps else set()
        )


async def test_a_domain_may_have_none_or_several():
    assert await _read("site-verification=1") is None
    assert await _read("v=spf1 -all", failing=["shop.test."]) is None
    found = await _read(["v=spf1 include:_spf.example.com -all", "v=spf1 mx -all"])
    assert found.names == {from_text("_spf.example.com.")}
    assert found.mistake == "there are 2 records; put all their terms into one"


async def test_a_record_without_an_end_is_left_after_eleven_questions():
    found = await _read("v=spf1 redirect=shop.test")
    assert found.lookups == 11
    assert found.mistake == "it needs more than 10 DNS lookups; remove what is not used"


@pytest.mark.parametrize(
    ("spf", "mistake"),
    [
        ("v=spf1;mx;-all", "it must begin with v=spf1 and a space"),
        ("v=spf1 mx -al", "'-al' is not a valid term"),
        ("v=spf1 include:wrong.test -all", "in the record of wrong.test, 'al' is not a valid term"),
        ("v=spf1 include:gone.test -all", "'include:gone.test' leads to no SPF records"),
        ("v=spf1 redirect=two.test", "'redirect=two.test' leads to 2 SPF records"),
        ("v=spf1 include:away.test a mx a:gone.test mx:gone.test -all", ""),
        ("v=spf1 mx a:gone.test mx:gone.test a:off.test -all",
         "there is nothing at 'a:gone.test', 'mx:gone.test', 'a:off.test'"),
        ("v=spf1 mx:many.test -all", "'mx:many.test' leads to more than 10 MX hosts"),
        ("v=spf1 a:many.test -all", ""),
    ],
)  # fmt: skip
async def test_records_that_receivers_reject(spf, mistake):
    more = [
        "shop.test. 300 A 192.0.2.1",
        "shop.test. 300 MX 10 mx1.example.com.",
        'wrong.test. 300 TXT "v=spf1 al"',
        'two.test. 300 TXT "v=spf1 -all"',
        'two.test. 300 TXT "v=spf1 ~all"',
        *(f"many.test. 300 MX 10 mx{number}.test." for number in range(11)),
        *(f"many.test. 300 A 192.0.2.{number}" for number in range(11)),
    ]
    assert (await _read(spf, *more, failing=["away.test."])).mistake == mistake


async def test_the_term_by_which_everybody_passes_is_one_of_the_domain():
    records = ('open.test. 300 TXT "v=spf1 +all"', 'mail.test. 300 TXT "v=spf1 include:open.test"')
    for words, found in (
        ("include:mail.test -all", "include:mail.test"),
        ("include:mail.test +all", "+all"),
        ("-include:mail.test -all", ""),
    ):
        assert (await _read(f"v=spf1 {words}", *records)).passes_all == found


@pytest.mark.parametrize(
    ("words", "allows_ours"),
    [
        ("ip4:192.0.0.0/16", True),
        ("ip4:192.0.2.0/25 include:half.test", True),
        ("a/24", True),
        ("mx:mail.test/24", True),
        ("ip4:192.0.2.0/25 exists:%{i}.shop.test", False),
        ("-ip4:192.0.2.7 ip4:192.0.2.0/24", False),
        ("?ip4:192.0.2.0/24", False),
        ("a:mx1.example.com/24", False),
    ],
)
async def test_a_record_may_allow_our_servers_without_the_include(words, allows_ours):
    with fake_resolver(
        f'shop.test. 300 TXT "v=spf1 {words} -all"',
        "shop.test. 300 A 192.0.2.1",
        "mail.test. 300 MX 10 shop.test.",
        "mx1.example.com. 300 A 192.0.2.1",
        'half.test. 300 TXT "v=spf1 ip4:192.0.2.128/25 -all"',
        OURS,
    ) as resolver:
        reader = SpfReader(DnsClient(resolver.endpoint, 10_000), from_text("_spf.example.com."))
        record = await reader.read(from_text("shop.test."), 2, {from_text("mx1.example.com.")})
    assert record.allows_ours == allows_ours


@pytest.mark.parametrize(
    ("words", "term"),
    [
        ("-ip4:192.0.2.7 include:_spf.example.com", "-ip4:192.0.2.7"),
        ("~ip4:192.0.0.0/8 redirect=_spf.example.com", "~ip4:192.0.0.0/8"),
        ("-ip4:198.51.100.7 include:_spf.example.com -all", ""),
        ("include:_spf.example.com -ip4:192.0.2.7 -all", ""),
        ("ip4:192.0.2.7 -ip4:192.0.2.7 include:_spf.example.com", ""),
    ],
)
async def test_a_term_before_the_include_may_deny_our_servers(words, term):
    with fake_resolver(f'shop.test. 300 TXT "v=spf1 {words}"', OURS) as resolver:
        reader = SpfReader(DnsClient(resolver.endpoint, 10_000), from_text("_spf.example.com."))
        assert (await reader.read(from_text("shop.test."), 2)).blocks_ours == term


@pytest.mark.parametrize(
    ("words", "term"),
    [
        ("include:_spf.shop.test -all", "-ip4:192.0.2.7 (in the record of _spf.shop.test)"),
        # A denial only ends the include, so a later term can still allow the address.
        ("include:_spf.shop.test ip4:192.0.2.7 -all", ""),
    ],
)
async def test_a_term_in_a_nested_include_may_deny_our_servers(words, term):
    nested = '_spf.shop.test. 300 TXT "v=spf1 -ip4:192.0.2.7 include:_spf.example.com"'
    with fake_resolver(f'shop.test. 300 TXT "v=spf1 {words}"', nested, OURS) as resolver:
        reader = SpfReader(DnsClient(resolver.endpoint, 10_000), from_text("_spf.example.com."))
        assert (await reader.read(from_text("shop.test."), 2)).blocks_ours == term
