"""The old and new values of settings, under the keys of the configuration.

Only values that cannot be secret are shown. URLs, queries and the arguments of commands can be.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, fields, is_dataclass
from typing import Any

from rrdns.config.scalars import duration_text
from rrdns.features.cluster.model import CLUSTER
from rrdns.features.mta_sts.model import POLICIES
from rrdns.model.hosts import Host, Member
from rrdns.model.names import Name, to_text
from rrdns.model.settings import Config
from rrdns.model.sources import Source
from rrdns.model.targets import ProbeSettings
from rrdns.model.zones import Contents

type Settings = dict[str, object]


@dataclass(frozen=True, slots=True)
class _Secret:
    """A value that is compared, but not shown."""

    value: object


def changed_settings(old: Mapping[str, object], new: Mapping[str, object]) -> list[str]:
    """Return a line for each key that differs; a missing key counts as unset."""
    lines = []
    for key in {**old, **new}:
        before, after = old.get(key), new.get(key)
        if before == after:
            continue
        if isinstance(before, _Secret) or isinstance(after, _Secret):
            lines.append(f"{key}: changed")
        else:
            lines.append(f"{key}: {_text(before)} -> {_text(after)}")
    return lines


def _text(value: object) -> str:
    if isinstance(value, tuple):
        return f"[{', '.join(map(str, value))}]"
    if value is None or isinstance(value, bool):
        return str(value).lower()
    return str(value) or '""'


def general_settings(config: Config) -> Settings:
    """Return the settings for all checks and lists. The summary names the other sections' keys."""
    cluster = CLUSTER.of(config)
    return {
        "health.concurrency": config.probe_concurrency,
        "sources.max_shrink": f"{config.sources.max_shrink}%",
        "sources.keep": config.sources.keep,
        "cluster.quorum": cluster and cluster.quorum,
        "cluster.lease": cluster and duration_text(cluster.lease_seconds),
    }


def health_settings(probe: ProbeSettings) -> Settings:
    """Return the keys of `health` that are in effect."""
    settings = dict(_flattened(probe))
    settings["helo"] = probe.helo or f"default ({settings['fallback_helo']})"
    del settings["fallback_helo"]
    for family in "ipv4", "ipv6":
        settings[f"source.{family}"] = settings.pop(f"source_{family}")
    if probe.transaction is not None:
        removes = settings.pop("transaction.removes_unfiltered")
        settings["transaction.unfiltered"] = "remove" if removes else "alert"
        settings["transaction"] = "default" if settings.pop("transaction.is_implicit") else True
    if probe.command is not None:
        settings["command.run"] = _Secret(settings.pop("command.arguments"))
    return settings | {key: settings[key] or False for key in ("transaction", "agent", "command")}


def _flattened(settings: Any, prefix: str = "") -> Iterator[tuple[str, object]]:
    for field in fields(settings):
        key, value = prefix + field.name, getattr(settings, field.name)
        if is_dataclass(value):
            yield key, True
            yield from _flattened(value, f"{key}.")
        elif key.endswith("_seconds"):
            yield key.removesuffix("_seconds"), value and duration_text(value)
        else:
            yield key, value


def host_settings(host: Host) -> Settings:
    """Return a host's keys, except those that show in its addresses and records."""
    return {
        "ttl": host.ttl_seconds,
        "ipv6_ttl": host.ipv6_ttl_seconds,
        "policy": host.policy,
        "max_answers": host.max_answers,
        "min_healthy": f"{host.min_healthy.value}{'%' if host.min_healthy.percent else ''}",
        "fallback": host.fallback and to_text(host.fallback),
    }


def member_settings(member: Member) -> Settings:
    """Return what a host knows of one of its addresses."""
    return {
        "node": member.node,
        "role": member.role,
        "weight": member.weight,
        "tier": member.tier,
        "check_address": member.target.check_address,
    }


def zone_settings(config: Config, name: Name | str, contents: Contents | None) -> Settings:
    """Return the keys of a zone or profile that its records do not show."""
    serial = contents.soa.serial if contents and contents.soa.is_serial_given else "auto"
    return {"dnssec": name in config.signed, "soa.serial": serial}


def profile_settings(config: Config, name: str) -> Settings:
    """Return the keys of a profile that its records do not show."""
    profile, policy = config.profiles.get(name), POLICIES.of(config).get(name)
    return zone_settings(config, name, profile.contents if profile else None) | {
        "overlay": profile and profile.overlay,
        "mta_sts.mode": policy and policy.mode,
        "mta_sts.max_age": policy and duration_text(policy.max_age_seconds),
    }


def source_settings(source: Source) -> Settings:
    """Return the keys of the API's or a fetched list. Its only numbers are durations."""
    origin: Any = source.origin
    values = ((key, getattr(origin, key)) for key in origin.model_fields)
    return {"profile": source.profile} | {
        key: duration_text(value) if isinstance(value, float | int) else _Secret(value)
        for key, value in values
    }
