"""A fault on the name server's own machine removes no node; tested with a real kernel.

The server checks one node for each kind of local fault. All are up at first. Then the faults are
injected, and the health states expire to unknown, which stays in rotation. Once the faults are
fixed, all nodes are up again.
"""

import socket
import time
from functools import partial
from pathlib import Path

from support.machines.netns import Namespace, namespace
from support.machines.programs import require_program
from support.servers.control import Control
from support.servers.serving import configuration, serving
from support.smtp.farm import farm
from support.waiting import wait_until
from support.wire.asking import Dig

HELD_BACK = "10.25.0.1"  # The local firewall drops packets to this address.
PROHIBITED = "10.25.0.2"  # A local routing rule prohibits this address.
NO_SOURCE = "10.25.0.3"  # The source address for checking this node is removed.
NO_ROUTE = "fd25::4"
SILENT = "10.25.0.8"  # This node does not respond, which is not a local fault.
GOOD = "10.25.0.9"
SOURCE = "10.25.1.1"
PORTS = "/proc/sys/net/ipv4/ip_local_port_range"

WHY = {
    HELD_BACK: "this machine's own firewall or queue drops the packets",
    PROHIBITED: "Permission denied",
    NO_SOURCE: "Cannot assign requested address",
    NO_ROUTE: "Network is unreachable",
}
ALL = {*WHY, SILENT, GOOD}
# With these settings, a health state expires after 3 s without a check result. The kernel answers a
# TCP check, so a node that is short of CPU time still passes.
HEALTH = "check: tcp, interval: 500ms, connect_timeout: 1500ms"
BREAK = f"""\
add table inet outgoing
add chain inet outgoing output {{ type filter hook output priority 0; policy accept; }}
add rule inet outgoing output ip daddr {HELD_BACK} drop
"""


def break_down(inside: Namespace) -> None:
    inside.run("nft", "-f", "-", stdin=BREAK)
    inside.run("ip", "rule", "add", "pref", "10", "to", PROHIBITED, "dport", "25",
               "ipproto", "tcp", "prohibit")  # fmt: skip
    inside.run("ip", "address", "del", f"{SOURCE}/32", "dev", "lo")
    inside.run("ip", "address", "del", f"{NO_ROUTE}/128", "dev", "lo")
    inside.drop(SILENT)


def mend(inside: Namespace) -> None:
    inside.run("nft", "delete", "table", "inet", "outgoing")
    inside.run("ip", "rule", "del", "pref", "10")
    inside.add_addresses([SOURCE, NO_ROUTE])
    inside.undrop()


def test_trouble_of_our_own_takes_no_node_out(tmp_path: Path) -> None:
    require_program("nft")
    path = tmp_path / "rrdns.yaml"
    nodes = {f"server{number}": f'"{address}"' for number, address in enumerate(sorted(ALL))}
    for name, address in nodes.items():
        if NO_SOURCE in address:
            nodes[name] = f"{address}, health: {{source: {{ipv4: {SOURCE}}}}}"
    path.write_text(
        configuration(listen=["127.0.0.1:53"], nodes=nodes, directory=tmp_path, health=HEALTH)
    )
    with (
        namespace(*ALL, SOURCE) as inside,
        farm([",".join(f"{address}:25" for address in sorted(ALL))], inside.command()),
        serving(path, prefix=inside.command()) as server,
    ):
        # Move the lookup in the `local` routing table behind the rules that this test adds.
        inside.run("ip", "rule", "add", "pref", "100", "lookup", "local")
        inside.run("ip", "rule", "del", "pref", "0")
        dig = Dig("127.0.0.1", prefix=inside.command())
        control = Control(tmp_path / "control.sock")

        def answered() -> set[str]:
            name = "mx1.example.com"
            return dig.addresses(name) | dig.addresses(name, "AAAA")

        def status() -> dict[str, tuple[str, str, str | None]]:
            return {
                node["address"]: (node["state"], node["last"]["result"], node["last"]["text"])
                for node in control.status()["nodes"]
            }

        def all_are_up() -> bool:
            return {state for state, *_ in status().values()} == {"up"}

        def all_were_checked_after(moment: float) -> bool:
            return all(node["last"]["at"] > moment for node in control.status()["nodes"])

        wait_until(all_are_up, 20, "all are up")
        break_down(inside)
        wait_until(lambda: answered() == ALL - {SILENT}, 20, "the silent node leaves alone")
        want: dict[str, tuple[str, str, str | None]]
        want = {address: ("unknown", "local", why) for address, why in WHY.items()}
        want |= {SILENT: ("down", "timeout", None), GOOD: ("up", "ok", None)}
        wait_until(lambda: status() == want, 20, f"verdicts age: {status()}")
        # A verdict can expire before `fall` results have come in, so see what further ones do.
        for _ in range(2):
            wait_until(partial(all_were_checked_after, time.time()), 20, "another round of checks")
        assert status() == want
        assert answered() == ALL - {SILENT}
        mend(inside)
        wait_until(all_are_up, 20, "all are well again")

        # With no free source port, no node can be checked.
        before = inside.run("cat", PORTS)
        with inside.open_socket(socket.AF_INET6, socket.SOCK_STREAM) as holder:
            holder.bind(("::", 40000))
            inside.run("sh", "-c", f"echo 40000 40000 > {PORTS}")
            want = dict.fromkeys(ALL, ("unknown", "local", "Cannot assign requested address"))
            wait_until(lambda: status() == want, 20, f"verdicts age: {status()}")
            assert answered() == ALL
        inside.run("sh", "-c", f"echo {before} > {PORTS}")
        wait_until(all_are_up, 20, "all are well again")
        down = [line for line in server.output.splitlines() if "state=down" in line]
        assert len(down) == 1
        assert f"address={SILENT} " in down[0]
        for why in WHY.values():
            server.wait_for_output(f'result=local phase=connect text="{why}"')
