"""Tests how the configuration section `cluster` is validated and turned into settings."""

import sys

import pytest
from support.worlds.reports import make_report, said

from rrdns.config.validation import check
from rrdns.features.cluster.config import cluster_settings
from rrdns.features.cluster.model import MAJORITY, ClusterSettings, EtcdSettings


def read(etcd: str, more: str = "") -> tuple[ClusterSettings, list[str]]:
    checked = check("rrdns.yaml", f"cluster: {{etcd: {{{etcd}}}{more}}}\n")
    assert checked.problems == []
    report = make_report()
    return cluster_settings(report, checked.root.cluster, "/etc/rrdns/rrdns.yaml"), said(report)


def test_defaults() -> None:
    url = "http://192.0.2.1:2379"
    expected = ClusterSettings(EtcdSettings((url,)), "/rrdns", None, MAJORITY, 10)
    assert read(f"endpoints: [{url!r}, {url!r}]") == (expected, [])


def test_paths_are_relative_to_the_configuration() -> None:
    files = "ca: ca.pem, certificate: c.pem, key: /k.pem, username: u, password_file: p"
    settings, messages = read(f"endpoints: 'https://a.test:2379', {files}")
    assert messages == []
    assert settings is not None
    assert settings.etcd == EtcdSettings(
        ("https://a.test:2379",),
        ca="/etc/rrdns/ca.pem",
        certificate="/etc/rrdns/c.pem",
        key="/k.pem",
        username="u",
        password_file="/etc/rrdns/p",
    )


def test_keys_that_need_each_other() -> None:
    assert read("endpoints: 'https://a.test:2379', key: k, password_file: p")[1] == [
        "error: `username` and `password_file` must be set together",
        "error: `certificate` and `key` must be set together",
        "info: without `ca`, the system's trusted CAs are used",
    ]


@pytest.mark.parametrize("library", ["grpc", "aetcd"])
def test_a_missing_library_is_a_warning(monkeypatch, library):
    monkeypatch.setitem(sys.modules, library, None)
    (message,) = read("endpoints: 'http://a.test:2379'")[1]
    assert message.startswith("warning: the etcd client is not installed: ")
