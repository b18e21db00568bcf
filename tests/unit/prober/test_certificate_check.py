"""Tests that `verify` checks the certificate for every host name of an address, with real TLS."""

from dataclasses import replace

import pytest
from support.smtp.fake_servers import PATIENT, peer
from support.smtp.tls import context, issued, secured, trusted

from rrdns.model.targets import Check, Reason, Target
from rrdns.prober.certificate_check import MAX_OTHER_NAMES, probe_hosts

MX1, MX2 = "mx1.example.com", "mx2.example.com"
VERIFY = replace(PATIENT, check=Check.STARTTLS, verify=True, interval_seconds=30)


@pytest.fixture(autouse=True)
def _trust(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("SSL_CERT_FILE", trusted(tmp_path))


async def check(default, by_sni=None, others=(MX2,)):
    """Probe a node that presents the certificate `by_sni[name]` if there is one, or `default`."""

    def choose(connection, name, _):
        if name in (by_sni or {}):
            connection.context = context(by_sni[name])

    def make():
        tls_context = context(default)
        tls_context.sni_callback = choose
        return tls_context

    verdicts = []
    async with peer(secured(make)) as port:
        target = Target("127.0.0.1", replace(VERIFY, port=port), MX1, other_names=others)
        result = await probe_hosts(target, helo="probe.test", on_verdict=verdicts.append)
    assert [(each.reason, each.verified) for each in verdicts] == [(result.reason, result.verified)]
    return result


@pytest.mark.parametrize("names", [(MX1, MX2), ("*.example.com",)])
async def test_one_certificate_for_all_names(names) -> None:
    result = await check(issued(*names))
    assert (result.ok, result.verified) == (True, ((MX1, True), (MX2, True)))


@pytest.mark.parametrize(("has", "lacks"), [(MX1, MX2), (MX2, MX1)])
async def test_a_missing_name_fails_for_that_host_alone(has, lacks) -> None:
    result = await check(issued(has))
    assert result.is_unfit
    assert dict(result.verified) == {has: True, lacks: False}
    assert result.text.startswith(f"the certificate is not valid for {lacks}: ")


async def test_a_node_may_choose_the_certificate_by_sni() -> None:
    assert (await check(issued(MX1), {MX2: issued(MX2)})).ok


@pytest.mark.parametrize("untrusted", [MX1, MX2])
async def test_the_certificate_that_a_sender_gets_counts(untrusted) -> None:
    result = await check(issued(MX1, MX2), {untrusted: issued(untrusted, ours=False)})
    assert result.is_unfit
    assert [host for host, is_valid in result.verified if not is_valid] == [untrusted]


@pytest.mark.parametrize("others", [(), (MX2,)])
async def test_a_certificate_for_no_name_is_a_plain_failure(others) -> None:
    result = await check(issued("other.example.com"), others=others)
    assert (result.reason, result.is_unfit) == (Reason.TLS, False)


async def test_many_names_are_sampled() -> None:
    others = tuple(f"customer{number}.example.com" for number in range(30))
    result = await check(issued("*.example.com"), others=others)
    validities = [is_valid for _, is_valid in result.verified]
    assert (len(validities), validities.count(True)) == (31, 1 + MAX_OTHER_NAMES)
