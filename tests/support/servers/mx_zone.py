"""The installation of docs/mx-zone.md: that of go-live.md, with a signed parent and a validator."""

import asyncio
import json
import re
import shlex
from collections.abc import AsyncIterator, Iterable, Mapping
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path

import yaml

from support.servers.go_live import DOCS, RECIPE, SERVERS, Installation, block, for_tests, unstarted
from support.servers.nsd import replace_zone
from support.servers.resolvers import Variant
from support.servers.serving import rrdns
from support.servers.signed_root import replace_zsk, sign
from support.servers.small_internet import HOSTER, ROOT
from support.waiting import until
from support.wire.asking import Dig

PAGE = (DOCS / "mx-zone.md").read_text()
_README = yaml.safe_load(block((DOCS.parent / "README.md").read_text(), "yaml"))
CUSTOMERS = {key: _README[key] for key in ("profiles", "domains")}
_ORIGINAL_ZONE = """\
$TTL 3600
@ SOA ns.hoster. dns.hoster. 2026010100 7200 900 1209600 60
@ NS ns.hoster.
@ MX 10 mx1
@ MX 20 mx2
@ MX 30 mx3
@ TXT "v=spf1 ip4:192.0.2.0/24 -all"
@ A 192.0.2.80
www CNAME @
_dmarc TXT "v=DMARC1; p=reject"
mx1 A 192.0.2.11
mx2 A 192.0.2.21
mx2 AAAA 2001:db8::21
mx3 A 192.0.2.31
mx4 A 192.0.2.31
"""
# The zone at the provider after step 1, and the same with the records for test messages.
PREPARED_ZONE = _ORIGINAL_ZONE + "".join(f"{name} A {ip}\n" for name, ip in SERVERS.items())
LIVE_ZONE = _ORIGINAL_ZONE + block(RECIPE, "text")
TO_PROVIDER = "example.com. NS ns.hoster.\n"


def delegation(servers: Mapping[str, str] = SERVERS) -> str:
    """Return the NS and glue records that lead to rrdns servers, given by label and address."""
    return "".join(
        f"example.com. NS {name}.example.com.\n{name}.example.com. A {address}\n"
        for name, address in servers.items()
    )


def customer(domain: str, labels: Iterable[str] = SERVERS) -> str:
    """Return the NS records that delegate a customer's domain to rrdns servers."""
    return "".join(f"{domain}. NS {label}.example.com.\n" for label in labels)


def uncomment(text: str, *keys: str) -> str:
    """Return a configuration with the commented line of each key enabled."""
    for key in keys:
        text, count = re.subn(rf"(?m)^( *)# (?={key}: )", r"\1", text)
        assert count == 1, key
    return text


def _parent_zone(directory: Path, serial: int, records: str) -> str:
    text = f"""\
$TTL 86400
@ SOA a.rootserver. hostmaster.rootserver. {serial} 7200 900 1209600 60
@ NS a.rootserver.
a.rootserver. A {ROOT[0]}
ns.hoster. A {HOSTER[0]}
{records}"""
    return sign(directory, ".", text)


class MxZone:
    """The operator's actions at the registrar, at the provider and on the name servers."""

    def __init__(self, directory: Path, site: Installation, registered: str) -> None:
        self.directory, self.site = directory, site
        self.text = ""
        self._serial = 1
        self._registered, self._customers = registered, ""

    def dig(self, address: str) -> Dig:
        """Return a client for one server."""
        return Dig(address, prefix=self.site.resolver.dig.prefix)

    async def register(self, records: str) -> None:
        """Replace the parent's records for the zone, and wait until it serves them."""
        self._serial += 1
        self._registered = records
        records += self._customers
        zone = await asyncio.to_thread(_parent_zone, self.directory, self._serial, records)
        await replace_zone(self.directory / "root/zone0", zone)
        await until(
            lambda: self.dig(ROOT[0])(".", "SOA").values[0].split()[2] == str(self._serial),
            "the parent's new zone",
        )

    async def register_customers(self, records: str) -> None:
        """Replace the parent's records for all customers' domains."""
        self._customers = records
        await self.register(self._registered)

    async def roll_providers_zsk(self) -> Path:
        """Let the provider sign with a new zone-signing key; return its private key file."""
        ask = partial(self.dig(HOSTER[0]), "example.com", "DNSKEY")
        before = set(ask().values)
        key = await asyncio.to_thread(replace_zsk, self.directory, "example.com.")
        signed = await asyncio.to_thread(sign, self.directory, "example.com.", LIVE_ZONE)
        await replace_zone(self.directory / "parent/zone0", signed)
        await until(lambda: set(ask().values) - before, "the provider's new key")
        return key

    def import_zone(self, export: str, *, with_next_steps: bool = True) -> str:
        """Follow step 3 for a live zone; return the command's messages.

        The next steps add notifications, which show whether any later step causes a page.
        """
        (self.directory / "example.com.zone").write_text(export)
        words = shlex.split(re.search(r"(?m)^rrdns (import-zone .*)", PAGE)[1])
        files = ("example.com.zone", "rrdns.yaml")
        done = rrdns(*(str(self.directory / word) if word in files else word for word in words))
        assert done.returncode == 0, done.stderr
        text = (self.directory / "rrdns.yaml").read_text()
        if with_next_steps:
            text = uncomment(text, "alerts", "health") + yaml.safe_dump(CUSTOMERS)
        self.configure(uncomment(text, "secret_file") + block(PAGE, "yaml"))
        return done.stderr

    def copy_example(self) -> None:
        """Follow step 3 for a new domain."""
        name = re.search(r"(?m)^cp /usr/share/doc/rrdns/examples/(\S+) \.$", PAGE)[1]
        text = uncomment((DOCS.parent / "config" / name).read_text(), "peers", "monitor_delegation")
        self.configure(re.sub(r"(?m)^domains:\n( .*\n)+", "", text) + block(PAGE, "yaml"))

    def configure(self, text: str) -> None:
        """Name the nodes of a file, keep it as `text`, and make it each server's `config`."""
        self.text = re.sub(r"server\d(?=: .*?192\.0\.2\.(\d))", r"filter\1", text)
        for server in (*self.site.servers, self.site.spare):
            server.config = for_tests(yaml.safe_load(self.text), server.root)

    async def start(self) -> None:
        """Follow steps 4 and 5 on the name servers."""
        for server in self.site.servers:
            server.path.write_text(json.dumps(server.config))
            report = json.loads(await server.run("check-config", "--json"))
            # Unlike --strict, this ignores that the service's user cannot read a test's files.
            assert [each for each in report["problems"] if each["severity"] != "info"] == []
            await server.run("probe", "192.0.2.11")
        await self.site.start()


@asynccontextmanager
async def mx_zone(directory: Path, hosted: str, registered: str) -> AsyncIterator[MxZone]:
    """Start all but rrdns, with a zone at the provider, and its records in the parent."""
    parent = _parent_zone(directory, 1, registered)
    options = f'module-config: "validator iterator"\n trust-anchor-file: "{directory}/dsset-."'
    validating = Variant("unbound", "validating", options=options)
    async with unstarted(directory, parent, hosted, validating) as site:
        yield MxZone(directory, site, registered)
