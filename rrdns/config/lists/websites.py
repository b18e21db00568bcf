"""Detects names such as www.customer.test that are listed instead of the mail domain."""

from collections.abc import Callable, Iterable, Sequence

from rrdns.model.names import Name, labels, to_bare_text

_WWW = b"\x03www"


def websites(names: Iterable[Name], find: Callable[[Name], object | None]) -> list[Name]:
    """Return the www.DOMAIN names whose DOMAIN is not listed, i.e. `find(DOMAIN)` is None."""
    return [
        name
        for name in names
        if name.startswith(_WWW) and len(labels(name)) > 2 and find(name[len(_WWW) :]) is None
    ]


def about_websites(names: Sequence[Name]) -> str:
    """Return the warning for www.DOMAIN names that are listed without their DOMAIN."""
    first, domain = (to_bare_text(name) for name in (names[0], names[0][len(_WWW) :]))
    more = f" ({len(names)} such names in all)" if len(names) > 1 else ""
    return f"{first} looks like a website; its mail domain {domain} is not listed{more}"
