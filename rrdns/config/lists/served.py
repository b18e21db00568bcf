"""Decides which domains are served, from a configuration and each source's last good content.

A start, a reload and `check-config` all call `decide`, and then ask `losses.py` whether the result
may replace what was served before. A fetch and an API request take the shortcut `with_list`.

Contents are never filtered where they are kept. So a domain that one configuration cannot serve
returns with the next one that can, whatever happened in between.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace

from rrdns.config.lists.claims import Lists, fitted, followed
from rrdns.config.lists.reserved_names import reserved_by
from rrdns.model.domain_changes import rebased
from rrdns.model.domains import NO_DOMAINS, DomainMap, newer_domains
from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.model.sources import Source, SourceState


@dataclass(frozen=True, slots=True)
class Served:
    """What a server serves, and where it comes from.

    - `config.domains` is the union of `lists`. A hosted zone takes precedence over a listed domain.
    - `lists` has the domains that each source contributes, in order of precedence.
    - `zone_files` has the state of each `zone_files` pattern.
    """

    config: Config
    lists: Lists
    zone_files: Mapping[str, SourceState] = field(default_factory=dict)


def decide(files: Served, contents: Lists, before: Served | None = None) -> Served:
    """Add the API's list and the fetched lists to what a configuration's own files provide.

    `contents` has their last good content. A source that is missing there is not loaded yet.
    `before` does not affect the domains: the result only shares its memory, so that the later steps
    cost what has changed.
    """
    config, lists = files.config, dict(files.lists)
    if before is None:
        before = files
    else:
        for source in lists.keys() & before.lists.keys():
            lists[source] = rebased(
                lists[source], fitted(before.lists[source], config.profiles, ())
            )
    others = [source.name for source in config.sources.others]
    lists |= {source: usable(contents.get(source, NO_DOMAINS), config) for source in others}
    known = fitted(DomainMap.of(before.config.domains), config.profiles, ())
    config = replace(
        config,
        domains=followed(known, before.lists, lists),
        unloaded=config.unloaded.union(others).difference(contents),
    )
    return Served(config, lists, files.zone_files)


def with_list(config: Config, lists: Lists, source: str, domains: DomainMap) -> Config:
    """Return the configuration that `decide` gives once a source contributes these `domains`."""
    merged = followed(DomainMap.of(config.domains), lists, {**lists, source: domains})
    return replace(config, domains=merged, unloaded=config.unloaded - {source})


def usable(content: DomainMap, config: Config) -> DomainMap:
    """Return a list without the names of our own zones, and those whose profile does not exist."""
    return fitted(content, config.profiles, reserved_by(config.zones))


def without_profile(content: DomainMap, config: Config) -> Counter[str]:
    """Count a list's domains whose profile does not exist, by the name of that profile."""
    profiles = (*content.profiles, *newer_domains(content).values())
    if all(profile is None or profile.name in config.profiles for profile in profiles):
        return Counter()
    return Counter(each.name for each in content.values() if each.name not in config.profiles)


def needs_fetch(content: DomainMap | None, before: Config, after: Config) -> bool:
    """Return whether only a fetch can tell what a source lists under the configuration `after`.

    That is so if it has no content yet, or if a profile that its content names has just gone.
    """
    return content is None or not before.profiles.keys().isdisjoint(without_profile(content, after))


def at_risk(source: Source, before: Served, after: Config) -> Iterator[Name]:
    """Return the served domains that a new source may be taking over: no other one keeps them."""
    others = {each.digest for each in after.sources.others if each is not source}
    staying = (each.name for each in before.config.sources.others if each.digest in others)
    kept = [*(before.lists[name] for name in staying), DomainMap.of(after.domains)]
    return (name for name in before.config.domains if not any(name in each for each in kept))
