"""Tells the key problems that break the operator's own names from those that can wait."""

from rrdns.features.dnssec.service import Signings
from rrdns.features.dnssec.signed_zone_list import holder_text
from rrdns.features.dnssec.zones import Holder
from rrdns.model.settings import Config
from rrdns.web.troubles import Trouble, TroubleKind


def key_troubles(signings: Signings, config: Config) -> list[Trouble]:
    """Return the lines of `signings.troubles`, each with its kind."""
    # A hosted zone may share its line with its profile, so the kind belongs to the line.
    urgent = {
        text
        for holder, text in (*signings.refusals.items(), *signings.remarks.items())
        if not _is_hosted(config, holder) and _fails(signings, holder)
    }

    def kind(text: str) -> TroubleKind:
        if any(file.message in text for file in signings.unreadable_keys):
            return TroubleKind.KEY_FILE
        return TroubleKind.SIGNING if text in urgent else TroubleKind.KEY

    return [Trouble(kind(text), text) for text in signings.troubles]


def _is_hosted(config: Config, holder: Holder) -> bool:
    zone = None if isinstance(holder, str) else config.zones.get(holder)
    return zone is not None and zone.whole is not None


def _fails(signings: Signings, holder: Holder) -> bool:
    """Return whether a zone or profile gets SERVFAIL, or is known not to validate."""
    if keys := signings.keys.get(holder):
        return not any(key.is_entry_point for key in keys)
    # Unsigned answers are valid while the zone waits for a peer's key, but not below a DS.
    has_ds = signings.refusals.get(holder, "").startswith(f"the parent of {holder_text(holder)} ")
    return has_ds or holder in signings.withheld
