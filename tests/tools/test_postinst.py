"""The package's postinst tells `make install` from an operator's own units."""

import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
SERVICE = "etc/systemd/system/rrdns.service"
SOCKET = "etc/systemd/system/rrdns.socket"
RESTARTED = "restart rrdns.service\n"
SOCKET_MANUAL = "install.md#listen-on-specific-addresses"
# These simulate a running server with a valid configuration. They replace rm too, so that the
# script cannot harm this machine.
STUBS = {
    "systemctl": f'if [ "$1" = is-enabled ] && [ -L "$DPKG_ROOT/{SERVICE}" ]; then echo masked; fi',
    "deb-systemd-invoke": 'echo "$@"',
    "rrdns": "",
    "rm": "",
}


@pytest.fixture
def root(tmp_path):
    for directory in ("stubs", "run/systemd/system", "etc/systemd/system", "usr/local/bin"):
        (tmp_path / directory).mkdir(parents=True)
    for name, script in STUBS.items():
        (tmp_path / "stubs" / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / "stubs" / name).chmod(0o755)
    return tmp_path


def postinst(root, old_version="0.6.0-1"):
    done = subprocess.run(
        ["sh", ROOT / "deploy/debian/postinst", "configure", old_version],
        capture_output=True,
        text=True,
        check=True,
        timeout=60,
        env={"DPKG_ROOT": str(root), "PATH": f"{root}/stubs:/usr/bin:/bin"},
    )
    return done.stdout, done.stderr


def write_units(root, command):
    text = (ROOT / "systemd/rrdns.service").read_text()
    (root / SERVICE).write_text(text.replace("/opt/rrdns/.venv/bin/rrdns", command))
    shutil.copy(ROOT / "systemd/rrdns.socket", root / SOCKET)


@pytest.mark.parametrize("earlier", [True, False])
def test_a_first_installation_without_systemd_warns_of_an_earlier_one(root, earlier):
    (root / "run/systemd/system").rmdir()
    (root / "stubs/systemctl").write_text("#!/bin/sh\nexit 1\n")
    if earlier:
        # The symlink left by `make install` must be detected even if it is dangling.
        (root / "usr/local/bin/rrdns").symlink_to("/opt/rrdns/.venv/bin/rrdns")
    output, warning = postinst(root, "")
    assert ("rrdns:   rm /usr/local/bin/rrdns\n" in warning) is earlier
    assert ("put your nodes and zones" in output) is not earlier
    assert SOCKET_MANUAL in output + warning


@pytest.mark.parametrize("prefix", ["/opt/rrdns", "/usr/local/lib/rrdns"])
def test_the_units_of_make_install_are_reported_without_its_symlink(root, prefix):
    write_units(root, f"{prefix}/.venv/bin/rrdns")
    output, warning = postinst(root)
    assert f"rrdns:   rm /{SERVICE} /{SOCKET}\n" in warning
    assert output == ""


@pytest.mark.parametrize(
    "command",
    [
        "/usr/lib/rrdns/.venv/bin/rrdns",
        "/usr/bin/taskset 1 /usr/bin/rrdns",
        "/usr/local/bin/rrdns-wrapper",
        "\nExecStart=-/usr/bin/rrdns",
    ],
)
def test_an_upgrade_restarts_a_server_with_edited_units(root, command):
    write_units(root, command)
    assert postinst(root) == (RESTARTED, "")


def test_an_upgrade_restarts_a_server_with_a_masked_socket(root):
    (root / SOCKET).symlink_to("/dev/null")
    assert postinst(root) == (RESTARTED, "")


def test_an_upgrade_reports_that_it_cannot_restart_a_masked_service(root):
    (root / SERVICE).symlink_to("/dev/null")
    output, warning = postinst(root)
    assert output == ""
    assert warning.startswith("rrdns: rrdns.service is masked, so the old version is still running")


@pytest.mark.parametrize(("reload_status", "printed"), [(0, "restart rrdns\n"), (1, "")])
def test_the_remedy_for_a_rejected_configuration_restarts_only_after_a_reload(
    root, reload_status, printed
):
    (root / "stubs/rrdns").write_text(f'#!/bin/sh\n[ "$1" = reload ] && exit {reload_status}\n')
    _, warning = postinst(root)
    remedy = warning.partition("then run: ")[2]
    (root / "stubs/systemctl").write_text('#!/bin/sh\necho "$@"\n')
    done = subprocess.run(
        ["/bin/sh", "-c", remedy],
        capture_output=True,
        text=True,
        check=False,
        timeout=60,
        env={"PATH": f"{root}/stubs"},
    )
    assert done.stdout == printed


@pytest.mark.parametrize(
    ("state", "has_unit_run", "is_told"),
    [("disabled", True, True), ("disabled", False, False), ("enabled", True, False)],
)
def test_a_new_installation_says_how_to_start_a_disabled_unit(root, state, has_unit_run, is_told):
    stopped = f'case "$1" in is-active) exit 3 ;; is-enabled) echo {state} ;; esac'
    (root / "stubs/systemctl").write_text(f"#!/bin/sh\n{stopped}\n")
    (root / "var/lib/private/rrdns").mkdir(parents=True)
    if has_unit_run:
        (root / "var/lib/rrdns").symlink_to("private/rrdns")
    else:
        # The unit would take this directory from a server that runs outside systemd.
        (root / "var/lib/rrdns").mkdir()
    output, warning = postinst(root)
    assert ("systemctl enable --now rrdns.socket rrdns\n" in output) is is_told
    assert (SOCKET_MANUAL in output) is is_told
    assert warning == ""
