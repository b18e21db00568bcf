"""Logs when a host fails open, uses its fallback or returns no address, and when that ends."""

import logging
from collections.abc import Mapping

from rrdns.model.hosts import Selection
from rrdns.model.names import to_text
from rrdns.model.shards import differing
from rrdns.model.snapshot import HostAnswer, HostKey

_log = logging.getLogger("rrdns")


class HostLog:
    """Compares each published set of answers with the last one."""

    def __init__(self) -> None:
        self._answers: Mapping[HostKey, HostAnswer] = {}

    def record(self, answers: Mapping[HostKey, HostAnswer]) -> None:
        """Log each host whose state has changed; a new host starts as normal."""
        before, self._answers = self._answers, answers
        for key in sorted(each for each in differing(before, answers) if each in answers):
            selection = answers[key].selection
            was, old_level = _state(before[key].selection if key in before else None)
            state, level = _state(selection)
            if state != was or level > old_level:
                text = "event=host_state host=%s family=%s state=%s was=%s"
                _log.log(level, text, to_text(selection.host.name), selection.family, state, was)


def _state(selection: Selection | None) -> tuple[str, int]:
    """Return a host's state and its log level: what only drains have caused is no warning."""
    if selection is None or not (selection.failopen or selection.by_fallback or selection.degraded):
        return "normal", logging.INFO
    level = logging.INFO if selection.is_shortage_planned else logging.WARNING
    if selection.failopen:
        return "fail_open", level
    return "fallback" if selection.by_fallback else "degraded", level
