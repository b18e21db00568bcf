"""A small configuration as text, and how it is loaded."""

from dataclasses import replace
from pathlib import Path

from rrdns.config.files.loader import load
from rrdns.model.settings import Config, Section

BASE = """\
nodes:
  server1: {primary: 192.0.2.11, secondary: 192.0.2.12}
  server2: {primary: [192.0.2.21, "2001:DB8:0::21"]}
zones:
  example.com:
    nameservers: {ns1: [198.51.100.53, "2001:db8::53"], ns1.example.net: []}
    hosts:
      mx1: {role: [secondary, primary], min_healthy: 50%, ttl: 2m, max_answers: 3}
      sub.mx2: {addresses: [203.0.113.10], health: {check: tcp, port: 26}}
"""
# A configuration with one host and one profile; tests append the domains.
FILTERED = """\
nodes: {server1: {primary: 192.0.2.11}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts: {mx1: {role: primary}}
profiles:
  default:
    nameservers: [ns1.example.com., ns2.example.com.]
    mx: 10 mx1.example.com.
"""
OF_FILES = f"""\
{FILTERED}domains:
  - zone_files: "*.zone"
"""


def load_text(directory: Path, text: str) -> Config:
    """Write `text` as the configuration file in `directory`, and load it."""
    path = directory / "rrdns.yaml"
    path.write_text(text)
    return load(path).config


def with_section(config: Config, section: Section, settings: object) -> Config:
    """Return a configuration with other settings for one feature."""
    return replace(config, sections={**config.sections, section.key: settings})
