"""Which names a hosted zone may have, and which file wins if two define the same zone."""

from collections.abc import Collection, Mapping

from rrdns.config.lists.reserved_names import MAX_DOMAIN_BYTES, refused_names
from rrdns.features.hosted_zones.file_names import (
    date_in,
    is_copy,
    is_in_backup_or_internal_directory,
    named_after,
)
from rrdns.model.names import Name, to_bare_text, to_text


def why_not(apex: Name | None, taken: Mapping[Name, str], domains: Collection[Name]) -> str | None:
    """Return why a file's zone cannot be served, or None if it can.

    `taken` has the names that cannot be customer domains. `domains` are those written in the
    configuration itself; domain lists do not conflict, since they may include every customer.
    """
    if apex is None:
        return "the zone has no name: give the file an SOA, or call it NAME.zone"
    if len(apex) < apex[0] + 3:
        return f"{to_text(apex)} is not a valid customer domain: it needs two labels"
    if apex in taken or len(apex) > MAX_DOMAIN_BYTES:
        return refused_names([apex], taken)[apex]
    if apex in domains:
        shown = to_bare_text(apex)
        return f"{shown} is also listed as a domain without a zone: remove it there"
    return None


def comes_before(file: str, other: str, apex: Name) -> bool:
    """Return whether `file` takes precedence over `other`, an earlier file for the same zone.

    The criteria are, in order:

    - The file is not a backup copy.
    - It is not in a backup or internal directory.
    - It is named after the zone.
    - Its path has the later date.
    """
    return _rank(file, apex) > _rank(other, apex)


def _rank(file: str, apex: Name) -> tuple[bool, bool, bool, str]:
    is_public = not is_in_backup_or_internal_directory(file)
    return not is_copy(file), is_public, named_after(file) == apex, date_in(file)
