"""Checks for programs and privileges that a test needs; without them it skips, or fails in CI."""

import os
import shutil
import subprocess
import sysconfig
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import NoReturn

import pytest

# program -> the Debian package that has it
PACKAGES = {
    "buildah": "buildah",
    "certbot": "certbot python3-certbot-dns-rfc2136",
    "chromium": "chromium",
    "cc": "gcc",
    "curl": "curl",
    "debootstrap": "debootstrap",
    "dig": "bind9-dnsutils",
    "dnsperf": "dnsperf",
    "dnssec-verify": "bind9-utils",
    "dnsviz": "dnsviz",
    "stdbuf": "coreutils",
    "etcd": "etcd-server",
    "etcdctl": "etcd-client",
    "gdnsd": "gdnsd",
    "ip": "iproute2",
    "kdig": "knot-dnsutils",
    "kill": "procps",
    "knotd": "knot",
    "kresd": "knot-resolver",
    "ldns-verify-zone": "ldnsutils",
    "git": "git",
    "mariadb-install-db": "mariadb-server",
    "mariadbd": "mariadb-server",
    "groff": "groff-base",
    "make": "make",
    "man": "man-db",
    "mandoc": "mandoc",
    "mta-sts-query": "postfix-mta-sts-resolver",
    "named": "bind9",
    "named-compilezone": "bind9-utils",
    "nft": "nftables",
    "nsenter": "util-linux",
    "nsd": "nsd",
    "nsupdate": "bind9-dnsutils",
    "pdns_server": "pdns-server",
    "pdnsutil": "pdns-server",
    "php": "php-cli php-curl",
    "postfix": "postfix",
    "postgres": "postgresql",
    "prlimit": "util-linux",
    "prometheus": "prometheus",
    "promtool": "prometheus",
    "amtool": "prometheus-alertmanager",
    "rndc": "bind9-utils",
    "rspamd": "rspamd",
    "setpriv": "util-linux",
    "setsid": "util-linux",
    "sqlite3": "sqlite3",
    "systemd-analyze": "systemd",
    "unbound": "unbound",
    "unbound-control": "unbound",
    "unshare": "util-linux",
    "zonemaster-cli": "zonemaster-cli",
}


def find_program(name: str) -> str | None:
    """Return the path of a program, or None if it is not installed."""
    # Debian keeps daemons in sbin, which is not on every user's path. The Caddy of
    # tools/install_test_programs takes precedence over Debian's.
    return shutil.which(name, path=f"/opt/caddy/bin:{os.environ.get('PATH', '')}:/usr/sbin:/sbin")


def require_program(name: str) -> str:
    """Return the path of a program; if it is missing, skip the test with an install hint."""
    return find_program(name) or missing(not_installed(name))


def not_installed(name: str) -> str:
    """Return the reason for skipping a test that needs this program."""
    return f"{name} is not installed here: apt-get install {PACKAGES.get(name, name)}"


def require_compiler() -> str:
    """Return the path of the C compiler; skip the test if it or the Python headers are missing."""
    compiler = require_program("cc")
    if not Path(sysconfig.get_path("include"), "Python.h").exists():
        missing("Python.h is not installed here: apt-get install libc6-dev python3-dev")
    return compiler


def require_extension(module: str) -> None:
    """Skip the test (fail it under CI) if a C extension is not built."""
    if find_spec(module) is None:
        missing(f"{module} is not built: it needs gcc, libc6-dev and python3-dev")


def is_ci() -> bool:
    """Return whether this is a CI run, in which a missing program or privilege is a failure."""
    return os.environ.get("CI") == "true"


def require_systemd_analyze() -> str:
    """Return the path of systemd-analyze; an ordinary user can run it only where systemd runs."""
    if os.geteuid() and not Path("/run/systemd").exists():
        missing("systemd-analyze needs /run/systemd, which only root can make")
    return require_program("systemd-analyze")


def require_namespaces() -> None:
    """Skip the test (fail it under CI) if network namespaces cannot be created."""
    require_program("ip")
    if not _can_make_namespaces():
        missing("network namespaces need root (CAP_NET_ADMIN and CAP_SYS_ADMIN)")


def missing(reason: str) -> NoReturn:
    """Skip the test with a reason; under CI=true fail it, so that nothing goes unseen."""
    if is_ci():
        pytest.fail(f"CI has all programs and privileges, but {reason}", pytrace=False)
    pytest.skip(reason, allow_module_level=True)


@cache
def _can_make_namespaces() -> bool:
    name = f"rrdns-try-{os.getpid()}"
    added = subprocess.run(["ip", "netns", "add", name], capture_output=True, check=False)
    if added.returncode == 0:
        subprocess.run(["ip", "netns", "del", name], capture_output=True, check=False)
    return added.returncode == 0
