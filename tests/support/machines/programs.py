"""Checks for programs and privileges that a test needs.

Without them, the test is skipped. With RRDNS_REQUIRE_PROGRAMS=1, which `.ci/run` sets, it fails.
`CI=true` has no such effect, because forges set it on runners that lack the programs.
"""

import os
import resource
import shutil
import subprocess
import sysconfig
from functools import cache
from pathlib import Path
from typing import NoReturn

import pytest

from support.machines.gvisor import skip_in_gvisor
from support.waiting import DEADLINE_SECONDS
from tools.run_tests import REQUIRE_PROGRAMS, are_programs_required

# program -> the Debian package that has it
PACKAGES = {
    "amavisd": "amavisd-new",
    "amtool": "prometheus-alertmanager",
    "apt-get": "apt",
    "bash": "bash",
    "buildah": "buildah",
    "cc": "gcc",
    "certbot": "certbot python3-certbot-dns-rfc2136",
    "chromium": "chromium",
    "clamd": "clamav-daemon",
    "curl": "curl",
    "debootstrap": "debootstrap",
    "delv": "bind9-dnsutils",
    "dig": "bind9-dnsutils",
    "dnsperf": "dnsperf",
    "dnssec-dsfromkey": "bind9-utils",
    "dnssec-keygen": "bind9-utils",
    "dnssec-signzone": "bind9-utils",
    "dnssec-verify": "bind9-utils",
    "dnsviz": "dnsviz",
    "dpkg-deb": "dpkg",
    "etcd": "etcd-server",
    "etcdctl": "etcd-client",
    "fish": "fish",
    "flock": "util-linux",
    "gcc": "gcc",
    "gdnsd": "gdnsd",
    "git": "git",
    "groff": "groff-base",
    "haproxy": "haproxy",
    "initdb": "postgresql",
    "ip": "iproute2",
    "kdig": "knot-dnsutils",
    "keymgr": "knot",
    "kill": "procps",
    "knotd": "knot",
    "kresd": "knot-resolver",
    "ldns-verify-zone": "ldnsutils",
    "lego": "lego",
    "make": "make",
    "man": "man-db",
    "mandoc": "mandoc",
    "mariadb": "mariadb-server",
    "mariadb-install-db": "mariadb-server",
    "mariadbd": "mariadb-server",
    "mount": "mount",
    "mta-sts-query": "postfix-mta-sts-resolver",
    "named": "bind9",
    "named-compilezone": "bind9-utils",
    "nft": "nftables",
    "nsd": "nsd",
    "nsenter": "util-linux",
    "nsupdate": "bind9-dnsutils",
    "openssl": "openssl",
    "pdns_server": "pdns-server",
    "pdnsutil": "pdns-server",
    "pgbouncer": "pgbouncer",
    "php": "php-cli php-curl",
    "postconf": "postfix",
    "postfix": "postfix",
    "postgres": "postgresql",
    "posttls-finger": "postfix",
    "prlimit": "util-linux",
    "prometheus": "prometheus",
    "prometheus-alertmanager": "prometheus-alertmanager",
    "promtool": "prometheus",
    "redis-server": "redis-server",
    "rndc": "bind9-utils",
    "rspamd": "rspamd",
    "rsync": "rsync",
    "setpriv": "util-linux",
    "setsid": "util-linux",
    "spamd": "spamd",
    "sqlite3": "sqlite3",
    "stdbuf": "coreutils",
    "swaks": "swaks",
    "systemd-analyze": "systemd",
    "unbound": "unbound",
    "unbound-control": "unbound",
    "unshare": "util-linux",
    "zonemaster-cli": "zonemaster-cli",
    "zsh": "zsh",
}
# program -> the command that installs it, if no suitable Debian package has it
OTHER_SOURCES = {
    "caddy": "tools/install_test_programs, with micromamba",
    "hadolint": "make setup",
}
# The programs that the running test has asked for; `missing_programs` reads and clears it.
required: set[str] = set()


def find_program(name: str) -> str | None:
    """Return the path of a program, or None if it is not installed."""
    return shutil.which(name)


def path_without_programs(directory: Path) -> str:
    """Fill a directory with links to all but the optional programs; return it as a PATH."""
    names = {file.name for place in os.get_exec_path() for file in Path(place).glob("*")}
    for name in names - PACKAGES.keys() - OTHER_SOURCES.keys():
        if program := find_program(name):
            (directory / name).symlink_to(Path(program).absolute())
    # Some tests run programs as another user.
    directory.chmod(0o755)
    return str(directory)


def require_program(name: str) -> str:
    """Return the path of a program; if it is missing, skip the test with an install hint."""
    # Checked where the program is installed too, because CI would otherwise never see it.
    assert _install_command(name), f"add {name} to PACKAGES in {__file__}"
    if name == "unbound":
        skip_in_gvisor("IP_PMTUDISC_OMIT, without which Unbound does not start")
    required.add(name)
    return find_program(name) or missing(not_installed(name))


def not_installed(name: str) -> str:
    """Return the reason for skipping a test that needs this program."""
    command = _install_command(name)
    return f"{name} is not installed here" + (f": {command}" if command else "")


def _install_command(program: str) -> str | None:
    name = Path(program).name
    return f"apt-get install {PACKAGES[name]}" if name in PACKAGES else OTHER_SOURCES.get(name)


def require_compiler() -> str:
    """Return the path of the C compiler; skip the test if it or the Python headers are missing."""
    compiler = require_program("cc")
    if not Path(sysconfig.get_path("include"), "Python.h").exists():
        missing("Python.h is not installed here: install the headers of this Python")
    return compiler


def require_systemd_analyze() -> str:
    """Return the path of systemd-analyze; an ordinary user can run it only where systemd runs."""
    if os.geteuid() and not Path("/run/systemd").exists():
        missing("systemd-analyze needs /run/systemd, which only root can make")
    return require_program("systemd-analyze")


def require_namespaces() -> None:
    """Skip the test if network namespaces cannot be created."""
    skip_in_gvisor("network namespaces with nftables and routing rules")
    require_program("ip")
    if not _can_make_namespaces():
        missing("network namespaces need root (CAP_NET_ADMIN and CAP_SYS_ADMIN)")


def require_prlimit() -> None:
    """Skip the test if Python cannot set the limits of another process."""
    if not hasattr(resource, "prlimit"):
        missing("this build of Python lacks resource.prlimit")


def without_root_privileges() -> list[str]:
    """Return a command prefix with which file modes apply to root, too."""
    if os.geteuid() != 0:
        return []
    return [require_program("setpriv"), "--bounding-set=-all", "--inh-caps=-all", "--"]


def missing(reason: str) -> NoReturn:
    """Skip the test with a reason; fail it if the programs are required."""
    if are_programs_required():
        pytest.fail(f"{REQUIRE_PROGRAMS} is set, but {reason}", pytrace=False)
    pytest.skip(reason, allow_module_level=True)


@cache
def _can_make_namespaces() -> bool:
    name = f"rrdns-try-{os.getpid()}"
    added = subprocess.run(
        ["ip", "netns", "add", name], capture_output=True, check=False, timeout=DEADLINE_SECONDS
    )
    if added.returncode == 0:
        subprocess.run(
            ["ip", "netns", "del", name], capture_output=True, check=False, timeout=DEADLINE_SECONDS
        )
    return added.returncode == 0
