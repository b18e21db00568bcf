"""Tests the metrics of the nodes' TLS certificates."""

from support.wire.metrics_page import samples
from support.worlds.views import host, make_view, member, state

from rrdns.model.targets import Check, ProbeResult, Reason, TargetKey, TlsSession, Verdict

SERVER1 = 'node="server1",port="25",role="primary"'


def test_certificates() -> None:
    names = tuple(f"mx{number}.test" for number in range(9))
    sessions = {
        "192.0.2.11": TlsSession("TLSv1.3", "x", names, 1_800_000_000.0, 518_400.0),
        "192.0.2.12": TlsSession(None, None, (), None),
        "192.0.2.13": None,
    }
    view = make_view(
        host(
            "mx1.example.com.",
            *(member("server1", "primary", address, check=Check.STARTTLS) for address in sessions),
        ),
        states={
            TargetKey(address, 25, Check.STARTTLS): state(
                Verdict.UP, ProbeResult(Reason.OK, tls=session)
            )
            for address, session in sessions.items()
        },
    )
    assert samples(view, "rrdns_probe_ssl_earliest_cert_expiry") == {
        f'address="192.0.2.11",{SERVER1}': 1_800_000_000
    }
    assert samples(view, "rrdns_probe_ssl_cert_lifetime_seconds") == {
        f'address="192.0.2.11",{SERVER1}': 518_400
    }
    told = "mx0.test, mx1.test, mx2.test, mx3.test, mx4.test"
    first, second = samples(view, "rrdns_probe_ssl_cert_info")
    assert first == (
        f'address="192.0.2.11",names="{told}",node="server1",port="25",role="primary"'
        ',version="TLSv1.3"'
    )
    assert second == f'address="192.0.2.12",names="",{SERVER1},version=""'
