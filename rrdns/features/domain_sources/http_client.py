"""The rules of all outgoing HTTP requests: proxies, URL encoding and trusted certificates.

aiohttp's `trust_env` is not used, because it also sends the passwords of ~/.netrc.
"""

import ipaddress
import re
import ssl
from contextlib import suppress
from typing import Any
from urllib.parse import quote, urlsplit
from urllib.request import getproxies_environment

from yarl import URL

_PORTS = {"http": 80, "https": 443}
_RESERVED = "!$%&'()*+,/:;=?@[]"
_STRAY_PERCENT = re.compile(r"%(?![0-9A-Fa-f]{2})")


def request_options(url: str, context: ssl.SSLContext | bool) -> dict[str, Any]:
    """Return the keyword arguments for aiohttp's `get` or `post`, including `url`.

    Redirects are not followed: headers may hold secrets meant only for the configured server.
    """
    options: dict[str, Any] = {"url": url, "ssl": context, "allow_redirects": False}
    # Pass a malformed URL on unchanged, because aiohttp reports it.
    with suppress(ValueError):
        options |= {"url": as_written(url), "proxy": proxy_for(url)}
    return options


def tls_context() -> ssl.SSLContext:
    """Return Python's default context, but without its strict checks; reads files."""
    context = ssl.create_default_context()
    # X509_STRICT would reject a CA certificate made with a plain `openssl req`.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


def as_written(url: str) -> URL:
    """Return the URL with its escapes unchanged, since a signature may cover them.

    Only characters that a URL cannot contain are escaped. Raises ValueError.
    """
    parts = urlsplit(url)
    server = str(URL(f"{parts.scheme}://{parts.netloc}")).removesuffix("/")
    target = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
    return URL(server + quote(_STRAY_PERCENT.sub("%25", target), _RESERVED), encoded=True)


def proxy_for(url: str) -> str | None:
    """Return the HTTP proxy that the environment names for the URL, or None to connect directly."""
    parts, proxies = urlsplit(url), getproxies_environment()
    proxy: str | None = proxies.get(parts.scheme) or proxies.get("all")
    host = (parts.hostname or "").removesuffix(".")
    if not proxy or _is_exempt(host, parts.port or _PORTS.get(parts.scheme), proxies.get("no", "")):
        return None
    if "://" not in proxy:
        return f"http://{proxy}"
    # Ignore SOCKS proxies, which aiohttp does not support.
    return proxy if proxy.lower().startswith(("http://", "https://")) else None


def via_proxy(url: str) -> str:
    """Return " (via the proxy HOST:PORT)" for an error message, or "" if no proxy is used."""
    with suppress(ValueError):
        if proxy := proxy_for(url):
            return f" (via the proxy {proxy.partition('://')[2].rpartition('@')[2].rstrip('/')})"
    return ""


def _is_exempt(host: str, port: int | None, no_proxy: str) -> bool:
    """Return whether the host is this machine or matches `no_proxy` by name or by network."""
    entries = no_proxy.replace(",", " ").split()
    if "*" in entries:
        return True
    with suppress(ValueError):
        address = ipaddress.ip_address(host)
        if address.is_loopback:
            return True
        for entry in entries:
            with suppress(ValueError):
                if address in ipaddress.ip_network(entry.strip("[]"), strict=False):
                    return True
    names = {entry.lower().lstrip("*").strip(".") for entry in entries} | {"localhost"}
    return any(
        f".{each}".endswith(f".{name}") for name in names for each in (host, f"{host}:{port}")
    )
