"""Records the history after each publish, and saves it in the background."""

import time
from collections.abc import Callable, Iterable
from contextlib import AsyncExitStack

from rrdns.health.history import History, NodeAddress
from rrdns.health.history_recorder import HistoryRecorder
from rrdns.health.state import TargetState
from rrdns.model.targets import TargetKey, Verdict
from rrdns.service.component import Component
from rrdns.service.host_log import HostLog
from rrdns.service.publisher import Publisher
from rrdns.status.outage_reason import coded
from rrdns.store.history import HistoryFile
from rrdns.store.saver import Saver
from rrdns.table.table import Table

# The history is also saved at this interval when nothing changes, because after a crash it ends at
# the last write. A change is saved at once.
_HEARTBEAT_SECONDS = 15.0
_WRITE_PAUSE_SECONDS = 0.5
# A smaller difference between two readings of the clocks may be a delay of this process.
_MIN_STEP_SECONDS = 5.0


class RecordedHistory(Component):
    """Owns the history. `open_file` returns its file, or None to keep it in memory only."""

    def __init__(
        self,
        publisher: Publisher,
        open_file: Callable[[], HistoryFile | None],
        state_of: Callable[[TargetKey], TargetState | None],
    ) -> None:
        self.recorder = HistoryRecorder(lambda key: failure_text(state_of(key)))
        self._host_log = HostLog()
        self._publisher = publisher
        self._open_file = open_file
        self._saver: Saver[tuple[History, float]] | None = None
        self._booted_at = time.time() - time.monotonic()

    async def start(self, stack: AsyncExitStack) -> None:
        """Load the saved history, and record from the next publish on."""
        if (file := self._open_file()) is not None:
            if (saved := file.load()) is not None:
                self.recorder.restore(*saved)
            self._saver = Saver(
                file.path,
                self._state_to_save,
                lambda state: file.save(*state),
                pause_seconds=_WRITE_PAUSE_SECONDS,
                regular_seconds=_HEARTBEAT_SECONDS,
            )
            self._saver.start(stack)
        self._publisher.listen(self._on_publish)

    def record_reset(self, places: Iterable[NodeAddress], reason: str) -> None:
        """Record that an operator has reset these addresses."""
        self.recorder.record_reset(places, reason, self._now())
        if self._saver is not None:
            self._saver.note_change()

    def _on_publish(self, _before: Table, after: Table) -> None:
        if not self._publisher.has_begun:
            # A domain list came before the verdicts and drains. Nothing is served yet.
            return
        if self.recorder.record(after.snapshot, self._now()) and self._saver is not None:
            self._saver.note_change()
        self._host_log.record(after.snapshot.answers)

    def _state_to_save(self) -> tuple[History, float]:
        now = self._now()
        # If startup failed before any answers were published, this run observed nothing, so the
        # saved history still ends where the previous run stopped.
        return self.recorder.history(), self.recorder.stopped_at or now

    def _now(self) -> float:
        """Return the Unix time, after adjusting the history to any step of the clock."""
        now = time.time()
        step_seconds = now - time.monotonic() - self._booted_at
        if abs(step_seconds) > _MIN_STEP_SECONDS:
            self._booted_at += step_seconds
            self.recorder.follow_clock(step_seconds, now)
        return now


def failure_text(state: TargetState | None) -> str:
    """Return why a target is down, given the state of this server's own health checks."""
    if state is None or state.verdict is not Verdict.DOWN:
        return "down according to other servers of the cluster"
    kind, check = next(iter(state.failed.items()))
    if (result := check.failure) is None:
        return "down before the restart, and not yet recovered"
    return coded(kind, result)
