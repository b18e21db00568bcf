"""Signs a profile's domain at query time if its signatures are not precomputed yet.

The ordinary responder could answer too, but it would sign only that one answer. Computing all
signatures of the domain (its presignature) costs little more, and the result is kept.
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
    """Answers DO queries for domains that lack precomputed signatures; not thread-safe."""

    def __init__(self, table: Table) -> None:
        self._table = table
        self._task: Task | None = None
        self._executor: PythonExecutor | None = None

    @property
    def signature_count(self) -> int:
        """The number of domains whose signatures were computed at query time."""
        return 0 if self._task is None else self._task.signature_count

    def answer(
        self, packet: bytes, query: Query, slot: int, client: bytes, unix_now: int
    ) -> bytes | None:
        """Answer an ordinary DO query for a signed profile's domain; else return None."""
        if query.edns is None or not query.edns.dnssec_ok or not self._is_presigned(query.name):
            return None
        if self._executor is None:
            snapshot = self._table.snapshot
            self._task = Task(snapshot)
            presignatures = _PresignaturesOnDemand(snapshot.presignatures, self._task)
            self._executor = _UncachedExecutor(
                replace(self._table, snapshot=replace(snapshot, presignatures=presignatures))
            )
        self._executor.set_time(unix_now)
        return self._executor.execute(packet, slot, client)

    def _is_presigned(self, name: Name) -> bool:
        """Return whether a name is in a domain that uses its profile's precomputed signatures."""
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
    """A view of the precomputed signatures that signs a domain on lookup if they are unusable."""

    __slots__ = ("_task",)

    def __init__(self, presignatures: Presignatures, task: Task) -> None:
        super().__init__(presignatures.blocks, len(presignatures))
        self._task = task

    def get(self, name: Name) -> bytes | None:
        """Return a domain's signatures, computing them if needed; None if it uses none."""
        return self._task.presign_queried(name, super().get(name))


class _UncachedExecutor(PythonExecutor):
    """A query executor without a reply cache: the regular executors soon get these signatures."""

    def _keep(
        self, packet: bytes, slot: int, plan: Plan, entry: Entry, body: bytes, end: int
    ) -> None:
        pass
