"""The earlier configuration with which `check-config` compares, and the preview of a reload."""

import os
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from rrdns.cli.record_changes import Detail, details
from rrdns.config.changes import changes
from rrdns.config.files.loader import LoadResult, load
from rrdns.config.files.reading import Reader, Stamp
from rrdns.config.lists.claims import Lists, merged
from rrdns.config.lists.former_lists import former_lists
from rrdns.config.sources import SourceFile
from rrdns.model.abridged import abridged
from rrdns.model.domains import NO_DOMAINS, DomainMap
from rrdns.model.errors import RrdnsError, UnreadableError
from rrdns.model.settings import Config
from rrdns.service.accepted_zones import SavedFileReader
from rrdns.service.cold_start import served_by_both, with_saved_zones
from rrdns.service.lists.saved_lists import saved_contents
from rrdns.store.accepted import AcceptedFile
from rrdns.store.lists import kept_list


class Baseline(NamedTuple):
    """An earlier configuration; `state` is the directory with its saved lists, if there is one."""

    name: str
    loaded: LoadResult
    state: str | None = None

    def contents(self, config: Config, fetched: Lists) -> Sequence[Lists]:
        """Return the API's and the fetched lists, as the baseline and as `config` would have them.

        A source that both have gets the same content in both, so that it causes no difference.
        """
        old = self.loaded.config
        had, has = saved_contents(self.state, old, config) if self.state else ({}, {})
        for name, former in self._former_names(config).items():
            has.setdefault(name, fetched.get(name, NO_DOMAINS))
            had.setdefault(former, has[name])
        return had, has

    def dropped_sources(self, config: Config) -> list[str]:
        """Return the removed sources whose domains are in no file, unless one is added too."""
        old, former = self.loaded.config, self._former_names(config)
        had = {source.name for source in old.sources.others}.difference(former.values())
        has = {source.name for source in config.sources.others}.difference(former)
        had |= {feed.name for feed in old.intake.feeds if feed.catalog}
        has |= {feed.name for feed in config.intake.feeds if feed.catalog}
        return [] if has - had else sorted(had - has)

    def _former_names(self, config: Config) -> dict[str, str]:
        digests = {source.name: source.digest for source in self.loaded.config.sources.others}
        return former_lists(digests, config.sources.others)


class Preview(NamedTuple):
    """What a reload would change; `changes` are the lines that `rrdns reload` prints."""

    baseline: str
    changes: list[str]
    details: list[Detail]

    def document(self) -> dict[str, object]:
        """Return the preview for `--json`."""
        found = [each._asdict() for each in self.details]
        return {**self._asdict(), "details": found, "changed": bool(self.changes or found)}

    def lines(self) -> Iterator[str]:
        """Yield the preview as text."""
        if not (self.changes or self.details):
            yield f"no changes from {self.baseline}"
            return
        yield f"changes from {self.baseline}:"
        yield from (f"  {line}" for line in self.changes)
        for each in self.details:
            yield from ("", each.subject)
            for mark, lines in (("-", each.removed), ("+", each.added), ("~", each.changed)):
                yield from (f"{mark} {line}" for line in lines)


class _OlderReader(Reader):
    """Gives the configuration `file` the name `path`, from which its settings take their paths.

    The files that it names are still read from its own directory.
    """

    def __init__(self, file: str, path: str) -> None:
        super().__init__()
        self._file, self._path = file, path

    def read(self, path: str) -> tuple[Stamp | None, SourceFile]:
        stamp, source = super().read(path)
        return stamp, source._replace(shown=self._path) if path == self._file else source


class _WithoutZones(SavedFileReader):
    def find(self, pattern: str) -> list[str]:  # noqa: ARG002
        return []


def from_file(file: str, new: LoadResult) -> Baseline:
    """Load an older version of `new`. Raises UnreadableError if it is unreadable or invalid."""
    absolute = str(Path(file).absolute())
    try:
        loaded = load(absolute, tolerant=True, reader=_OlderReader(absolute, new.config.path))
    except RrdnsError as error:
        raise _unusable(file, str(error)) from error
    # With --installed-as, the same path can stand for another file, which has another stamp.
    had, has = ({os.path.realpath(p): s for p, s in each.files.items()} for each in (loaded, new))
    if shared := sorted(path for path in had.keys() & has.keys() if had[path] == has[path]):
        file += f" (edits of these shared files do not show: {abridged(shared, 4)})"
    # `losses` matches the files of hosted zones against patterns that are relative to this path.
    return Baseline(file, replace(loaded, config=replace(loaded.config, path=absolute)))


def from_state(config: Config, *, is_whole: bool = True) -> Baseline:
    """Load the last accepted configuration. Raises UnreadableError if there is no usable one.

    Without `is_whole`, the hosted zones are left out, which are slow to load.
    """
    name, state = "the last accepted configuration", config.server.state_directory
    file = None if state is None else AcceptedFile(Path(state))
    # Test first, because `load` logs an error for a user who may not read the file.
    archive = file.load(config.path) if file and os.access(file.path, os.R_OK) else None
    if archive is None:
        why = "there is no state directory"
        if state is not None:
            why = f"{state} has no copy of {config.path} that this user can read"
        raise _unusable(name, f"{why}; name an older file with --from")
    reader = SavedFileReader(archive) if is_whole else _WithoutZones(archive)
    try:
        loaded = load(config.path, tolerant=True, recall=kept_list, reader=reader)
    except RrdnsError as error:
        raise _unusable(name, str(error)) from error
    return Baseline(name, loaded, state)


def _unusable(name: str, errors: str) -> UnreadableError:
    return UnreadableError(f"cannot compare with {name}: {errors.splitlines()[0]}")


def preview(baseline: Baseline, loaded: LoadResult, fetched: Lists) -> Preview:
    """Return what `reload --accept` would change, coming from the baseline."""
    had, has = baseline.contents(loaded.config, fetched)
    contents = had, {**has, **fetched}
    before, after, unfetched = served_by_both(baseline.loaded, loaded, contents, fetched)
    old, new = with_saved_zones(before).config, with_saved_zones(after).config
    unknown = {name for name, domains in contents[1].items() if domains is NO_DOMAINS}
    new = replace(new, unloaded=new.unloaded | unknown)
    found = details(old, new)
    if not unfetched:
        return Preview(baseline.name, changes(old, new), found)
    # A list that was not fetched may have any of the missing domains, so none counts as removed.
    both = merged({"new": DomainMap.of(new.domains), "old": DomainMap.of(old.domains)})
    note = f"domains: removals are unknown until --fetch reads {', '.join(sorted(unfetched))}"
    return Preview(baseline.name, [*changes(old, replace(new, domains=both)), note], found)
