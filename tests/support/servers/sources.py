"""Fetches the domains of a domain source from the manual, as the server would."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from rrdns.config.files.loader import load
from rrdns.features.domain_sources.fetcher import fetcher_for

REST = """\
nodes: {server1: {primary: 192.0.2.11}}
zones: {example.com: {nameservers: {ns1: 192.0.2.53}, hosts: {mx1: {role: primary}}}}
profiles: {default: {nameservers: [ns1.example.com], mx: [10 mx1.example.com]}}
"""


async def listed(directory: Path, item: Mapping[str, Any]) -> list[str]:
    """Return the lines that one `domains` item yields; its configuration goes in `directory`."""
    path = directory / "rrdns.yaml"
    path.write_text(REST + yaml.safe_dump({"domains": [{"profile": "default", **item}]}))
    (source,) = load(path).config.sources.others
    fetcher = fetcher_for(source)
    assert fetcher is not None
    texts = await fetcher.fetch()
    assert texts is not None
    return texts[None].decode().split()
