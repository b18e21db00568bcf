"""Roles that no host uses, and nodes without an address for the role of a host."""

from collections.abc import Sequence

import pytest
from support.worlds.reports import make_report, said

from rrdns.config.role_usage import check_usage
from rrdns.config.schema import HostModel
from rrdns.config.validation import check
from rrdns.model.hosts import Host, Member, Node
from rrdns.model.names import from_text
from rrdns.model.targets import ProbeSettings, Target

TARGET = Target("192.0.2.1", ProbeSettings())


def node(name: str, *roles: str, tier: int = 1, pool: str = "default") -> Node:
    return Node(name, dict.fromkeys(roles, (TARGET,)), tier=tier, pool=pool)


def findings(nodes: Sequence[Node], written: str, **members: str) -> list[str]:
    """Return the role warnings for the hosts in the YAML `written`.

    `members` gives each host's addresses as ``node/role``.
    """
    text = f"zones:\n  z: {{nameservers: {{ns.test.: []}}, hosts: {written}}}\n"
    zones = check("rrdns.yaml", text).root.zones
    assert all(isinstance(each, HostModel) for each in zones["z"].hosts.values())
    hosts = []
    for name, places in members.items():
        pairs = [place.split("/") for place in places.split()]
        mx_members = tuple(Member(each, role, TARGET) for each, role in pairs)
        hosts.append(Host(from_text(f"{name}.test."), mx_members))
    report = make_report()
    check_usage(report, nodes, zones, hosts)
    return said(report)


def test_every_role_has_a_host_and_every_host_its_addresses() -> None:
    nodes = [node("one", "primary"), node("two", "primary")]
    assert findings(nodes, "{mx: {role: primary}}", mx="one/primary two/primary") == []


@pytest.mark.parametrize(
    ("unused", "expected"),
    [
        (node("two", "primry"), "no host uses the role primry: did you mean primary?"),
        (node("two", "x"), "no host uses the role x: the hosts use primary"),
        (
            node("two", "port"),
            "port is read as a role here: move this health check setting under `health`",
        ),
        (
            node("two", "primary", pool="defualt"),
            "no host uses the pool defualt: did you mean default?",
        ),
        (
            node("two", "primary", tier=2),
            "no host uses nodes of tier 2: set `tiers: 2` on a host, or give this node a smaller"
            " `tier` number",
        ),
    ],
)
def test_a_role_that_no_host_uses(unused: Node, expected: str) -> None:
    nodes = [node("one", "primary"), unused]
    messages = findings(nodes, "{mx: {role: primary, tiers: 1}}", mx="one/primary")
    assert messages[0] == f"warning: {expected}"


def test_a_role_shadowed_by_a_preferred_one_is_reported_once_for_all_nodes() -> None:
    nodes = [node(name, "first", "second") for name in ("one", "two", "three")]
    messages = findings(
        nodes, "{mx: {role: [first, second]}}", mx="one/first two/first three/first"
    )
    reason = "no host uses the role second: the hosts prefer another role of this node"
    assert messages == [f"warning: {reason} (and 2 more nodes like this)"]


def test_nodes_without_an_address_for_a_role() -> None:
    others = [node(name) for name in ("two", "three", "four", "five")]
    beyond = [node("later", tier=2), node("elsewhere", pool="other")]
    nodes = [node("one", "primary"), *others, *beyond]
    hosts = "{a: {role: primary}, b: {role: primary}}"
    assert findings(nodes, hosts, a="one/primary", b="one/primary") == [
        "warning: two, three, four and 1 more: these nodes have no address for the role primary,"
        " so a.test., b.test. cannot use them"
    ]


def test_nodes_with_entirely_different_roles_are_kept_apart_on_purpose() -> None:
    nodes = [node("one", "main"), node("two", "backup")]
    hosts = "{a: {role: main}, b: {role: backup}}"
    assert findings(nodes, hosts, a="one/main", b="two/backup") == []
