"""Which names the zones of files may have, and which of two files for one zone counts."""

from collections.abc import Collection, Mapping

from rrdns.config.lists.reserved_names import MAX_DOMAIN_OCTETS, refused_names
from rrdns.features.whole_zones.file_names import date_in, is_aside, is_copy, named_after
from rrdns.model.names import Name, to_text


def why_not(apex: Name | None, taken: Mapping[Name, str], domains: Collection[Name]) -> str | None:
    """Return why a file's zone cannot be served, None if it can.

    `taken` has names that cannot be filtered domains, `domains` those that the configuration itself
    names without a zone. Lists may have all customers.
    """
    if apex is None:
        return "the zone has no name: give the file an SOA, or call it NAME.zone"
    if len(apex) < apex[0] + 3:
        return f"{to_text(apex)} is no domain of a customer: it needs two labels"
    if apex in taken or len(apex) > MAX_DOMAIN_OCTETS:
        return refused_names([apex], taken)[apex]
    if apex in domains:
        shown = to_text(apex).removesuffix(".")
        return f"{shown} is also listed as a domain without a zone: remove it there"
    return None


def comes_before(file: str, other: str, apex: Name) -> bool:
    """Return whether a file counts, and not another one that was read before it.

    An old version of a file comes last, the newest of them first, and one that is called after the
    zone comes before others. So does the zone that a server has for everybody.
    """
    return _rank(file, apex) > _rank(other, apex)


def _rank(file: str, apex: Name) -> tuple[bool, bool, bool, str]:
    return not is_copy(file), not is_aside(file), named_after(file) == apex, date_in(file)
