"""Finds the saved list of each source, although a change of the configuration renames sources."""

from collections.abc import Mapping, Sequence

from rrdns.model.sources import Source


def former_lists(before: Mapping[str, str], sources: Sequence[Source]) -> dict[str, str]:
    """Map the name of each source to the name under which its list was saved, if any.

    `before` maps the names of saved lists to their digests. A source gets the saved list that has
    the same digest. If there is none, it gets the unclaimed list of the same name, because the
    operator may only have corrected the query.
    """
    names = {digest: name for name, digest in reversed([*before.items()]) if digest}
    former = {source.name: names[source.digest] for source in sources if source.digest in names}
    free = before.keys() - former.values()
    return {source.name: source.name for source in sources if source.name in free} | former
