"""Decides which member zones of a primary's catalog this server can serve."""

import logging
from collections.abc import Collection, Iterable, Mapping
from itertools import islice

from rrdns.config.lists.reserved_names import refused_names, reserved_by
from rrdns.features.primaries.catalog import Listing
from rrdns.features.primaries.model import PrimarySource
from rrdns.model.names import Name, labels, to_text
from rrdns.model.settings import Config
from rrdns.model.zones import Zone

_log = logging.getLogger("rrdns.sources")

_MAX_LOGGED = 10


def catalogs_of(config: Config) -> Mapping[Name, PrimarySource]:
    """Return the configured primary sources that use a catalog zone, by catalog name."""
    return {each.catalog: each for each in config.intake.feeds if each.catalog is not None}


def fitting(
    config: Config,
    feed: PrimarySource,
    members: Collection[Name],
    put: Mapping[Name, Zone],
    drop: Collection[Name] = (),
) -> frozenset[Name]:
    """Return the catalog members that this server can serve, and log the rejected ones.

    `put` and `drop` are the zones about to be added to and removed from `config`.
    """
    refused = refused_names(list(members), reserved_by(config.zones))
    for name in members:
        zone = put.get(name) or (None if name in drop else config.zones.get(name))
        if len(labels(name)) < 2:
            refused[name] = f"{to_text(name)} is not a valid customer domain"
        elif zone is not None and zone.hosted is not None and zone.hosted.file != feed.name:
            refused[name] = f"{to_text(name)} comes from {zone.hosted.file} already"
    _log_refused(feed, refused.values())
    return frozenset(members).difference(refused)


def log_ignored_zones(
    feed: PrimarySource, listing: Listing, lists: Mapping[Name, Collection[Name]]
) -> None:
    """Log the listed zones that are ignored because another catalog owns them.

    `lists` maps each catalog to the zones assigned to it.
    """
    own = lists[feed.catalog or b""]
    kept = (name for name in listing.labels if name not in own and name not in listing.heirs)
    owners = ((name, next(each for each in lists if name in lists[each])) for name in kept)
    _log_refused(
        feed,
        (f"{to_text(name)} comes from {to_text(other)} already" for name, other in owners),
    )


def _log_refused(feed: PrimarySource, messages: Iterable[str]) -> None:
    for message in islice(messages, _MAX_LOGGED):
        _log.warning("event=member_refused catalog=%s: %s", feed.name, message)
