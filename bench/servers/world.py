"""The data that every server serves: mx1 to mx4 in example.com, and the filtered domains.

Each host has three rotating addresses, and each domain four MX records. The addresses are on
loopback and accept connections, because PowerDNS checks whether they are up.
"""

import shutil
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

PRIMARIES = ("127.0.1.1", "127.0.1.2", "127.0.1.3")
SECONDARIES = ("127.0.2.1", "127.0.2.2", "127.0.2.3")
HOSTS = {"mx1": PRIMARIES, "mx2": SECONDARIES, "mx3": SECONDARIES, "mx4": SECONDARIES}
PREFERENCES = {"mx1": 10, "mx2": 20, "mx3": 30, "mx4": 40}
CUSTOMER = "customer.test"

HEAD = """\
$TTL 3600
@ SOA ns1.example.com. hostmaster.example.com. 1 7200 900 1209600 60
@ NS ns1.example.com.
"""
# Every server answers names below this delegation with a referral.
ZONE = HEAD + "ns1 A 127.0.0.1\naway NS ns1.elsewhere.test.\n"
DOMAIN = HEAD + "".join(
    f"@ MX {preference} {host}.example.com.\n" for host, preference in PREFERENCES.items()
)
# The zone of a customer with a website and mail: 12 records.
HOSTED = """\
$ORIGIN {domain}.
$TTL 3600
@ SOA ns1.example.com. hostmaster.example.com. 2024010101 7200 900 1209600 60
@ NS ns1.example.com.
@ MX 10 mx1.example.com.
@ MX 20 mx2.example.com.
@ MX 30 mx3.example.com.
@ MX 40 mx4.example.com.
@ A 192.0.2.{last}
@ TXT "v=spf1 mx -all"
www A 192.0.2.{last}
www AAAA 2001:db8::{last}
mail A 192.0.2.{last}
ftp CNAME www
"""


@dataclass(frozen=True, slots=True)
class Job:
    """A server's task: its port on 127.0.0.1, the directory for its files, and its domains.

    `accepting` is the port on which the hosts' addresses accept connections. `workers` is the
    number of UDP loops, threads or processes. `zones` is a directory filled by
    `write_hosted_zones`; without it, all domains have the same records.
    """

    directory: Path
    port: int
    domains: Sequence[str] = (CUSTOMER,)
    accepting: int = 25
    workers: int = 1
    zones: Path | None = None

    def file_of(self, domain: str) -> str:
        """Return the path of a domain's zone file, relative to the server's directory."""
        return "domain.zone" if self.zones is None else f"{self.zones}/{domain}.zone"


@dataclass(frozen=True, slots=True)
class Server:
    """A DNS server program; `write` creates its files and returns its command line.

    `find` returns its path, or None if it is not installed. `answers` is false if its replies
    differ from the common data and so cannot be verified.
    """

    name: str
    find: Callable[[], str | None]
    write: Callable[[str, Job], list[str]]
    answers: bool = True


def write_zones(job: Job) -> None:
    """Write a zone file of static records for example.com, and one that all domains share."""
    hosts = "".join(
        f"{host} 60 A {address}\n" for host, addresses in HOSTS.items() for address in addresses
    )
    (job.directory / "example.com.zone").write_text(ZONE + hosts)
    (job.directory / "domain.zone").write_text(DOMAIN)


def write_hosted_zones(directory: Path, domains: Sequence[str]) -> None:
    """Write a zone file with 12 records for each domain, `NAME.zone`."""
    for number, domain in enumerate(domains):
        text = HOSTED.format(domain=domain, last=number % 250 + 1)
        (directory / f"{domain}.zone").write_text(text)


def installed(name: str) -> Callable[[], str | None]:
    """Return a function that looks for a program on the PATH and in Debian's sbin directories."""

    def find() -> str | None:
        return shutil.which(name) or shutil.which(name, path="/usr/sbin:/usr/local/sbin:/sbin")

    return find
