"""The identity of a target, its family, and where its probes go."""

from dataclasses import replace

from rrdns.model.rrtypes import AAAA, A
from rrdns.model.targets import (
    Caution,
    Check,
    Family,
    Memory,
    ProbeResult,
    ProbeSettings,
    Reason,
    Target,
)

V4 = Target("192.0.2.1", ProbeSettings())
V6 = Target("2001:db8::1", ProbeSettings(port=26, check=Check.TCP))


def test_the_family_and_rdata_of_an_address() -> None:
    assert (V4.family, V4.family.rrtype, V4.packed) == (Family.IPV4, A, b"\xc0\0\2\1")
    assert (V6.family, V6.family.rrtype, len(V6.packed)) == (Family.IPV6, AAAA, 16)


def test_a_target_is_known_by_address_port_and_check() -> None:
    assert V6.key == ("2001:db8::1", 26, Check.TCP)
    assert replace(V4, settings=ProbeSettings(rise=9), server_name="mx.test").key == V4.key


def test_probes_go_to_the_address_unless_there_is_another_for_them() -> None:
    assert V4.probed == "192.0.2.1"
    assert replace(V4, check_address="10.0.0.1").probed == "10.0.0.1"


def test_only_ok_passes() -> None:
    assert [reason for reason in Reason if ProbeResult(reason).ok] == [Reason.OK]


def test_memory_names_what_was_accepted():
    assert Memory(control=False, postmaster=True).accepted_before == ["postmaster"]
    assert Memory(control=True).accepted_before == ["control"]


def test_only_warnings_of_harm_are_critical() -> None:
    assert {each for each in Caution if each.is_critical} == {"unfiltered", "control_rejected"}
