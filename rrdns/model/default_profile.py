"""Chooses the profile for a domain that is listed without one, as in `audit.file`."""

from collections.abc import Mapping

from rrdns.model.names import ROOT
from rrdns.model.rrtypes import MX
from rrdns.model.zones import Profile

_NULL_MX = (b"\0\0" + ROOT,)


def default_candidates(profiles: Mapping[str, Profile]) -> list[str]:
    """Return ``default`` if it exists, else the profiles that accept mail, else all.

    With several candidates the default is fragile: it depends on their order in the file, which
    changes when a tool that writes YAML sorts the keys.
    """
    if "default" in profiles:
        return ["default"]
    with_mail = [
        name for name, each in profiles.items() if each.contents.rrsets[b""][MX].rdatas != _NULL_MX
    ]
    return with_mail or list(profiles)


def default_profile(profiles: Mapping[str, Profile]) -> str | None:
    """Return the name of the default profile; None if there are no profiles."""
    return next(iter(default_candidates(profiles)), None)
