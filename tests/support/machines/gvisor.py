"""Skips tests in gVisor, the kernel of many sandboxed containers, which lacks parts of Linux."""

import os

import pytest

# The kernel release that gVisor reports differs between its versions, but this text does not.
_KERNEL_VERSION = "#1 SMP Sun Jan 10 15:06:54 PST 2016"


def is_gvisor() -> bool:
    """Return whether the tests run in gVisor."""
    return os.uname().version == _KERNEL_VERSION


def skip_in_gvisor(feature: str) -> None:
    """Skip the test in every gVisor, because at least one version lacks a feature that it needs.

    The test is skipped even with RRDNS_REQUIRE_PROGRAMS=1, because no package can cure that.
    """
    # Report the caller's line as the place of the skip.
    __tracebackhide__ = True
    if is_gvisor():
        pytest.skip(f"gVisor may lack {feature}")
