"""A digest of the served answers, shared by the threads that handle HTTP requests."""

import threading

from rrdns.model.snapshot import Snapshot
from rrdns.table.digest import AnswersDigest


class SharedDigest:
    """Computes the digest on demand, under a lock: it takes a second with a million domains."""

    def __init__(self) -> None:
        self._digest = AnswersDigest()
        self._lock = threading.Lock()

    def of(self, snapshot: Snapshot) -> str:
        """Return the digest of a snapshot."""
        with self._lock:
            return self._digest.of(snapshot)
