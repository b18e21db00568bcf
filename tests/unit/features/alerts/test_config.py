"""Tests how the configuration section `alerts` is validated and turned into settings."""

from pathlib import Path

import pytest
from support.worlds.reports import make_report, said

from rrdns.config.files.loader import load
from rrdns.config.lint import ServedContents
from rrdns.config.validation import check
from rrdns.features.alerts.config import alert_settings
from rrdns.features.alerts.model import AlertSettings


def read(alerts: str) -> tuple[AlertSettings, list[str]]:
    checked = check("rrdns.yaml", f"alerts: {{{alerts}}}\n")
    assert checked.problems == []
    report = make_report()
    return alert_settings(
        report, checked.root.alerts, "/etc/rrdns/rrdns.yaml", ServedContents({}, {})
    ), said(report)


def test_without_a_channel_there_is_nothing_to_do() -> None:
    assert read("") == read("repeat: 1h") == (AlertSettings(), [])


@pytest.mark.parametrize(
    ("key", "seconds"), [("", 86_400), (", repeat: 2h", 7200), (", repeat: null", None)]
)
def test_the_time_between_reminders(key: str, seconds: float | None) -> None:
    assert read(f"command: tell{key}")[0].repeat_seconds == seconds


def test_one_value_is_enough() -> None:
    settings, messages = read("mail: root, command: tell, url: 'https://chat.example/hook'")
    assert messages == []
    assert settings == AlertSettings(("root",), ("tell",), "https://chat.example/hook")


def test_paths_are_relative_to_the_configuration() -> None:
    settings, messages = read(
        "mail: [a@example.com, a@example.com], command: [./tell, loud],"
        " url: {url: 'https://me:secret@chat.example/hook', headers_file: hook.headers}"
    )
    assert settings == AlertSettings(
        ("a@example.com",),
        ("/etc/rrdns/./tell", "loud"),
        "https://me:secret@chat.example/hook",
        "/etc/rrdns/hook.headers",
    )
    assert messages == [
        "warning: the URL contains a password: move the URL to a private file, and write `url:"
        " {file: FILE}`"
    ]


def test_urls_can_stand_in_files() -> None:
    settings, problems = read("url: {file: hook.url}, apprise_file: notify.urls")
    assert (settings.url, problems) == (None, [])
    assert settings.secret_files == ["/etc/rrdns/hook.url", "/etc/rrdns/notify.urls"]


@pytest.mark.parametrize("keys", ["headers_file: h", "file: f, url: 'https://chat.example'"])
def test_a_webhook_has_one_url(keys: str) -> None:
    (problem,) = read(f"url: {{{keys}}}")[1]
    assert problem.startswith("error: needs either `url` or `file`")


def test_a_command_names_a_program() -> None:
    assert read("command: ' '")[1] == ["error: names no program"]


ZONES = """\
nodes: {server1: {primary: 192.0.2.11}, server2: {primary: 192.0.2.12}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts: {mx1: {role: primary}, mx2: {role: primary}}
    records: {"@": {type: MX, value: 10 mx1}}
  example.net:
    nameservers: {ns1.example.com.: [], ns2.example.com.: []}
    records: {"@": {type: MX, value: 10 mx.example.org.}}
profiles:
  default:
    nameservers: [ns1.example.com., ns2.example.com.]
    mx: [10 mx1.example.com., 20 mx2.example.com.]
domains: [{profile: default, names: [customer.test]}]
"""


@pytest.mark.parametrize(
    ("alerts", "is_warned"),
    [
        ("mail: [ops@example.com, ops@customer.test]", True),
        ("mail: ops@example.com, command: tell", False),
        ("mail: [ops@example.com, ops@example.net]", False),
        ("mail: [ops@example.com, ops@example.org]", False),
        ("mail: [ops@example.com, root]", False),
    ],
)
def test_mail_through_the_monitored_nodes_is_warned_about(
    tmp_path: Path, alerts: str, *, is_warned: bool
) -> None:
    (tmp_path / "rrdns.yaml").write_text(f"{ZONES}alerts: {{{alerts}}}\n")
    said = "".join(map(str, load(tmp_path / "rrdns.yaml").problems))
    assert ("alerts.mail: mail to these recipients goes through the nodes" in said) is is_warned


@pytest.mark.parametrize(("recipient", "is_noted"), [("example.org", True), ("example.net", False)])
def test_the_parent_of_delegated_hosts_is_probably_filtered(
    tmp_path: Path, recipient: str, *, is_noted: bool
) -> None:
    (tmp_path / "rrdns.yaml").write_text(
        "nodes: {server1: {primary: 192.0.2.11}}\n"
        "zones: {mx1.example.org: {nameservers: {ns1.example.org: []},"
        " hosts: {'': {role: primary}}}}\n"
        f"alerts: {{mail: ops@{recipient}}}\n"
    )
    problems = "".join(map(str, load(tmp_path / "rrdns.yaml").problems))
    assert ("mail to these recipients probably goes through the nodes" in problems) is is_noted


def test_apprise_file_without_apprise_is_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("rrdns.features.alerts.config.find_spec", lambda name: None)
    assert read("apprise_file: notify.urls")[1] == [
        "warning: Apprise is not installed: in the source directory, run `make install"
        " EXTRAS=apprise`, or `pip install '.[apprise]'` in rrdns's virtual environment,"
        " with umask 022; then"
        " restart rrdns"
    ]
