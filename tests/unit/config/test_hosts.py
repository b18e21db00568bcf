"""Tests how MX hosts get their addresses from the roles of nodes."""

from pathlib import Path

from support.worlds.configurations import BASE, load_text

from rrdns.model.hosts import MinHealthy
from rrdns.model.names import from_text
from rrdns.model.targets import Check, Family


def test_hosts_take_the_first_role_that_a_node_has(tmp_path: Path) -> None:
    config = load_text(tmp_path, BASE)
    mx1, mx2 = config.hosts()
    assert [(m.node, m.role, m.target.address) for m in mx1.members] == [
        ("server1", "secondary", "192.0.2.12"),
        ("server2", "primary", "192.0.2.21"),
        ("server2", "primary", "2001:db8::21"),
    ]
    assert [m.target.address for m in mx1.considered(Family.IPV6)] == ["2001:db8::21"]
    assert (mx1.ttl_seconds, mx1.max_answers, mx1.min_healthy) == (120, 3, MinHealthy(50, True))
    assert (mx1.rank, mx2.rank) == (0, 1)
    assert mx2.name == from_text("sub.mx2.example.com")
    (member,) = mx2.members
    assert (member.node, member.role) == ("sub.mx2.example.com", "address")
    assert member.target.settings.check is Check.TCP
    assert member.target.settings.port == 26
