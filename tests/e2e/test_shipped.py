"""Runs the shipped configuration unchanged, in a namespace that has its addresses."""

import re
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.machines.netns import Namespace, namespace
from support.machines.processes import Background
from support.servers.control import Control
from support.servers.failover import assert_no_slower_than_defaults
from support.servers.serving import nodes_at, serving, start_node
from support.waiting import wait_until
from support.wire.asking import Dig

from rrdns.config.files.loader import load
from rrdns.features.cluster.model import CLUSTER
from rrdns.model.index import targets_of
from rrdns.model.names import to_text
from rrdns.model.targets import Family

SHIPPED = Path(__file__).parents[2] / "config/rrdns.yaml"
HOSTS = ("mx1", "mx2", "mx3", "mx4")


def _places() -> dict[str, list[str]]:
    """Return where each node of the shipped configuration listens for SMTP."""
    return {
        node.name: [
            f"{target.address}:{target.settings.port}"
            for targets in node.roles.values()
            for target in targets
        ]
        for node in load(SHIPPED).config.nodes
    }


def _addresses(places: list[str]) -> list[str]:
    return [place.rsplit(":", 1)[0] for place in places]


@contextmanager
def _filter_cluster() -> Iterator[Namespace]:
    with namespace(
        *(address for own in _places().values() for address in _addresses(own))
    ) as space:
        yield space


def _in_a_fresh_system(inside: Namespace) -> list[str]:
    """Return a prefix under which /run/rrdns and /var/lib/rrdns exist and are the test's own."""
    mounts = (
        "mount -t tmpfs none /run && mkdir /run/rrdns"
        " && mount -t tmpfs none /var/lib && mkdir /var/lib/rrdns"
    )
    # `ip netns exec` creates a private mount namespace, so these mounts do not affect the host.
    return inside.command("sh", "-c", f'{mounts} && exec "$@"', "sh")


def _control(server: Background) -> Control:
    return Control(Path(f"/proc/{server.pid}/root/run/rrdns/control.sock"))


def _answers(inside: Namespace) -> dict[str, set[str]]:
    dig = Dig("127.0.0.1", prefix=inside.command())
    return {host: dig.addresses(f"{host}.example.com") for host in HOSTS}


def test_the_shipped_cluster_answers_and_follows_its_nodes(tmp_path: Path) -> None:
    places = _places()
    assert len(places) == 3
    primaries = {_addresses(own)[0] for own in places.values()}
    secondaries = {_addresses(own)[1] for own in places.values()}
    with (
        _filter_cluster() as inside,
        nodes_at(places, tmp_path, inside.command()) as nodes,
        serving(_linked(tmp_path), prefix=_in_a_fresh_system(inside)) as server,
    ):
        others = dict.fromkeys(("mx2", "mx3", "mx4"), secondaries)
        everyone = {"mx1": primaries, **others}
        assert _answers(inside) == everyone
        dig = Dig("127.0.0.1", prefix=inside.command())
        for domain in ("example.com", *map(to_text, load(SHIPPED).config.domains)):
            assert sorted(dig(domain, "MX").values) == [
                f"{preference} {host}.example.com."
                for preference, host in zip((10, 20, 30, 40), HOSTS, strict=True)
            ]

        assert "error" not in server.output.lower()
        first = next(iter(places))
        gone = set(_addresses(places[first]))
        nodes[first].kill()
        wait_until(
            lambda: (
                _answers(inside) == {host: addresses - gone for host, addresses in everyone.items()}
            ),
            60,
            "a killed node leaves all hosts",
        )
        nodes[first] = start_node(places[first], tmp_path / "again.log", inside.command())
        wait_until(lambda: _answers(inside) == everyone, 60, "the node comes back")
        assert_no_slower_than_defaults(_control(server))


def test_adding_the_third_server_is_one_line(tmp_path: Path) -> None:
    text = SHIPPED.read_text()
    places = _places()
    third = list(places)[2]
    line = re.search(rf"^ +{third}:.*\n", text, re.MULTILINE)
    assert line is not None
    path = _linked(tmp_path)
    path.unlink()
    path.write_text(text.replace(line[0], "", 1))
    with (
        _filter_cluster() as inside,
        nodes_at(places, tmp_path, inside.command()),
        serving(path, prefix=_in_a_fresh_system(inside)) as server,
    ):
        new = set(_addresses(places[third]))
        before = _answers(inside)
        assert all(len(addresses) == 2 and not addresses & new for addresses in before.values())
        path.write_text(text)
        server.send(signal.SIGHUP)
        wait_until(
            lambda: all(
                len(addresses) == 3 and addresses & new for addresses in _answers(inside).values()
            ),
            60,
            "the third server is in every answer",
        )
        assert_no_slower_than_defaults(_control(server))


@pytest.mark.parametrize(
    "name", sorted({path.name for path in SHIPPED.parent.glob("*.yaml")} - {SHIPPED.name})
)
def test_every_other_shipped_configuration_answers_for_all_its_hosts(
    name: str, tmp_path: Path
) -> None:
    path = _linked(tmp_path).with_name(name)
    config = load(path).config
    targets = {f"{target.address}:{target.settings.port}": target for target in targets_of(config)}
    with (
        namespace(*{target.address for target in targets.values()}) as inside,
        nodes_at({"all": list(targets)}, tmp_path, inside.command()),
        serving(path, prefix=_in_a_fresh_system(inside)) as server,
    ):
        dig = Dig("127.0.0.1", prefix=inside.command())
        hosts = list(config.hosts())
        assert hosts
        for host in hosts:
            members = {member.target.address for member in host.considered(Family.IPV4)}
            assert dig.addresses(to_text(host.name)) == members
        for domain in map(to_text, config.domains):
            assert dig(domain, "MX").values
        said = server.output.lower().splitlines()
        if CLUSTER.of(config) is not None:
            # There is no etcd here, so ignore the cluster's log events; the server must answer
            # anyway.
            said = [line for line in said if "event=cluster_" not in line]
        assert not [line for line in said if "error" in line]


def _linked(tmp_path: Path) -> Path:
    """Symlink the shipped configuration files into a directory where a log can be written."""
    for file in SHIPPED.parent.iterdir():
        (tmp_path / file.name).symlink_to(file)
    return tmp_path / SHIPPED.name
