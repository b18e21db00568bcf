"""Files that are not quite YAML: the error says what to do."""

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
        ("server1: {", "server1:{", "put a blank after the colon of each key"),
        ("listen: ", "listen:", "put a blank after the colon of each key"),
        ("http: ", "http:", "put a blank after the colon of each key"),
        ("profile: d", "profile:d", "put a blank after the colon: profile: default"),
        ('127.0.0.1:53"', "127.0.0.1:53", "close the quote that begins on line 2"),
        ('mx1.example.com"', "mx1.example.com", "close the quote"),
        ('mx2.example.com"', "mx2.example.com", "close the quote"),
        ('", "', '" "', "close it, or put a comma between its items"),
        ("192.0.2.12}", "192.0.2.12", "close it, or put a comma between its items"),
        ("192.0.2.21}", "192.0.2.21}}", "remove this }, or open it before"),
        ("server:", "```yaml\nserver:", "remove this line"),
        ("  server2", "server2", "did you mean server?"),
        ("  server2", "   server2", "indent it like the lines around it"),
        ("  server2", "\tserver2", "indent with spaces, not with tabs"),
        ("  - {profile: default, file", "  -{profile: default, file", "begin each item"),
        ("nodes:", "nodes", "write KEY: VALUE, with a colon and a blank"),
        ("null", "a: b", "put a value that contains ': ' in quotes"),
        ("null", "@home", "put a value that starts with @ in quotes"),
        ("customer.test", "*.customer.test", "put a value that starts with * in quotes"),
        ('"127.0.0.1:53"', "[::]:53", "write addresses with colons in quotes"),
        ('"127.0.0.1:53"', "“127.0.0.1:53”", "these are typographic quotes: write straight ones"),
        ("server:\n", "server:\xa0\n", "a no-break space is here"),
        ("  http", "\xa0 http", "a key has a no-break space"),
        ("http", "http\u200b", "unknown key: it has the character U+200B"),
        ("  http", "  “http”", "these are typographic quotes"),
        ("[customer.test]", "\n    • customer.test\n    • b.test", "with '- ', a plain dash"),
        ("[customer.test]", "[customer.test,, b.test]", "there is a comma too many"),
        ("server:\n", "$ cat rrdns.yaml\nserver:\n", "line 1 is no KEY: VALUE, so remove it"),
        ("server:", "> server:", "remove the sign before this text"),
        ("server:", "  server:", "indent it like the first line of the file"),
        ('"127.0.0.1:53"', '"C:\\lists"', "take single quotes for a text with a backslash"),
        ("null", "&quot;x&quot;", "put a value that starts with & or * in quotes"),
        ("nodes:\n", "=======\nnodes:\n", "and line 4 marks where they differ"),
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
    assert problem.message.endswith("begin each item of a list with '- ', a plain dash and a blank")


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
def test_what_stands_around_an_address_is_told(written, address):
    (problem,) = check("rrdns.yaml", GOOD.replace("192.0.2.21", written)).problems
    assert problem.message.endswith(f" is not an IP address: write {address}")
