"""Answers for domains of signed profiles whose seals are not made yet: each is made on the spot.

The responder could answer, too, but one signature for it would be of no further use. A seal costs
hardly more, and is kept.
"""

from dataclasses import replace

from rrdns.dns.query import Query
from rrdns.executor.envelope import Plan
from rrdns.executor.python import PythonExecutor
from rrdns.features.dnssec.presigner import Task
from rrdns.model.names import Name, suffix_offsets
from rrdns.model.presignatures import Presignatures
from rrdns.table.table import Entry, Table


class OnDemandSigner:
    """Answers the queries for such domains of one table; to be used by one thread."""

    def __init__(self, table: Table) -> None:
        self._table = table
        self._task: Task | None = None
        self._executor: PythonExecutor | None = None

    @property
    def made(self) -> int:
        """The number of seals that were made."""
        return 0 if self._task is None else self._task.made

    def answer(
        self, packet: bytes, query: Query, slot: int, client: bytes, unix_now: int
    ) -> bytes | None:
        """Return the reply to a query; None if it is for other names, or unusual."""
        if query.edns is None or not query.edns.dnssec_ok or not self._is_meant(query.name):
            return None
        if self._executor is None:
            snapshot = self._table.snapshot
            self._task = Task(snapshot)
            presignatures = _PresignaturesOnDemand(snapshot.presignatures, self._task)
            self._executor = _Forgetful(
                replace(self._table, snapshot=replace(snapshot, presignatures=presignatures))
            )
        self._executor.set_time(unix_now)
        return self._executor.execute(packet, slot, client)

    def _is_meant(self, name: Name) -> bool:
        """Return whether a name belongs to a domain that has, or shall have, a seal."""
        snapshot = self._table.snapshot
        for offset in suffix_offsets(name):
            apex = name[offset:]
            if apex in snapshot.zones:
                return False
            profile = snapshot.domains.get(apex)
            if profile is not None:
                return profile.name in snapshot.signed and apex not in snapshot.signed
        return False


class _PresignaturesOnDemand(Presignatures):
    """Seals of a snapshot's domains; missing and outdated ones are made when they are asked for."""

    __slots__ = ("_task",)

    def __init__(self, presignatures: Presignatures, task: Task) -> None:
        super().__init__(presignatures.blocks, len(presignatures))
        self._task = task

    def get(self, name: Name) -> bytes | None:
        """Return the seal of a domain, None if it has none."""
        return self._task.presign_queried(name, super().get(name))


class _Forgetful(PythonExecutor):
    """Keeps no replies: soon, others have the seals, too."""

    def _keep(
        self, packet: bytes, slot: int, plan: Plan, entry: Entry, body: bytes, end: int
    ) -> None:
        pass
