"""The serial and the journal of the catalog zone, at a start and after its members change."""

from rrdns.features.secondaries import catalog
from rrdns.features.secondaries.differences import followed
from rrdns.features.secondaries.model import NO_CHANGES, Catalog, Change, Journal, Listing
from rrdns.model.serials import following, is_newer
from rrdns.model.settings import Config
from rrdns.table.serials.membership import Membership


def first_listing(
    config: Config,
    wanted: Catalog,
    known: tuple[int, int] | None,
    unix_now: int,
    *,
    journal: Journal = NO_CHANGES,
    in_doubt: bool,
) -> Listing:
    """Return the catalog at startup; `known` is its saved serial and fingerprint.

    The serial is increased if the contents changed or the saved state is `in_doubt`.
    """
    fingerprint = catalog.fingerprint(wanted, catalog.listed(config.zones, config.domains))
    serial = 0 if known is None else known[0]
    if known is None or known[1] != fingerprint or in_doubt:
        serial = following(serial, unix_now)
    return Listing(wanted, serial, fingerprint, journal)


def next_listing(
    old: Listing, change: Membership, unix_now: int, held: int | None = None
) -> Listing:
    """Return the catalog with a new serial and journal entry, or `old` if nothing changed.

    `held` is a serial that a secondary already has; the new serial will exceed it.
    """
    if not change.added and not change.removed and held is None:
        return old
    last = old.serial if held is None or is_newer(old.serial, held) else held
    serial = following(last, unix_now)
    fingerprint = old.fingerprint + catalog.weight(change.added) - catalog.weight(change.removed)
    entry = Change(
        catalog.soa(old.serial).rdatas[0],
        catalog.soa(serial).rdatas[0],
        tuple(row for name in change.removed for row in catalog.member(name, old.catalog.group)),
        tuple(row for name in change.added for row in catalog.member(name, old.catalog.group)),
    )
    return Listing(old.catalog, serial, fingerprint, followed(old.journal, entry))
