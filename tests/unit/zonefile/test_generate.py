"""Tests expanding BIND's $GENERATE directive."""

import pytest

from rrdns.zonefile.generate import generate


@pytest.mark.parametrize(
    ("text", "lines"),
    [
        ("1-3 h$ A 192.0.2.$", ["h1 A 192.0.2.1", "h2 A 192.0.2.2", "h3 A 192.0.2.3"]),
        ("0-4/2 $ PTR h${1,3}.test.", ["0 PTR h001.test.", "2 PTR h003.test.", "4 PTR h005.test."]),
        ("10-10 ${0,4,x} TXT ${0,2,X} ${-8} ${0,0,o}", ["000a TXT 0A 2 12"]),
        ("26-26 ${0,5,n}.ip6 PTR ${0,1,N}", ["a.1.0.ip6 PTR A.1"]),
        # In the nibble formats (n, N) the width includes the dots, so an even width ends in a dot.
        ("10-10 ${0,4,n}ip6 PTR a${0,2,N}", ["a.0.ip6 PTR aA."]),
        ("10-10 h${-20} TXT ${-20,3,x}", ["h-10 TXT fffffff6"]),
        # The RDATA of $GENERATE is a single argument, which may be enclosed in quotes.
        ('1-1 h$ 60 IN MX "10 mail$"', ["h1 60 IN MX 10 mail1"]),
        ('1-1 h$ TXT "\\"no $\\""', ['h1 TXT "no 1"']),
        ("5-5 a\\$ TXT $$ \\. $", ["a\\$ TXT \\$ \\. 5"]),
    ],
)
def test_one_line_stands_for_many(text: str, lines: list[str]) -> None:
    assert list(generate(text)) == lines


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "needs a range"),
        ("1-2", "needs a range"),
        ("1..2 a A b", "needs a range"),
        ("2-1 a A b", "is empty"),
        ("1-2/0 a A b", "is empty"),
        ("0-65536 a A b", "more than 65536 lines"),
        ("1-2 a${,3} A b", r"\$\{,3} is not valid in"),
        ("1-2 a${1 A b", "use the form"),
    ],
)
def test_invalid_generate_directives(text: str, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        list(generate(text))
