"""The advice about unreadable keys names an owner that helps, and never the operator."""

import os
import pwd
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.worlds.signing import USED

from rrdns.features.dnssec import cli_key_check, key_directory
from rrdns.features.dnssec.key_directory import KeyDirectory, UnreadableKeyError
from rrdns.features.dnssec.key_owner import advice_in_server
from rrdns.model.names import from_text

ZONE = from_text("example.com.")
USERS = {"root": 0, "rrdns": 990, "dns": 991, "nobody": 65534}
STATE = "private/rrdns"


def sign(config_path, keys):
    text = config_path.read_text().replace("  example.com:\n", "  example.com:\n    dnssec: true\n")
    config_path.write_text(f"{text}dnssec: {{keys: {keys}}}\n")
    key = KeyDirectory(keys).generate(ZONE, 13, USED)
    return keys / f"{key.file_stem}.private"


def deny(path, *_):
    raise PermissionError(13, "Permission denied", str(path))


def pretend_owners(monkeypatch, owners):
    """Make each path seem to belong to the user of its nearest listed ancestor, or else to root."""
    real_stat = Path.stat

    def stat(path, **options):
        status, real = real_stat(path, **options), Path(os.path.realpath(path))
        name = next((owners[each] for each in (real, *real.parents) if each in owners), "root")
        return os.stat_result((*status[:4], USERS[name], *status[5:]), {"st_mtime_ns": 0})

    monkeypatch.setattr(Path, "stat", stat)


def test_the_server_refers_to_its_nearest_own_directory(tmp_path, monkeypatch):
    state = tmp_path / "the state"
    (state / "keys").mkdir(parents=True)
    (tmp_path / "link").symlink_to(state / "keys")
    pretend_owners(monkeypatch, {state: "rrdns", state / "keys": "root"})
    monkeypatch.setattr(os, "geteuid", lambda: USERS["rrdns"])
    expected = f"run chown -R '--reference={state}' '{state}/keys'"
    assert advice_in_server(state / "keys") == advice_in_server(tmp_path / "link") == expected


@pytest.mark.parametrize(("uid", "owner"), [(65534, "nobody"), (2**31 - 2, "2147483646")])
def test_the_server_names_its_user_for_keys_elsewhere(tmp_path, monkeypatch, uid, owner):
    pretend_owners(monkeypatch, {})
    monkeypatch.setattr(os, "geteuid", lambda: uid)
    assert advice_in_server(tmp_path) == f"run chown -R {owner} {tmp_path}"


@pytest.mark.parametrize(
    ("directory_owner", "is_linked", "arguments"),
    [
        # Below /var/lib/private, no directory above the keys need have the right owner.
        ("rrdns", False, "--reference={keys} {keys}"),
        ("dns", False, "rrdns {file}"),
        ("rrdns", True, "rrdns {file}"),
    ],
    ids=["own-directory", "directory-of-bind", "linked-file"],
)
def test_the_chown_for_one_file_covers_only_the_servers_own_directory(
    tmp_path, monkeypatch, directory_owner, is_linked, arguments
):
    keys = tmp_path / "keys"
    file = keys / f"{KeyDirectory(keys).generate(ZONE, 13, USED).file_stem}.private"
    if is_linked:
        link, file = file, file.rename(tmp_path / "secret")
        link.symlink_to(file)
    (tmp_path / "link").symlink_to(keys)
    pretend_owners(monkeypatch, {keys: directory_owner, file: "root"})
    monkeypatch.setattr(os, "geteuid", lambda: USERS["rrdns"])
    monkeypatch.setattr(pwd, "getpwuid", lambda _: SimpleNamespace(pw_name="rrdns"))
    monkeypatch.setattr(key_directory, "start_of", deny)
    with pytest.raises(UnreadableKeyError) as raised:
        KeyDirectory(tmp_path / "link").read([ZONE])
    assert str(raised.value).endswith(f"run chown -R {arguments.format(keys=keys, file=file)}")


