"""Builds the inputs of the decision on which domains are served, from files in a directory."""

from pathlib import Path

import yaml

from rrdns.config.files.loader import LoadResult, load
from rrdns.config.lists.domains import empty_profile
from rrdns.model.domains import DomainMap
from rrdns.model.names import from_text

PROFILE = {"nameservers": ["ns1.example.com."], "mx": ["10 mx1.example.com."]}
OWN_ZONE = {"nameservers": {"ns1": "192.0.2.53"}, "hosts": {"mx1": {"role": "primary"}}}
SOA = "@ 60 IN SOA ns.panel.test. root.panel.test. 7 7200 900 1209600 300\n"


def names(count: int, word: str = "customer", start: int = 0) -> list[str]:
    return [f"{word}{number}.test" for number in range(start, count)]


def content(listed: list[str], profile: str = "default") -> DomainMap:
    """Return a source's list as it is read from the state directory."""
    return DomainMap.of(dict.fromkeys(map(from_text, listed), empty_profile(profile)))


def loaded(directory: Path, *items: dict, **sections: object) -> LoadResult:
    """Load a configuration with these `domains`; `sections` replace the usual ones."""
    document = {
        "server": {"state_directory": None},
        "nodes": {"server1": {"primary": "192.0.2.11"}},
        "zones": {"example.com": OWN_ZONE},
        "profiles": {"default": PROFILE},
        "domains": list(items),
    }
    (directory / "rrdns.yaml").write_text(yaml.safe_dump(document | sections, sort_keys=False))
    return load(directory / "rrdns.yaml", tolerant=True)


def write_zones(directory: Path, zones: list[str], records: str = "") -> None:
    """Make a directory hold exactly these hosted zones."""
    directory.mkdir(exist_ok=True)
    for file in directory.iterdir():
        file.unlink()
    for zone in zones:
        (directory / f"{zone}.zone").write_text(f"$ORIGIN {zone}.\n$TTL 60\n{SOA}{records}")
