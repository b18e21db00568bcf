"""Simulated node failures. Each kind has a host with several nodes that fail in that way.

Every DNS server has its own nodes, so that all servers can be measured at the same time.
"""

import enum
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from bench.loads import smtp
from bench.loads.smtp import Peer

PORT = 25
_TABLE = "bench_failover"


class Kind(enum.Enum):
    """A kind of failure; the value is the first label of the host whose nodes fail that way."""

    DEATH = "death"
    SILENCE = "silence"
    REFUSAL = "refusal"
    STOP = "stop"
    FILTER = "filter"


WORDS = {
    Kind.DEATH: "dead node (refuses connections)",
    Kind.SILENCE: "silent node (drops all packets)",
    Kind.REFUSAL: "node that greets with 421",
    Kind.STOP: "hung node (accepts connections, never greets)",
    Kind.FILTER: "node with a dead filter (greets, but defers all mail)",
}


def failing_addresses(server: int, kind: Kind, count: int) -> list[str]:
    """Return the addresses that fail in one way, for the DNS server with this index."""
    return [f"127.{10 + server}.{1 + list(Kind).index(kind)}.{n + 1}" for n in range(count)]


def healthy_addresses(server: int, count: int) -> list[str]:
    """Return the addresses that never fail, which all hosts of one DNS server share."""
    return [f"127.{10 + server}.0.{n + 1}" for n in range(count)]


@dataclass(slots=True)
class Victim:
    """A node that can be made to fail and to recover."""

    kind: Kind
    program: Path
    address: str
    peer: Peer

    def check_times(self, *, transactions: bool) -> list[float]:
        """Return when each check ended: either those that sent MAIL FROM, or the others."""
        return [one.ended for one in self.peer.sessions() if one.sent_mail == transactions]

    def fail(self) -> None:
        """Make the node fail in the way that its `kind` names."""
        match self.kind:
            case Kind.DEATH:
                smtp.stop(self.peer)
            case Kind.SILENCE:
                _nft(f"add element inet {_TABLE} dropped {{ {self.address} }}")
            case Kind.REFUSAL:
                self.peer.refuse()
            case Kind.STOP:
                self.peer.freeze()
            case Kind.FILTER:
                self.peer.defer_mail()

    def recover(self) -> None:
        """Undo the failure."""
        match self.kind:
            case Kind.DEATH:
                self.peer = smtp.start(self.program, PORT, self.address)
            case Kind.SILENCE:
                _nft(f"delete element inet {_TABLE} dropped {{ {self.address} }}")
            case Kind.REFUSAL | Kind.FILTER:
                self.peer.accept()
            case Kind.STOP:
                self.peer.thaw()


@contextmanager
def victims(
    program: Path, kind: Kind, addresses: Sequence[str], log_directory: Path
) -> Iterator[list[Victim]]:
    """Run an SMTP server on each address while the block runs."""
    with ExitStack() as stack:
        nodes = []
        for address in addresses:
            peer = smtp.start(program, PORT, address, log_directory / address)
            nodes.append(Victim(kind, program, address, peer))
            # A dead node gets a new peer when it recovers.
            stack.callback(lambda node: smtp.stop(node.peer), nodes[-1])
        yield nodes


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
