"""Applies a peer's changes to the API's domain list.

A request may arrive late, so the receiver skips a name that has changed since. It takes the time of
a change from the request's ticket, or, for a missed one, from the sender: `name@time`. Both are
times of the receiver's monotonic clock, so the servers' clocks need not agree. That clock stands
still while its machine is suspended, which makes a missed change look older. So each request tells
its sender's time, and no change counts as older than what its server had heard by then.
"""

import asyncio
import time
from collections.abc import Mapping
from typing import Final

from rrdns.features.peers.messages import DomainsPart, PeerReply
from rrdns.features.peers.protocol import PeerError
from rrdns.model.abridged import abridged
from rrdns.model.errors import ConflictingChangeError, RrdnsError
from rrdns.model.names import Name, from_text
from rrdns.model.sources import API
from rrdns.service.domains import Domains
from rrdns.service.lists.api_list import Stamp
from rrdns.service.lists.domain_log import warn_by_name

# Far longer than the sender waits for all parts of a write.
_PARTS_SECONDS: Final = 600.0
_SHOWN: Final = 3
_REFUSED: Final = "event=domains_refused names=%s%s"


class DomainReceiver:
    """Collects the parts of a peer's change, and applies it with one write and one publish."""

    def __init__(self, domains: Domains) -> None:
        self._domains = domains
        self._parts: dict[str, list[list[str]]] = {}
        # The last time that each run of a peer has told. `_Made` keeps old versions of this.
        self.heard: Mapping[str, float] = {}

    async def receive(self, request: DomainsPart) -> PeerReply:
        """Take a part; the last one gets the result. A refusal does not stop the other writes."""
        token, offered = request["token"], request["names"].split()
        # Probes and missed changes have no time.
        if "time" in request:
            self.heard = {**self.heard, request["by"]: float(request["time"])}
        only_new: bool = request.get("only_new", False)
        wanted = [name for name in offered if not (only_new and self._keeps(from_text(name)))]
        shared = request.get("shared", "").split()
        taken = [name for name in shared if self._is_spare(from_text(name))] if shared else wanted
        reply: PeerReply = {"changed": taken} if shared or only_new else {}
        self._parts.setdefault(token, []).append(taken)
        if len(self._parts[token]) < request["parts"]:
            asyncio.get_running_loop().call_later(_PARTS_SECONDS, self._parts.pop, token, None)
            return reply
        words = [word.partition("@") for part in self._parts.pop(token) for word in part]
        names = [name for name, _, _ in words]
        profile, sent = request["profile"], request["ticket"][1]
        now = Stamp(sent, sent, request.get("by"))
        late = {from_text(name): now._replace(made=float(at)) for name, _, at in words if at}
        change = self._domains.api.change_here(names, profile, lambda name: late.get(name, now))
        try:
            # Requests of the control socket may share the write, so a stop must not cancel it.
            done = await asyncio.shield(change)
        except ConflictingChangeError as error:
            return {"refusals": [str(error)], "lacks": [profile]}
        except RrdnsError as error:
            raise PeerError(str(error)) from None
        # A shared name is refused only if it has no entry here, which is what the sender wants.
        if not shared and (refused := [f"{name}: {why}" for name, why in done.refused]):
            reply["refusals"] = [abridged(refused, _SHOWN)]
            if late:
                # No command awaits this reply, and it is too short for all names.
                warn_by_name(_REFUSED, [], [from_text(name) for name, _ in done.refused])
        warnings = [each for each in done.warnings if each not in done.advice]
        # The warning that the change was not saved comes last.
        return {**reply, "warnings": warnings[-_SHOWN:], "time": time.monotonic()}

    def _is_spare(self, name: Name) -> bool:
        """Return whether a domain has no API entry, or stays served without it."""
        return name not in self._domains.served().lists.get(API, ()) or self._keeps(name, but=API)

    def _keeps(self, name: Name, but: str = "") -> bool:
        """Return whether a domain is served, whether or not a held-back list is accepted.

        The list of the source `but` does not count.
        """
        served = self._domains.served()
        if name in served.config.zones and name not in served.config.subdomain_zones:
            return True
        held = self._domains.held_back()
        lists = ((source, old) for source, old in served.lists.items() if source != but)
        return any(name in old and name in held.get(source, old) for source, old in lists)
