"""Tests that the error for a YAML syntax mistake says how to fix it."""

import pytest

from rrdns.config.validation import check

GOOD = """\
server:
  listen: "127.0.0.1:53"
  http: null
nodes:
  server1: {primary: 192.0.2.11, secondary: 192.0.2.12}
  server2: {primary: 192.0.2.21}
profiles:
  default:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: ["10 mx1.example.com", "20 mx2.example.com"]
domains:
  - {profile: default, names: [customer.test]}
  - {profile: default, file: domains.txt}
"""


def test_without_a_slip_there_is_nothing_to_say() -> None:
    assert check("rrdns.yaml", GOOD).problems == []


@pytest.mark.parametrize(
    ("written", "typo", "advice"),
    [
        ("server1: {", "server1:{", "put a space after the colon of each key"),
        ("listen: ", "listen:", "put a space after the colon of each key"),
        ("http: ", "http:", "put a space after the colon of each key"),
        ("profile: d", "profile:d", "put a space after the colon, as in `profile: default`"),
        ('127.0.0.1:53"', "127.0.0.1:53", "close the quote that begins on line 2"),
        ('mx1.example.com"', "mx1.example.com", "close the quote"),
        ('mx2.example.com"', "mx2.example.com", "close the quote"),
        ('", "', '" "', "close the bracket, or put a comma between its items"),
        ("192.0.2.12}", "192.0.2.12", "close the bracket, or put a comma between its items"),
        ("192.0.2.21}", "192.0.2.21}}", "remove this }, or add its opening bracket"),
        ("server:", "```yaml\nserver:", "remove this line"),
        ("  server2", "server2", "did you mean server?"),
        ("  server2", "   server2", "indent it like the lines around it"),
        ("  server2", "\tserver2", "indent with spaces, not with tabs"),
        ("  - {profile: default, file", "  -{profile: default, file", "begin each item"),
        ("nodes:", "nodes", "write `KEY: VALUE`, with a colon and a space"),
        ("null", "a: b", "quote the whole value"),
        ("null", "@home", "if the value starts with @, quote it"),
        ("customer.test", "*.customer.test", "if the value starts with *, quote it"),
        ('"127.0.0.1:53"', "[::]:53", "write addresses with colons in quotes"),
        ('"127.0.0.1:53"', "“127.0.0.1:53”", "these are typographic quotes: write straight ones"),
        ("server:\n", "server:\xa0\n", "there is a no-break space here"),
        ("  http", "\xa0 http", "a key has a no-break space"),
        ("http", "http\u200b", "unknown key: it contains the invisible character U+200B"),
        ("  http", "  “http”", "these are typographic quotes"),
        ("[customer.test]", "\n    • customer.test\n    • b.test", "with '- ', a plain dash"),
        ("[customer.test]", "[customer.test,, b.test]", "there is an extra comma"),
        (
            "server:\n",
            "$ cat rrdns.yaml\nserver:\n",
            "line 1 is not of the form `KEY: VALUE`; remove it",
        ),
        ("server:", "> server:", "remove the symbol before this text"),
        ("server:", "  server:", "indent it like the first line of the file"),
        ('"127.0.0.1:53"', '"C:\\lists"', "use single quotes for text that contains a backslash"),
        ("null", "&quot;x&quot;", "if the value starts with & or *, quote it"),
        ("nodes:\n", "=======\nnodes:\n", "line 4 is a merge conflict marker"),
    ],
)
def test_the_advice_fits_the_typo(written: str, typo: str, advice: str) -> None:
    assert written in GOOD
    first, *_ = check("rrdns.yaml", GOOD.replace(written, typo, 1)).problems
    assert advice in first.message


@pytest.mark.parametrize("dash", ["-", "\u2013 ", "\u2022 "])
def test_an_item_needs_a_plain_dash_and_a_blank(dash):
    text = f"{GOOD[: GOOD.index('  - ')]}  {dash}names: [customer.test]\n"
    (problem,) = check("rrdns.yaml", text).problems
    assert problem.message.endswith("begin each item of a list with '- ', a plain dash and a space")


@pytest.mark.parametrize(
    ("written", "address"),
    [
        ("192.0.2.11:25", "192.0.2.11"),
        ("192.0.2.11/24", "192.0.2.11"),
        ("192.000.002.011", "192.0.2.11"),
        ("192.0.2.11.", "192.0.2.11"),
        ('"[2001:DB8::11]:25"', "2001:db8::11"),
        ("2001:db8::11/64", "2001:db8::11"),
    ],
)
def test_stray_characters_around_an_address_are_reported(written, address):
    (problem,) = check("rrdns.yaml", GOOD.replace("192.0.2.21", written)).problems
    assert problem.message.partition(";")[0].endswith(f" is not an IP address: write {address}")