def test_the_server_advises_no_chown_for_keys_that_it_cannot_reach(tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(os, "stat", deny)
        text = advice_in_server(tmp_path)
    assert text.startswith("the server's user cannot enter a directory above it")


@pytest.mark.parametrize("denied", ["directory", "file"])
@pytest.mark.parametrize(
    ("command", "status"),
    [("check-config", 0), ("dnssec generate example.com", 1), ("dnssec export example.com x", 1)],
)
def test_an_ordinary_user_is_told_to_use_sudo(
    rrdns, config_path, tmp_path, monkeypatch, denied, command, status
):
    private = sign(config_path, tmp_path / "keys")
    if denied == "directory":
        real_iterdir = Path.iterdir
        monkeypatch.setattr(
            Path, "iterdir", lambda path: (deny if path == private.parent else real_iterdir)(path)
        )
    else:
        monkeypatch.setattr(os, "access", lambda path, _: path != private)
        monkeypatch.setattr(key_directory, "start_of", deny)
    done = rrdns(*command.split())
    assert done.exit_code == status
    assert "use sudo" in done.stderr
    assert "chown" not in done.stderr


def test_an_import_without_permission_says_to_use_sudo(rrdns, config_path, tmp_path, monkeypatch):
    private = sign(config_path, tmp_path / "keys")
    monkeypatch.setattr(key_directory, "replace_file", lambda path, *_, **__: deny(path))
    done = rrdns("dnssec", "import", "example.com", str(private))
    assert (done.exit_code, done.stderr.endswith("Permission denied: use sudo\n")) == (1, True)


@pytest.mark.parametrize(
    ("state", "state_owner", "keys", "setting", "unit_user", "owner", "argument"),
    [
        (STATE, "rrdns", f"{STATE}/keys", None, "rrdns", "rrdns", f"@{STATE}"),
        (STATE, "nobody", f"{STATE}/keys", None, "rrdns", "nobody", f"@{STATE}"),
        (STATE, "nobody", f"{STATE}/keys", "rrdns", "rrdns", "nobody", f"@{STATE}"),
        (STATE, "rrdns", "private/more/keys", None, "rrdns", "nobody", "@private/more"),
        # The directory stays with nobody when a drop-in turns DynamicUser off.
        ("rrdns", "nobody", "rrdns/keys", "rrdns", "rrdns", "nobody", "@rrdns"),
        (STATE, "dns", "keys", None, "dns", "dns", f"@{STATE}"),
        (STATE, "nobody", "keys", None, "rrdns", "rrdns", "rrdns"),
        (STATE, "nobody", "keys", None, "dns", "dns", "dns"),
        (STATE, "nobody", "keys", "dns", None, "dns", "dns"),
        (STATE, "nobody", "keys", None, None, "dns", None),
        # The service uses this directory through its group.
        ("rrdns", "root", "rrdns/keys", None, "rrdns", "rrdns", None),
        ("rrdns", "root", "rrdns/keys", "rrdns", "rrdns", "rrdns", "rrdns"),
    ],
)
def test_check_config_warns_only_of_a_wrong_owner(
    tmp_path, monkeypatch, state, state_owner, keys, setting, unit_user, owner, argument
):
    # /var/lib is a symbolic link here.
    real, lib = tmp_path / "real", tmp_path / "lib"
    for directory in (state, keys):
        (real / directory).mkdir(parents=True, exist_ok=True)
    lib.symlink_to(real)
    owners = {real / state: state_owner, real / "private/more": "nobody", real / keys: owner}
    pretend_owners(monkeypatch, owners)
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(pwd, "getpwnam", lambda name: SimpleNamespace(pw_uid=USERS[name]))
    monkeypatch.setattr(cli_key_check, "_PRIVATE", lib / "private")
    monkeypatch.setattr(cli_key_check, "runs_the_server", lambda: True)
    monkeypatch.setattr(cli_key_check, "service_user", lambda: unit_user)
    config = SimpleNamespace(server=SimpleNamespace(user=setting, state_directory=lib / state))

    def remedies():
        warnings = cli_key_check._ownership_warnings("rrdns.yaml", config, lib / keys)
        return [each.message.partition(": run ")[2] for each in warnings]

    assert remedies() == []
    owners[real / keys] = "root"
    if argument is None:
        assert remedies() == []
    else:
        argument = argument.replace("@", f"--reference={real}/")
        assert remedies() == [f"chown -R {argument} {real / keys}"]
