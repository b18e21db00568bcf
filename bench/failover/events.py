"""Simulated node failures. Each kind has a host with three nodes, one of which fails.

Every DNS server has its own nodes, so that all servers can be measured at the same time.
"""

import enum
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from bench.loads import smtp
from bench.loads.smtp import Peer

PORT = 25
_TABLE = "bench_failover"


class Kind(enum.Enum):
    """A kind of failure; the value is the first label of the host whose node fails that way."""

    DEATH = "death"
    REFUSAL = "refusal"
    SILENCE = "silence"
    STOP = "stop"


WORDS = {
    Kind.DEATH: "dead node (refuses connections)",
    Kind.REFUSAL: "node that greets with 421",
    Kind.SILENCE: "silent node (drops all packets)",
    Kind.STOP: "hung node (accepts connections, never greets)",
}


def addresses(server: int) -> dict[Kind, tuple[str, ...]]:
    """Return each host's addresses for the DNS server with this index; the first address fails."""
    return {
        kind: (f"127.{10 + server}.{number}.1", *(f"127.{10 + server}.0.{n}" for n in (2, 3)))
        for number, kind in enumerate(Kind, 1)
    }


@dataclass(slots=True)
class Victim:
    """A node that can be made to fail and to recover."""

    kind: Kind
    program: Path
    address: str
    peer: Peer

    def fail(self) -> None:
        """Make the node fail in the way that its `kind` names."""
        match self.kind:
            case Kind.DEATH:
                smtp.stop(self.peer)
            case Kind.REFUSAL:
                self.peer.refuse()
            case Kind.SILENCE:
                _nft(f"add element inet {_TABLE} dropped {{ {self.address} }}")
            case Kind.STOP:
                self.peer.freeze()

    def recover(self) -> None:
        """Undo the failure."""
        match self.kind:
            case Kind.DEATH:
                self.peer = smtp.start(self.program, PORT, self.address)
            case Kind.REFUSAL:
                self.peer.accept()
            case Kind.SILENCE:
                _nft(f"delete element inet {_TABLE} dropped {{ {self.address} }}")
            case Kind.STOP:
                self.peer.thaw()


@contextmanager
def victims(program: Path, hosts: Mapping[Kind, tuple[str, ...]]) -> Iterator[dict[Kind, Victim]]:
    """Run the SMTP servers for one DNS server's hosts; yield the nodes that can be made to fail."""
    healthy = [
        smtp.start(program, PORT, address)
        for address in {address for own in hosts.values() for address in own[1:]}
    ]
    found = {
        kind: Victim(kind, program, own[0], smtp.start(program, PORT, own[0]))
        for kind, own in hosts.items()
    }
    try:
        yield found
    finally:
        for peer in (*healthy, *(victim.peer for victim in found.values())):
            smtp.stop(peer)


def prepare_namespace() -> None:
    """Bring up loopback, and add the firewall rule that drops packets to silent nodes.

    Call this only in a private network namespace.
    """
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    _nft(
        f"add table inet {_TABLE}\n"
        f"add set inet {_TABLE} dropped {{ type ipv4_addr; }}\n"
        f"add chain inet {_TABLE} input {{ type filter hook input priority 0; policy accept; }}\n"
        f"add rule inet {_TABLE} input ip daddr @dropped drop\n"
    )


def _nft(rules: str) -> None:
    subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True)
