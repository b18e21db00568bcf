"""Checks names of domains from other systems, and reports the invalid ones."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from rrdns.config.lists.claims import Lists, claim, contested
from rrdns.config.lists.domains import MAX_TOLD, count_lines, parse_domain_file, parse_texts
from rrdns.config.lists.reserved_names import refused_names
from rrdns.config.lists.websites import about_websites, websites
from rrdns.model.domain_revision import FarError, Revision
from rrdns.model.domains import NO_DOMAINS, DomainMap, DomainMapBuilder
from rrdns.model.names import Name, to_text
from rrdns.model.texts import printable
from rrdns.model.zones import Profile


@dataclass(slots=True)
class Odd:
    """Names that are left out: their number, and messages for the first ones."""

    count: int = 0
    first: list[str] = field(default_factory=list)

    def note(self, said: Sequence[str], count: int | None = None) -> None:
        """Add what is said of some names, each with its own words unless there is a `count`."""
        self.count += len(said) if count is None else count
        self.first += said[: MAX_TOLD - len(self.first)]


def read_texts(
    texts: Mapping[str | None, bytes],
    profiles: Mapping[str, Profile],
    default: str,
    taken: Mapping[Name, str],
    known: DomainMap = NO_DOMAINS,
) -> tuple[DomainMap, Odd]:
    """Return the domains of texts with one domain on each line, by the name of their profile.

    None stands for the profile `default`. Names that are no domains, that `taken` has, or whose
    profile is not there are left out. Where little differs from the `known` list, the new one
    shares its memory.
    """
    try:
        revision = Revision(known)
        odd = _read_into(revision, texts, profiles, default, taken)
        return revision.build(), odd
    except FarError:
        builder = DomainMapBuilder(sum(count_lines(text) for text in texts.values()))
        odd = _read_into(builder, texts, profiles, default, taken)
        return builder.build(), odd


def _read_into(
    builder: DomainMapBuilder | Revision,
    texts: Mapping[str | None, bytes],
    profiles: Mapping[str, Profile],
    default: str,
    taken: Mapping[Name, str],
) -> Odd:
    odd = Odd()
    for name, text in texts.items():
        profile = profiles.get(default if name is None else name)
        if profile is None:
            pieces = parse_domain_file(text)
            count = sum(len(piece.names) + len(piece.errors) for piece in pieces)
            shown = printable(name or default)
            said = f"there is no profile {shown}: the second column has it for {count} names"
            if parse_texts([shown]).names:
                said = f"{shown} stands in the second column: have the domains in the first one"
            odd.note([said], count)
            continue
        for piece in parse_domain_file(text):
            names = piece.names
            odd.note([f"line {line}: {message}" for line, message in piece.errors])
            if refused := refused_names(names, taken):
                odd.note(list(refused.values()))
                names = [each for each in names if each not in refused]
            known = builder.add(names, profile)
            if len(texts) > 1:
                others = ((names[index], builder.get(names[index])) for index in known)
                odd.note(
                    [
                        f"{_shown(each)} has the profile {other.name}, too, which comes first"
                        for each, other in others
                        if other is not None and other.name != profile.name
                    ]
                )
    return odd


def note_contested(odd: Odd, lists: Lists, source: str, domains: DomainMap) -> None:
    """Note the domains of a source's list that another one before it has with another profile."""
    for name, other in contested(lists, source, domains):
        odd.note([f"{_shown(name)} has the profile {other.profile.name}, by {other.source}"])


def _shown(name: Name) -> str:
    return to_text(name).removesuffix(".")


@dataclass(frozen=True, slots=True)
class ListChange:
    """The result of a change of some domains.

    `changed` has the profile of each domain that is new, None for one that goes. `same` counts
    those that are so already, `refused` has the others as they were written, with the reason.
    `warnings` are what an operator may not expect of the change.
    """

    changed: Mapping[Name, Profile | None]
    same: int
    refused: Sequence[tuple[str, str]]
    warnings: Sequence[str] = ()


def read_change(
    written: Sequence[str],
    profile: Profile | None,
    source: str,
    lists: Lists,
    taken: Mapping[Name, str],
    ahead: Mapping[Name, Profile | None],
) -> ListChange:
    """Return what adding names to the list of `source` comes to; without a profile, removing them.

    `ahead` has the changes of the list that come before this one: None for a domain that goes.
    """
    found = parse_texts(written)
    refused = [(written[index], message) for index, message in found.errors]
    unfit = {} if profile is None else refused_names(found.names, taken)
    changed: dict[Name, Profile | None] = {}
    others = {other: domains for other, domains in lists.items() if other != source}
    same, warnings = 0, list[str]()
    for index, name in zip(found.lines, found.names, strict=True):
        before = changed.get(name, ahead.get(name, lists[source].get(name)))
        other = claim(others, name)
        why = unfit.get(name)
        if other is not None and profile is None:
            if before is None:
                why = f"it comes from {other.source}: remove it there"
            else:
                warnings.append(f"{written[index]} stays: it comes from {other.source}, too")
        elif other is not None and other.profile.name != _name_of(profile):
            why = f"it has the profile {other.profile.name} already, by {other.source}"
        if why is not None:
            refused.append((written[index], why))
        elif _name_of(before) == _name_of(profile):
            same += 1
        else:
            changed[name] = profile
    new = [name for name, each in changed.items() if each is not None]
    if alone := websites(new, lambda name: changed.get(name) or claim(lists, name)):
        warnings.append(about_websites(alone))
    return ListChange(changed, same, refused, warnings)


def _name_of(profile: Profile | None) -> str | None:
    return None if profile is None else profile.name
