"""Tests the messages for lines of a domain list that are not valid domains."""

import pytest

from rrdns.config.lists.domains import parse_domain_file


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("https://a.test/", "is a URL"),
        ("joe@a.test", "is a mail address"),
        (".a.test", "is a wildcard for subdomains"),
        ("*.a.test", "is a wildcard for subdomains"),
        ("a.test;", "contains more than a domain name"),
        ("caf\ufffd.test", "is not UTF-8 text"),
        ("a.test:25", "contains more than a domain name"),
        ("2001:db8::1", "is an IP address"),
        ("192.0.2.0/24", "is an IP address"),
        ("b" * 900, "b... has a label longer"),
        (f"{'b ' * 400}b", " is not a domain name"),
    ],
)
def test_messages_for_text_that_is_not_a_domain(line: str, said: str) -> None:
    ((_, message),) = next(parse_domain_file(line.encode())).errors
    assert said in message.replace("'", "")
    assert len(message) < 200


def test_a_file_of_dos_and_a_column_that_is_filled_up() -> None:
    found = [*parse_domain_file(b"a.test\r\nb.test\0\0\r\n\x1a")]
    assert sum(len(piece.names) for piece in found) == 2
    assert not any(piece.errors for piece in found)


@pytest.mark.parametrize("form", ["{}", "Warning: fopen({}): failed", "'{}'"])
def test_a_bad_line_is_quoted_without_the_secrets_of_a_url(form: str) -> None:
    line = form.format("https://me:secret@a.test/?secret")
    [(_, message)] = next(parse_domain_file(line.encode())).errors
    assert "https://...@a.test/?..." in message
    assert "secret" not in message
