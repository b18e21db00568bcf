"""A schedule of when each target or zone is checked next, and in which order if many are due.

Times are arguments, in seconds of one monotonic clock. There is no randomness in here.
"""

import heapq
import itertools
import math
from collections import Counter, deque
from typing import Final, NamedTuple

_SLOTS_PER_SECOND: Final = 10
_TOGETHER: Final = 32
# The heap is compacted when its cancelled entries outnumber its live entries by more than this.
_SPARE: Final = 100


class _Plan[Key](NamedTuple):
    at: float
    number: int
    urgent: bool
    key: Key


class ProbeSchedule[Key]:
    """The time of the next probe of every target.

    Among due targets, urgent ones come first, then those that have waited longest. No target
    starves, because each ordinary probe leads to only a few urgent ones.
    """

    def __init__(self) -> None:
        self._plans: dict[Key, _Plan[Key]] = {}
        # Cancelled entries stay in the heap and are skipped when due. `plan` compacts the heap when
        # they dominate it, because a zone may be rescheduled every second for a time next week.
        self._ahead: list[_Plan[Key]] = []
        self._urgent: deque[_Plan[Key]] = deque()
        self._others: deque[_Plan[Key]] = deque()
        self._load: Counter[int] = Counter()
        self._numbers = itertools.count()

    def plan(self, key: Key, at: float, *, urgent: bool = False) -> None:
        """Schedule a target's next start, replacing any earlier entry."""
        self.forget(key)
        plan = self._plans[key] = _Plan(at, next(self._numbers), urgent, key)
        self._load[_slot(at)] += 1
        heapq.heappush(self._ahead, plan)
        if len(self._ahead) > 2 * len(self._plans) + _SPARE:
            self._ahead = [each for each in self._ahead if self._plans.get(each.key) is each]
            heapq.heapify(self._ahead)

    def forget(self, key: Key) -> None:
        """Cancel a target's next scheduled start, if it has one."""
        plan = self._plans.pop(key, None)
        if plan is not None:
            slot = _slot(plan.at)
            self._load[slot] -= 1
            if not self._load[slot]:
                del self._load[slot]

    def place(self, earliest: float, latest: float, random_sample: float) -> float:
        """Choose a start time between `earliest` and `latest`; `random_sample` is in [0, 1).

        Starts are batched into time slots, because probes that wake the process one by one take
        twice the CPU time. If all slots are full, the start goes to a random point in the emptiest.

        A window shorter than a slot means a short interval, as when a state change is being
        confirmed. Such a probe starts between the batches, so that it does not wait behind routine
        probes.
        """
        if (latest - earliest) * _SLOTS_PER_SECOND < 1:
            between = (math.ceil(earliest * _SLOTS_PER_SECOND - 0.5) + 0.5) / _SLOTS_PER_SECOND
            if between <= latest and self._load[_slot(between)] < _TOGETHER:
                return between
            return earliest + (latest - earliest) * random_sample
        first = math.ceil(earliest * _SLOTS_PER_SECOND)
        slots = range(first, max(first + 1, _slot(latest)))
        place = random_sample * len(slots)
        turn = int(place)
        loads = {slot: self._load.get(slot, 0) for slot in (*slots[turn:], *slots[:turn])}
        together = {slot: load for slot, load in loads.items() if load < _TOGETHER}
        if together:
            fullest: int = max(together, key=lambda slot: together[slot])
            return fullest / _SLOTS_PER_SECOND
        emptiest: int = min(loads, key=lambda slot: loads[slot])
        return min(latest, (emptiest + place - turn) / _SLOTS_PER_SECOND)

    def take(self, now: float) -> tuple[Key, float] | None:
        """Remove and return the next due target and the time since when it is due.

        None if no target is due.
        """
        ahead = self._ahead
        while ahead and ahead[0].at <= now:
            plan = heapq.heappop(ahead)
            (self._urgent if plan.urgent else self._others).append(plan)
        for waiting in (self._urgent, self._others):
            while waiting:
                plan = waiting.popleft()
                if self._plans.get(plan.key) is plan:
                    self.forget(plan.key)
                    return plan.key, plan.at
        return None

    def next_at(self) -> float | None:
        """Return the earliest start time that was not yet due at the last `take`, or None."""
        while self._ahead:
            plan = self._ahead[0]
            if self._plans.get(plan.key) is plan:
                return plan.at
            heapq.heappop(self._ahead)
        return None

    def waiting_seconds(self, key: Key, now: float) -> float:
        """Return how long a due target has been waiting; 0 if it is not due."""
        plan = self._plans.get(key)
        return max(0.0, now - plan.at) if plan is not None else 0.0

    def behind_seconds(self, now: float) -> float:
        """Return the longest time that any due target has been waiting."""
        heads = [waiting[0].at for waiting in (self._urgent, self._others) if waiting]
        ahead = self.next_at()
        return max(0.0, now - min([*heads, now if ahead is None else ahead]))


def _slot(at: float) -> int:
    return int(at * _SLOTS_PER_SECOND)
