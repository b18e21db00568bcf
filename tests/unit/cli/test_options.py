"""Tests the command-line argument types for domain names and record types."""

import click
import pytest

from rrdns.cli.options import CustomerName, DomainName, RecordType
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX


def test_names_may_be_international_and_lack_the_final_dot() -> None:
    name = from_text("xn--bcher-kva.test.")
    convert = DomainName().convert
    assert convert("Bücher.test", None, None) == convert(name, None, None) == name
    # UTF-8 bytes that the locale cannot decode reach Python as surrogate escapes.
    assert convert("b\udcc3\udcbccher.test", None, None) == name
    for bad in ("a..test", "b\udcfccher.test", "http://a.test"):
        with pytest.raises(click.BadParameter):
            convert(bad, None, None)


@pytest.mark.parametrize(
    "typed",
    [
        "Shop.TEST.", " shop.test ", "shop.test/", "shop.test:443", "shop.test;", "//shop.test/x",
        "HTTP://shop.test?x", "https://ops:word@www.shop.test:8443/a@b", "info@shop.test",
        "Info <info@shop.test>", "mailto:info@shop.test", '"shop.test"',
    ],
)  # fmt: skip
def test_a_web_or_mail_address_stands_for_its_domain(typed):
    assert CustomerName().convert(typed, None, None) == from_text("shop.test.")


@pytest.mark.parametrize("typed", ["", "shop", "*.shop.test", "192.0.2.1", "http://[::1]", "//[x"])
def test_an_invalid_customer_domain_is_rejected(typed):
    with pytest.raises(click.BadParameter):
        CustomerName().convert(typed, None, None)


def test_types_have_a_mnemonic_or_a_number() -> None:
    convert = RecordType().convert
    assert [convert(each, None, None) for each in ("mx", "TYPE15", 15)] == [MX] * 3
    with pytest.raises(click.BadParameter):
        convert("NOTHING", None, None)
