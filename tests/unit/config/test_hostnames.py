"""Tests converting domain names from the configuration to wire format."""

import pytest

from rrdns.config import hostnames
from rrdns.config.document import Scalar
from rrdns.model.names import ROOT, from_text, to_text

APEX = from_text("example.com.")


def text(written: str) -> Scalar:
    return Scalar(written, "str")


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ("Bücher.test", "xn--bcher-kva.test"),
        ("a\u3002b\uff0ec\uff61ü", "a.b.c.xn--tda"),
        ("MX.test", "MX.test"),
    ],
)
def test_international_labels_become_ascii(written: str, expected: str) -> None:
    assert hostnames.to_ascii(written) == expected


def test_a_label_that_idna_forbids() -> None:
    with pytest.raises(hostnames.ForbiddenNameError, match="not a valid internationalised name"):
        hostnames.to_ascii("☃.test")


def test_a_message_does_not_repeat_a_long_line() -> None:
    for written in ("\u00fc" * 900, "a" * 900, "a." * 450):
        with pytest.raises(ValueError, match="longer than") as caught:
            hostnames.absolute(written)
        assert len(str(caught.value)) < 200


def test_a_key_is_relative_unless_it_ends_in_a_dot() -> None:
    assert to_text(hostnames.from_key("a.b", APEX)) == "a.b.example.com."
    assert hostnames.from_key("example.com.", APEX) == APEX
    with pytest.raises(ValueError, match="is not in this zone"):
        hostnames.from_key("other.test.", APEX)


def test_a_value_is_relative_unless_it_has_a_dot() -> None:
    assert to_text(hostnames.from_value("MX", APEX)) == "mx.example.com."
    assert to_text(hostnames.from_value("MX.test", APEX)) == "mx.test."
    assert hostnames.from_value(".", APEX) == ROOT
    assert hostnames.value_as_written("MX.test", None) == b"\2MX\4test\0"


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ("192.0.2.1", "is an IP address or part of one, not a name"),
        ("2001:db8::1", "is an IP address, not a name"),
        ("@", "the name is empty: write an absolute name"),
        ("mx", "'mx' has no dot: write the name in full"),
    ],
)
def test_a_value_that_is_no_name_in_a_profile(written: str, expected: str) -> None:
    with pytest.raises(ValueError, match=expected):
        hostnames.from_value(written, None)


def test_spf_include_names() -> None:
    name = from_text("spf.example.com.")
    assert hostnames.spf_include(text("include:spf.example.com")) == name
    assert hostnames.spf_include(text("spf.example.com")) == name


@pytest.mark.parametrize(
    ("written", "expected"),
    [("MX.test.", "mx.test"), ("[192.0.2.1]", "[192.0.2.1]"), ("[IPv6:2001:db8::1]",) * 2],
)
def test_a_helo(written: str, expected: str) -> None:
    assert hostnames.helo(text(written)) == expected


@pytest.mark.parametrize("written", ["[mx.test]", "a b.test", ".", "-a.test"])
def test_a_helo_that_is_refused(written: str) -> None:
    with pytest.raises(ValueError, match=r".+"):
        hostnames.helo(text(written))


def test_a_recipient() -> None:
    assert hostnames.recipient(text("Postmaster")) == "Postmaster"
    assert hostnames.recipient(text("a.b@MX.test")) == "a.b@mx.test"
    assert hostnames.recipient(text(f"{'a' * 64}@mx.test")) == f"{'a' * 64}@mx.test"
    for written in ("someone", "a b@mx.test", ".a@mx.test", "@mx.test", f"{'a' * 65}@mx.test"):
        with pytest.raises(ValueError, match="is not a mail address"):
            hostnames.recipient(text(written))


def test_the_labels_before_an_apex() -> None:
    assert hostnames.prefix(from_text("a.b.example.com."), APEX) == b"\1a\1b"
    assert hostnames.prefix(APEX, APEX) == b""


def test_a_host_name_has_letters_digits_hyphens_and_underscores() -> None:
    name = from_text("a-1._b.test.")
    assert hostnames.check_hostname(name) == name
    with pytest.raises(ValueError, match=r"DNS root\) is not a host name"):
        hostnames.check_hostname(ROOT)
    for label in ("a-", "*", "a\\.b"):
        with pytest.raises(ValueError, match="cannot be part of a host name"):
            hostnames.check_hostname(from_text(f"{label}.test."))
