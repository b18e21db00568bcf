"""Tests that a failed import of dnspython is not taken for a bad record."""

import errno
import subprocess
import sys
from functools import partial
from unittest.mock import Mock

import pytest

from rrdns.model.rrtypes import type_number
from rrdns.zonefile import rdata
from rrdns.zonefile.reader import read_zone

ORIGIN = b"\4test\0"
CAA = '0 issue "ca.test"'
WITHOUT_DESCRIPTORS = f"""
import resource
from rrdns.zonefile.reader import read_zone
limits = resource.getrlimit(resource.RLIMIT_NOFILE)
for limit in 0, limits[0]:
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limits[1]))
    try:
        print(len(read_zone('@ 60 CAA {CAA}', "file", {ORIGIN!r}).rrsets))
    except OSError as error:
        print(error.strerror)
"""
WITHOUT_THE_TYPE = f"""
import sys
from rrdns.zonefile.reader import read_zone
sys.modules["dns.rdtypes.ANY.CAA"] = None
for _ in range(2):
    try:
        print(len(read_zone('@ 60 CAA {CAA}', "file", {ORIGIN!r}).rrsets))
    except ImportError as error:
        print(error.name)
        del sys.modules[error.name]
"""


@pytest.mark.parametrize("error", [ImportError("dns"), OSError(errno.EMFILE, "too many files")])
@pytest.mark.parametrize(
    "use",
    [
        partial(rdata.name_from_text, "bücher", ORIGIN),
        partial(rdata.parse_rdata, type_number("CAA"), CAA, ORIGIN),
        partial(rdata.parse_rdata, type_number("A"), "\\# 4 C0000201", ORIGIN),
        partial(rdata.rdata_text, type_number("A"), bytes(4)),
        partial(read_zone, f"@ 60 CAA {CAA}", "file", ORIGIN),
        partial(read_zone, "@ 60 MX 10 bücher", "file", ORIGIN),
    ],
)
def test_a_failed_import_is_raised(monkeypatch, error, use) -> None:
    for name in ("any_text", "encode_label", "read_any"):
        monkeypatch.setattr(rdata, name, Mock(side_effect=error))
    with pytest.raises(type(error)):
        use()


def test_it_is_raised_in_the_attempt_without_a_comment_too(monkeypatch) -> None:
    monkeypatch.setattr(rdata, "read_any", Mock(side_effect=[ValueError(), ImportError()]))
    with pytest.raises(ImportError):
        read_zone(f"@ 60 CAA {CAA} // a comment", "file", ORIGIN)


def test_the_record_is_read_once_files_can_be_opened_again() -> None:
    output = subprocess.check_output([sys.executable, "-c", WITHOUT_DESCRIPTORS], text=True)
    assert output.splitlines() == ["Too many open files", "1"]


def test_the_record_is_read_once_the_module_of_its_type_is_back() -> None:
    output = subprocess.check_output([sys.executable, "-c", WITHOUT_THE_TYPE], text=True)
    assert output.splitlines() == ["dns.rdtypes.ANY.CAA", "1"]
