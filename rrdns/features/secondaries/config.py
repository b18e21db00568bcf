"""The section `transfers`: the keys, the secondaries, and the catalog."""

import ipaddress
from collections.abc import Mapping, Sequence

from rrdns.config.hostnames import absolute, check_hostname
from rrdns.config.lint import ServedContents
from rrdns.config.report import Place, Report
from rrdns.config.sources import SourceFile
from rrdns.config.zones import BuiltContents
from rrdns.features.secondaries.model import TSIG_HASHES, Catalog, Secondary, Transfers, TsigKey
from rrdns.features.secondaries.schema import (
    AcmeModel,
    CatalogModel,
    SecondaryModel,
    TransfersModel,
    TsigKeyModel,
)
from rrdns.features.secondaries.tsig_files import read_secrets
from rrdns.model.names import ROOT, Name, is_below, to_text
from rrdns.model.similar_names import near_names

_LONG_REFRESH_SECONDS = 300
Keys = Mapping[str, TsigKey | None]


def read_keys(report: Report, model: TransfersModel, files: Mapping[str, SourceFile]) -> Keys:
    """Return the TSIG keys by their configured names; a key with an error maps to None."""
    return {
        written: _key(report, written, key, files[key.secret_file])
        for written, key in model.keys.items()
    }


def read_transfers(
    report: Report, model: TransfersModel, acme: AcmeModel | None, keys: Keys
) -> Transfers | None:
    """Return the settings for transfers to secondaries, None if there are none."""
    secondaries: list[Secondary] = []
    for index, entry in enumerate(model.secondaries):
        place = report.at("transfers", "secondaries", index)
        secondary = _secondary(report, place, entry, keys)
        if secondary is not None and secondary in secondaries:
            report.error(place, "this secondary is listed twice: remove one")
        elif secondary is not None:
            secondaries.append(secondary)
    catalog = None
    if model.catalog is not None:
        catalog = _catalog(report, model.catalog)
        if all(entry.key is None for entry in model.secondaries):
            message = (
                "no secondary can transfer the catalog: give at least one a TSIG `key`. A key is"
                " required because the catalog reveals all customers' domains"
            )
            report.error(report.at("transfers", "catalog"), message, needs=("transfers",))
    may_update = None
    if acme is not None:
        may_update = known_key(report, report.at("acme", "key"), acme.key, keys)
    if not keys and not secondaries:
        return None
    known = {key.name: key for key in keys.values() if key is not None}
    return Transfers(known, tuple(secondaries), catalog, may_update)


def _key(report: Report, written: str, model: TsigKeyModel, file: SourceFile) -> TsigKey | None:
    place = report.at("transfers", "keys", written, "secret_file")
    try:
        name = absolute(written)
    except ValueError as error:
        report.error(report.at_key("transfers", "keys", written), str(error))
        return None
    if file.failure is not None:
        report.error(place, f"cannot read {file.shown}: {file.failure}")
        return None
    wanted = written.lower().removesuffix(".")
    found = read_secrets(file.data, wanted)
    # Messages never quote the file's text, which may contain most of a secret.
    if not found:
        message = (
            f"{file.shown} does not contain a Base64 secret of at least 16 bytes: create one with"
            " `openssl rand -base64 32`"
        )
        report.error(place, message)
        return None
    secret = next((each for each in found if wanted in each.names or not each.names), None)
    if secret is None:
        message = f"{file.shown} has no key of this name: use the same key name on both servers"
        report.error(place, message)
        return None
    algorithm = secret.algorithm or model.algorithm
    if algorithm not in TSIG_HASHES:
        message = f"{file.shown} is for {algorithm}, which is too weak: make a key for hmac-sha256"
        report.error(place, message)
        return None
    if algorithm != model.algorithm and "algorithm" in model.model_fields_set:
        report.error(place, f"{file.shown} is for {algorithm}, and not {model.algorithm}")
        return None
    return TsigKey(name, algorithm, secret.octets)


def known_key(report: Report, place: Place, written: str, keys: Keys) -> TsigKey | None:
    """Return the TSIG key named `written`; if it is unknown, report that at `place`."""
    # Key names are DNS names: letter case and a final dot do not matter.
    same = written.lower().removesuffix(".")
    found = next((each for each in keys if each.lower().removesuffix(".") == same), None)
    if found is None:
        meant = near_names(written, keys)
        hint = f"did you mean {meant[0]}?" if meant else "add it to transfers.keys"
        report.error(place, f"there is no key {written}: {hint}", needs=("transfers",))
        return None
    return keys[found]


def _secondary(report: Report, place: Place, model: SecondaryModel, keys: Keys) -> Secondary | None:
    key = None if model.key is None else known_key(report, place, model.key, keys)
    if model.key is not None and key is None:
        return None
    if (model.address is None) == (model.network is None):
        message = "a secondary needs either `address` or `network`, but not both"
        report.error(place, message, needs=("transfers",))
        return None
    if model.network is not None:
        if not model.model_fields_set.isdisjoint(("port", "notify")):
            message = (
                "only a single address can be notified: `port` and `notify` do not apply to a"
                " network"
            )
            report.error(place, message)
            return None
        return Secondary(ipaddress.ip_network(model.network), key)
    return Secondary(ipaddress.ip_network(str(model.address)), key, model.port, model.notify)


def _catalog(report: Report, model: CatalogModel) -> Catalog | None:
    try:
        return Catalog(check_hostname(absolute(model.name)), model.group)
    except ValueError as error:
        report.error(report.at("transfers", "catalog", "name"), str(error))
        return None


def lint_transfers(
    report: Report,
    transfers: Transfers | None,
    world: ServedContents,
    zones: Sequence[BuiltContents],
) -> None:
    """Report transfer settings that conflict with the zones."""
    if transfers is None:
        return
    if transfers.catalog is not None:
        _lint_catalog(report, transfers.catalog.name, world, zones)
    notified = {entry.network for entry in transfers.secondaries if entry.gets_notify}
    single = {entry.network for entry in transfers.secondaries if entry.port is not None}
    if not transfers.secondaries or (notified and notified == single):
        return
    for made in zones:
        refresh = made.contents.soa.refresh_seconds
        if made.contents.hosts and refresh > _LONG_REFRESH_SECONDS:
            message = (
                "secondaries that get no NOTIFY keep returning failed nodes for up to the refresh"
                " interval: set the interval to 5m or less"
            )
            report.warning(report.at(*made.path, "soa", "refresh"), message)


def _lint_catalog(
    report: Report, name: Name, world: ServedContents, zones: Sequence[BuiltContents]
) -> None:
    place = report.at("transfers", "catalog", "name")
    if name in world:
        complain = report.error if world.is_written(name) else report.warning
        complain(place, "this name is already a zone or a domain: the catalog needs its own name")
        return
    owners = (
        owner + (made.apex or ROOT)
        for made in zones
        for owner in (*made.contents.rrsets, *made.contents.hosts)
    )
    hidden = next((owner for owner in owners if is_below(owner, name)), None)
    if hidden is not None:
        report.error(place, f"the catalog would hide {to_text(hidden)}: choose another name")
