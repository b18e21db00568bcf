"""The settings of domain lists that do not come from files.

Each kind of source has a module in this package, with a subclass of `Origin`.
"""

import posixpath
from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import NamedTuple, Self

from rrdns.config import scalars, urls
from rrdns.config.document import Tree
from rrdns.config.lists.former_lists import source_digest
from rrdns.config.report import Report
from rrdns.config.schema import DomainsModel
from rrdns.config.schema_reader import Model
from rrdns.model.sources import API, Source


class SourceLocation(NamedTuple):
    """Where a source is defined in the configuration, for error messages and relative paths."""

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
        """Warn if `url` contains a password, and suggest the configuration key `file` instead."""
        if urls.has_password(url):
            message = f"the URL contains a password: move it to a file, and give its path as {file}"
            self.report.warning(self.report.at(*self.path, "url"), message)


class Origin(Model, ABC):
    """Base class for the keys of one kind of source; an instance also serves as its settings.

    Its repr omits the values, because they may contain secrets.
    """

    def __repr__(self) -> str:
        return f"{type(self).__name__}()"

    @property
    @abstractmethod
    def shown(self) -> str:
        """The source's name for logs, metrics and pages: it has no secret."""

    @property
    def identity(self) -> tuple[str, ...]:
        """The values that identify the list, such as URL and query; they may contain secrets."""
        return (self.shown,)

    @property
    def account(self) -> tuple[str, ...]:
        """The credentials, the most lasting first; each account may get a different list."""
        return ()

    @property
    def shown_before(self) -> tuple[str, ...]:
        """The names that earlier releases gave the same source."""
        return ()

    def checked(self, here: SourceLocation) -> Self:  # noqa: ARG002
        """Report inconsistent keys, and return the settings with absolute paths."""
        return self


class ApiDomains(Origin):
    """The source for domains that are added through the API or `rrdns domain add`."""

    @property
    def shown(self) -> str:
        """The fixed name of this source."""
        return API


def api_domains(value: Tree) -> ApiDomains | None:
    """Read the key `api`, which is true or false."""
    return ApiDomains() if scalars.boolean(value) else None


def read_sources(
    report: Report, entries: Sequence[DomainsModel], directory: str
) -> tuple[Source, ...]:
    """Return the sources of all items of `domains` in order, each with a unique name."""
    sources: dict[str, Source] = {}
    for index, entry in enumerate(entries):
        for key in entry.kinds():
            origin: Origin | None = getattr(entry, key)
            # The API has a single list, however many items enable it.
            if origin is None or (isinstance(origin, ApiDomains) and origin.shown in sources):
                continue
            number, unique = 1, origin.shown
            while unique in sources:
                number += 1
                unique = f"{origin.shown}#{number}"
            checked = origin.checked(SourceLocation(report, ("domains", index, key), directory))
            digest = source_digest(checked.identity, origin.account)
            sources[unique] = Source(unique, entry.profile, checked, origin.shown_before, digest)
    return tuple(sources.values())
