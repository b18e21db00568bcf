"""The settings of lists of domains that do not come from files.

Each kind of source has a module in `sources/`, with a subclass of `Origin`.
"""

import posixpath
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from hashlib import sha256
from typing import NamedTuple, Self

from rrdns.config import scalars, urls
from rrdns.config.document import Tree
from rrdns.config.report import Report
from rrdns.config.schema import DomainsModel
from rrdns.config.schema_reader import Model
from rrdns.features.domain_sources.model import API
from rrdns.model.sources import Source

_DIGITS = 16


class Here(NamedTuple):
    """The place of a source's keys in a configuration; relative paths are from `directory`."""

    report: Report
    path: tuple[str | int, ...]
    directory: str

    def error(self, key: str, message: str) -> None:
        """Report a wrong value of a key."""
        self.report.error(self.report.at(*self.path, key), message)

    def absolute(self, path: str | None) -> str | None:
        """Return the absolute path of a file, None if there is none."""
        return None if path is None else posixpath.join(self.directory, path)

    def warn_of_password(self, url: str, file: str) -> None:
        """Report a password in the key `url`, which belongs into a file."""
        if urls.has_password(url):
            message = (
                f"a password stands in the address: put it into a file, and name that as {file}"
            )
            self.report.warning(self.report.at(*self.path, "url"), message)


class Origin(Model, ABC):
    """The keys of one kind of source, which are its settings, too.

    Their values are in no text of it, because there may be secrets among them.
    """

    def __repr__(self) -> str:
        return f"{type(self).__name__}()"

    @property
    @abstractmethod
    def shown(self) -> str:
        """The source's name for logs, metrics and pages: it has no secret."""

    @property
    def decisive(self) -> tuple[str, ...]:
        """What decides which list it is; there may be secrets in it."""
        return (self.shown,)

    @property
    def shown_before(self) -> tuple[str, ...]:
        """The names that earlier releases gave the same source."""
        return ()

    def checked(self, here: Here) -> Self:  # noqa: ARG002
        """Report what is wrong with the keys together; return them with absolute paths."""
        return self


class ApiDomains(Origin):
    """What the API and `rrdns domain add` put there."""

    @property
    def shown(self) -> str:
        """The one name of all that was put there."""
        return API


def api_domains(value: Tree) -> ApiDomains | None:
    """Read the key `api`, which is true or false."""
    return ApiDomains() if scalars.boolean(value) else None


def read_sources(
    report: Report, entries: Sequence[DomainsModel], directory: str
) -> tuple[Source, ...]:
    """Return the sources of all items of `domains`, in their order, each with a name of its own."""
    found: dict[str, Source] = {}
    for index, entry in enumerate(entries):
        for key in entry.kinds():
            origin: Origin | None = getattr(entry, key)
            # All that the API puts there is one list, whatever number of items names it.
            if origin is None or (isinstance(origin, ApiDomains) and origin.shown in found):
                continue
            number, unique = 1, origin.shown
            while unique in found:
                number += 1
                unique = f"{origin.shown}#{number}"
            checked = origin.checked(Here(report, ("domains", index, key), directory))
            digest = sha256("\0".join(checked.decisive).encode()).hexdigest()[:_DIGITS]
            found[unique] = Source(unique, entry.profile, checked, origin.shown_before, digest)
    return tuple(found.values())


def former_lists(before: Mapping[str, str], sources: Sequence[Source]) -> dict[str, str]:
    """Return the names of the lists that sources had before; a new one has none.

    `before` has the digests of these lists by name. A source has the list of its digest, or else
    the one of its name, if that is no other's: its query may have been corrected.
    """
    names = {digest: name for name, digest in reversed([*before.items()]) if digest}
    found = {source.name: names[source.digest] for source in sources if source.digest in names}
    free = before.keys() - found.values()
    return {source.name: source.name for source in sources if source.name in free} | found
