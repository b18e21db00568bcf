"""Proxies, URL encoding and TLS settings of outgoing HTTP requests."""

import asyncio
import os
import ssl

import pytest
from support.wire.accepting import accepting
from support.wire.proxy import HOST, PROXY_LOGIN, behind_proxy

from rrdns.features.domain_sources.fetcher import FetchError
from rrdns.features.domain_sources.http_client import as_written, proxy_for, tls_context
from rrdns.features.domain_sources.url import WebFetcher, WebPage


@pytest.fixture(autouse=True)
def _no_proxy_variables(monkeypatch):
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)


@pytest.mark.parametrize(
    ("written", "sent"),
    [
        (
            "https://a.test/a%2Fb%3a?sig=%2F%40%7E&x=a+b",
            "https://a.test/a%2Fb%3a?sig=%2F%40%7E&x=a+b",
        ),
        ("https://Bücher.test/ü b?c=5%#top", "https://xn--bcher-kva.test/%C3%BC%20b?c=5%25"),
        ("http://u:p%40@[::1]:81?a[b]=c", "http://u:p%40@[::1]:81/?a[b]=c"),
    ],
)
def test_only_impossible_characters_are_escaped(written, sent):
    assert str(as_written(written)) == sent


@pytest.mark.parametrize(
    ("url", "no_proxy", "is_direct"),
    [
        ("https://panel.test/", "", False),
        ("http://panel.test/", "", True),
        ("https://localhost/", "", True),
        ("https://[::1]/", "", True),
        ("https://panel.test/", "*", True),
        ("https://a.panel.test/", "other.test, .Panel.test", True),
        ("https://mypanel.test/", "panel.test", False),
        ("https://panel.test/", "panel.test:443", True),
        ("https://panel.test:8443/", "panel.test:443", False),
        ("https://192.0.2.9/", "panel.test,192.0.2.0/24", True),
        ("https://198.51.100.9/", "192.0.2.0/24", False),
    ],
)
def test_the_environment_selects_the_proxy(monkeypatch, url, no_proxy, is_direct):
    monkeypatch.setenv("HTTPS_PROXY", "proxy.test:3128")
    monkeypatch.setenv("no_proxy", no_proxy)
    assert proxy_for(url) == (None if is_direct else "http://proxy.test:3128")


def test_a_socks_proxy_is_ignored(monkeypatch):
    monkeypatch.setenv("all_proxy", "socks5://proxy.test")
    assert proxy_for("https://panel.test/") is None


def test_certificate_checks_do_not_depend_on_the_python_version():
    context = tls_context()
    assert context.verify_flags == ssl.VERIFY_X509_TRUSTED_FIRST | ssl.VERIFY_X509_PARTIAL_CHAIN
    assert context.check_hostname


def fetch_through_proxy(monkeypatch, url, response):
    """Fetch a list through a proxy that sends `response`; return the result and the request."""
    requests = []

    async def answer(reader, writer):
        requests.append((await reader.readuntil(b"\r\n\r\n")).decode())
        writer.write(response)
        writer.close()

    async def fetch():
        async with await asyncio.start_server(accepting(answer), "127.0.0.1", 0) as proxy:
            port = proxy.sockets[0].getsockname()[1]
            monkeypatch.setenv("all_proxy", f"http://user:secret@127.0.0.1:{port}")
            return await WebFetcher(WebPage(url=url)).fetch()

    return asyncio.run(fetch()), requests[0]


def test_a_list_is_fetched_through_the_proxy_without_netrc(monkeypatch, tmp_path):
    (tmp_path / "netrc").write_text("machine panel.test login a password b\n")
    monkeypatch.setenv("NETRC", str(tmp_path / "netrc"))
    url, response = "http://panel.test/a%2Fb?sig=%3A", b"HTTP/1.0 200 OK\r\n\r\nshop.test\n"
    texts, request = fetch_through_proxy(monkeypatch, url, response)
    assert texts == {None: b"shop.test\n"}
    assert request.startswith(f"GET {url} HTTP/1.1")
    assert "\nProxy-Authorization: Basic dXNlcjpzZWNyZXQ=" in request
    assert "\nAuthorization" not in request


def test_an_error_names_the_proxy_without_its_password(monkeypatch):
    with pytest.raises(FetchError, match=r"proxy answered 403 \(via the proxy 127.0.0.1:\d+\)$"):
        fetch_through_proxy(monkeypatch, "https://panel.test/", b"HTTP/1.0 403 No\r\n\r\n")


async def test_a_proxy_sees_none_of_a_lists_secrets(monkeypatch, tmp_path) -> None:
    (headers := tmp_path / "headers").write_text("X-Token: in-a-header\n")
    url = f"https://me:secret@{HOST}/?token=in-the-query"
    async with behind_proxy(monkeypatch, tmp_path) as requests:
        fetcher = WebFetcher(WebPage(url=url, headers_file=str(headers)))
        assert await fetcher.fetch() == {None: b"one.test"}
    [connect], [request] = requests
    assert PROXY_LOGIN in connect
    assert PROXY_LOGIN not in request
    for secret in b"in-a-header", b"in-the-query", b"Authorization: Basic bWU6c2VjcmV0":
        assert secret not in connect
        assert secret in request
