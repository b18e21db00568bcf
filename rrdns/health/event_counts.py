"""Groups equal log events, because thousands of targets may have the same error at once."""

from collections.abc import Iterator


class Tally:
    """Counts events by a common key, and keeps the first of each as an example."""

    def __init__(self) -> None:
        self._counts: dict[str, int] = {}
        self._examples: dict[str, str] = {}

    def add(self, event: str, example: str) -> None:
        """Count one more event."""
        self._counts[event] = self._counts.get(event, 0) + 1
        self._examples.setdefault(event, example)

    def take(self) -> Iterator[tuple[str, int, str]]:
        """Yield each kind of event with its count and its first example; then reset the counts."""
        counts, examples = self._counts, self._examples
        self._counts, self._examples = {}, {}
        for event, count in counts.items():
            yield event, count, examples[event]
