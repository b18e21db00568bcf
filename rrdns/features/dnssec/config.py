"""The section `dnssec`, and a check that no signed zone becomes unsigned by mistake."""

import posixpath
from collections.abc import Collection, Iterable, Mapping

from rrdns.config.report import Report
from rrdns.config.schema import RootModel
from rrdns.config.zones import BuiltContents
from rrdns.features.dnssec.model import INCEPTION_SECONDS, DnssecSettings
from rrdns.model.errors import Problem
from rrdns.model.names import Name


def read_settings(
    report: Report, root: RootModel, directory: str, default_keys: str | None
) -> DnssecSettings:
    """Validate the section `dnssec` and return its settings.

    Paths are relative to `directory`. `default_keys` is the key directory if none is configured.
    """
    model = root.dnssec
    keys = default_keys if model.keys is None else posixpath.join(directory, model.keys)
    if model.validity - model.refresh <= INCEPTION_SECONDS:
        message = (
            "must be more than an hour shorter than dnssec.validity, because signatures are"
            " backdated by an hour"
        )
        report.error(report.at("dnssec", "refresh"), message)
    for section, models in (("zones", root.zones), ("profiles", root.profiles)):
        for key, signed in models.items():
            if signed.dnssec and keys is None:
                message = (
                    "signing needs a directory for the keys: set dnssec.keys or"
                    " server.state_directory"
                )
                report.error(report.at(section, key, "dnssec"), message)
            # Check only an explicit `soa.expire`: a signed zone's default is short enough that
            # secondaries never serve expired signatures.
            is_long = "expire" in signed.soa.model_fields_set and signed.soa.expire > model.refresh
            if signed.dnssec and root.transfers.secondaries and is_long:
                message = (
                    "set this value no higher than dnssec.refresh; otherwise secondaries serve"
                    " expired signatures during a long outage of this server"
                )
                report.warning(report.at(section, key, "soa", "expire"), message)
    return DnssecSettings(
        keys=keys,
        algorithm=model.algorithm,
        validity_seconds=model.validity,
        refresh_seconds=model.refresh,
        generate=model.generate,
        cds=model.cds,
        parent_resolver=model.parent_resolver,
    )


def lint_signatures(
    report: Report,
    settings: DnssecSettings,
    built: Iterable[BuiltContents],
    signed: Collection[Name | str],
) -> None:
    """Warn if a secondary could go on serving signatures after they have expired."""
    for each in built:
        holder = each.path[1] if each.apex is None else each.apex
        if holder in signed and each.contents.soa.expire_seconds > settings.refresh_seconds:
            message = (
                "soa.expire is longer than dnssec.refresh, so secondaries can serve expired"
                " signatures during a long outage of this server. Resolvers reject such answers"
            )
            report.warning(report.at(*each.path, "soa", "expire"), message)


def still_signed(
    report: Report,
    root: RootModel,
    zones: Mapping[Name, BuiltContents],
    signed_before: Collection[Name | str],
) -> tuple[Collection[Name | str], list[Problem]]:
    """Return the zones and profiles to sign, and an error for each whose signing was turned off.

    Zones are identified by apex, and profiles by name. A zone that loses its signatures is bogus
    while its parent has a DS. So `dnssec: false` is an error for a zone that was signed. If the
    server starts despite this error, it continues to sign the zone.
    """
    signed: set[Name | str] = {name for name, model in root.profiles.items() if model.dnssec}
    signed |= {apex for apex, zone in zones.items() if root.zones[zone.path[1]].dnssec}
    problems = []
    paths: dict[Name | str, tuple[str, str]] = {name: ("profiles", name) for name in root.profiles}
    paths |= {apex: ("zones", zone.path[1]) for apex, zone in zones.items()}
    for holder in signed_before:
        if holder in paths and holder not in signed:
            section, key = paths[holder]
            name = key if section == "zones" else f"profile:{key}"
            message = (
                f"{name} was signed until now, and turning DNSSEC off breaks validation while the"
                f" parent has a DS. Set `dnssec: true` again, run `rrdns dnssec withdraw {name}`,"
                " and wait until the withdrawal has finished"
            )
            place = report.at(section, key, "dnssec")
            problems.append(Problem(place.file, place.line, place.column, place.path, message))
            signed.add(holder)
    return signed, problems
