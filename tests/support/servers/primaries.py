"""Knot, BIND and PowerDNS as primaries of rrdns, by the configurations that we ship for them."""

import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from support.machines.processes import Background, background
from support.machines.programs import require_program
from support.servers import shipped
from support.servers.secondary_files import PDNS_SCHEMA

SHIPPED = Path(__file__).parents[3] / "config/primaries"


# SQL for records that hosting panels write to a database, but that would be invalid in a zone file.
BY_PANEL = """\
INSERT INTO records (domain_id, name, type, content, ttl)
  SELECT id, 'ns1.hoster.example', 'A', '192.0.2.66', 60 FROM domains WHERE name = '{zone}';
INSERT INTO records (domain_id, name, type, content, ttl)
  SELECT id, 'both.{zone}', 'CNAME', 'mail.{zone}', 60 FROM domains WHERE name = '{zone}';
INSERT INTO records (domain_id, name, type, content, ttl)
  SELECT id, 'both.{zone}', 'TXT', '"verification=1"', 60 FROM domains WHERE name = '{zone}';
"""


@dataclass(frozen=True, slots=True)
class Primary:
    """Where a primary listens, its zone with the zone's text, and the rrdns that it notifies.

    `secret` is their key in Base64.
    """

    address: str
    port: int
    notified: str
    secret: str
    directory: Path
    zone: str
    text: str

    @property
    def catalog(self) -> str:
        """The name of the primary's catalog, if it has one."""
        return f"catalog-of-{self.zone}"

    @property
    def words(self) -> Mapping[str, str]:
        """Values for the placeholders and example names in the shipped configuration files."""
        return {
            "SECRET": self.secret,
            "shop.test": self.zone,
            "catalog.panel.example": self.catalog,
        }

    def add(self, line: str) -> None:
        """Add a record by a signed update (RFC 2136)."""
        text = f"server {self.address} {self.port}\nzone {self.zone}\nupdate add {line}\nsend\n"
        command = [require_program("nsupdate"), "-y", f"hmac-sha256:panel:{self.secret}"]
        subprocess.run(command, input=text, text=True, check=True, timeout=60)

    def insert(self, line: str) -> None:
        """Add an address to PowerDNS's database, as a hosting panel does, and raise the serial."""
        name, ttl, _, rrtype, data = line.split(" ", 4)
        _sql(
            self,
            "INSERT INTO records (domain_id, name, type, content, ttl) SELECT id,"
            f" '{name.rstrip('.')}', '{rrtype}', '{data}', {ttl} FROM domains"
            f" WHERE name = '{self.zone}';"
            "UPDATE records SET content = replace(content, ' 7 ', ' 8 ') WHERE type = 'SOA';",
        )


def _knot(place: Primary) -> list[str]:
    (place.directory / f"{place.zone}.zone").write_text(place.text)
    return [require_program("knotd"), *shipped.knot(SHIPPED / "knot.conf", place, {
        "198.51.100.53@53": place.notified.replace(":", "@"),
        "action: transfer": "action: [transfer, update]",
    })]  # fmt: skip


def _bind(place: Primary) -> list[str]:
    (place.directory / f"{place.zone}.zone").write_text(place.text)
    return [require_program("named"), *shipped.bind(SHIPPED / "named.conf", place, {
        "198.51.100.53 port 53": place.notified.replace(":", " port "),
        # Without zero-no-soa-ttl no, BIND gives negative answers to SOA queries a TTL of 0.
        "recursion no;": "recursion no; zero-no-soa-ttl no;",
        "type primary;": 'type primary; allow-update { key "panel"; };',
    })]  # fmt: skip


def _powerdns(place: Primary) -> list[str]:
    options = shipped.powerdns(SHIPPED / "pdns.conf", place, {"198.51.100.53:53": place.notified})
    _sql(place, PDNS_SCHEMA.read_text())
    zone_file = place.directory / f"{place.zone}.zone"
    zone_file.write_text(place.text)
    command = [require_program("pdnsutil"), f"--config-dir={place.directory}"]
    # PowerDNS needs rectify-zone to create the empty non-terminals.
    for words in (["load-zone", place.zone, str(zone_file)], ["rectify-zone", place.zone]):
        subprocess.run([*command, *words], check=True, capture_output=True, timeout=60)
    _sql(place, BY_PANEL.format(zone=place.zone))
    _sql(place, shipped.adapted(SHIPPED / "pdns.sql", place, {}))
    return [require_program("pdns_server"), *options]


def _sql(place: Primary, script: str) -> None:
    command = [require_program("sqlite3"), "-cmd", ".timeout 30000"]
    database = str(place.directory / "pdns.sqlite3")
    subprocess.run([*command, database], input=script, text=True, check=True, timeout=60)


KINDS = {"knot": _knot, "bind": _bind, "powerdns": _powerdns}


@contextmanager
def primary(kind: str, place: Primary) -> Iterator[Background]:
    """Run a primary as its shipped configuration says."""
    with background(KINDS[kind](place), place.directory / f"{kind}.log") as server:
        yield server
