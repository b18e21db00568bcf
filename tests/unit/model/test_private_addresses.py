from rrdns.model.private_addresses import private


def test_only_unreachable_addresses_are_private():
    inside = ["10.1.2.3", "100.64.0.1", "127.0.1.1", "169.254.1.1", "172.31.0.1", "192.168.0.1"]
    inside += ["::1", "fd00::1", "fe80::1", "fec0::1"]
    outside = ["100.128.0.1", "172.32.0.1", "192.0.2.1", "198.18.0.1", "2001:db8::1"]
    assert private(outside + inside[::-1]) == inside
