from rrdns.features.alerts.model import common_name


def test_all_servers_call_an_alert_the_same():
    here, there = (frozenset({("host", "mx1"), ("instance", name)}) for name in ("ns1", "ns2"))
    assert common_name(("Down", here)) == common_name(("Down", there))
    assert common_name(("Down", here)) != common_name(("Down", frozenset({("host", "mx2")})))
    assert common_name(("Down", here)) != common_name(("Up", here))
