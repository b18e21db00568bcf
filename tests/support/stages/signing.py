"""A `Publisher` with DNSSEC signing, a temporary state directory and a fake clock."""

import asyncio
import time
from contextlib import AsyncExitStack
from dataclasses import replace
from pathlib import Path

from rrdns.config.files.loader import load
from rrdns.features.dnssec.presigning_service import PresigningService
from rrdns.features.dnssec.service import Signing
from rrdns.model.names import from_text
from rrdns.model.snapshot import Snapshot
from rrdns.service.publisher import Inputs, Publisher
from rrdns.service.state_directory import StateDirectory

ZONE = from_text("example.com.")
TEXT = """\
server: {{state_directory: {directory}}}
dnssec: {{{dnssec}}}
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones:
  example.com:
    dnssec: true
    nameservers: {{ns1: 198.51.100.53, ns2: 203.0.113.53}}
    hosts: {{mx1: {{role: primary}}}}
  plain.test: {{nameservers: {{ns1.example.com.: [], ns2.example.com.: []}}}}
"""


class SigningStage:
    """A `Publisher` with DNSSEC signing and a state directory; `now` is the fake time."""

    def __init__(self, directory: Path, stack: AsyncExitStack) -> None:
        self.path = directory / "rrdns.yaml"
        self.directory = directory
        self.stack = stack
        self.now = time.time()
        self.write()

    def write(self, dnssec: str = "") -> None:
        self.path.write_text(TEXT.format(directory=self.directory, dnssec=dnssec))

    async def start(self, *, has_early_list: bool = False) -> Publisher:
        inputs = Inputs(
            sign=lambda config, index, snapshot: self.signing.sign(config, index, snapshot),
            signed=lambda snapshot: self.signing.signed(snapshot),
        )
        publisher = Publisher(
            load(self.path, tolerant=True).config,
            inputs,
            lambda config: self.signing.adopt(config),
        )
        state_directory = StateDirectory(publisher)
        self.signing = Signing(
            publisher, state_directory, lambda signed: self.presigning.usable(signed)
        )
        self.presigning = PresigningService(publisher, self.signing, state_directory)
        await state_directory.start(self.stack)
        if has_early_list:
            await publisher.revise(lambda config: replace(config, domains=dict(config.domains)))
        await self.signing.start(self.stack)
        await self.presigning.start(self.stack)
        # In a server, further components start here, so the new tasks take their first steps.
        await asyncio.sleep(0)
        publisher.begin()
        self.publisher = publisher
        return publisher

    async def reload(self) -> Snapshot:
        config = load(self.path).config
        await self.publisher.revise(lambda _: config)
        return self.publisher.table.snapshot

    def files(self) -> list[Path]:
        return sorted((self.directory / "keys").iterdir())
