"""Shortens long lists of names for messages: "a, b and 7 more"."""

from collections.abc import Sequence


def abridged(names: Sequence[str], limit: int, total: int | None = None) -> str:
    """Join the first `limit` names with commas, and append the count of the rest.

    Pass `total`, the length of the full list, if `names` is already truncated.
    """
    more = (len(names) if total is None else total) - limit
    return ", ".join(names[:limit]) + (f" and {more} more" if more > 0 else "")
