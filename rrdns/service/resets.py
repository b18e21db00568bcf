"""This server's part in `rrdns node reset`, wherever the command was given."""

import json
import logging
from collections import deque
from collections.abc import Callable, Iterable
from typing import Final, NamedTuple

from rrdns.health.history import NodeAddress
from rrdns.model.assessment import Assessments
from rrdns.model.hosts import Member
from rrdns.selection.overrides import covers, indexed_roles, matching
from rrdns.service.checks import NodeChecks
from rrdns.service.publisher import Publisher

_log = logging.getLogger("rrdns.health")

_REMEMBERED_TOKENS: Final = 100


class ResetRequest(NamedTuple):
    """An operator's request to reset the nodes or roles that `pattern` matches.

    `token` is the same on all servers, and unique to one command.
    """

    pattern: str
    reason: str
    token: str


class ResetResult(NamedTuple):
    """Whether any address was reset, and a warning if that could not be saved."""

    changed: bool
    warnings: tuple[str, ...]


class NodeResets:
    """Makes the health checks forget the past of nodes.

    - `assessments` returns the assessments that count, which a cluster may have decided.
    - `record` adds a reset to the history.
    """

    def __init__(
        self,
        publisher: Publisher,
        checking: NodeChecks,
        assessments: Callable[[], Assessments],
        record: Callable[[Iterable[NodeAddress], str], None],
    ) -> None:
        self._publisher = publisher
        self._checking = checking
        self._assessments = assessments
        self._record = record
        self._tokens: deque[str] = deque(maxlen=_REMEMBERED_TOKENS)

    def members(self, pattern: str) -> list[Member]:
        """Return the checked addresses that NAME[/ROLE] matches. Raises NoSuchNodeError."""
        config, index = self._publisher.config, self._publisher.index
        places = set(matching(pattern, indexed_roles(config, index)))
        used = (member for host in index.hosts_by_name.values() for member in host.members)
        return list({NodeAddress.of(one): one for one in used if covers(places, one)}.values())

    async def reset(self, request: ResetRequest) -> ResetResult:
        """Reset the addresses at once, and wait until that is saved. Raises NoSuchNodeError."""
        members = self.members(request.pattern)
        # A cluster member that is also a peer gets each request twice.
        if request.token not in self._tokens:
            self._tokens.append(request.token)
            keys, assessments = {member.target.key for member in members}, self._assessments()
            self._checking.checks.reset({key: assessments[key] for key in keys})
            places = list(map(NodeAddress.of, members))
            self._record(places, request.reason)
            for place in places:
                _log_reset(place, request.reason)
        error = await self._checking.save()
        warnings = () if error is None else (f"a restart may undo this reset: {error}",)
        return ResetResult(bool(members), warnings)


def _log_reset(place: NodeAddress, reason: str) -> None:
    note = f" reason={json.dumps(reason, ensure_ascii=False)}" if reason else ""
    _log.info("event=node_reset node=%s role=%s address=%s port=%d%s", *place, note)
