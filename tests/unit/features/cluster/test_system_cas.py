"""Tests which CAs are trusted for etcd if the configuration names none."""

import pytest

from rrdns.features.cluster.system_cas import system_cas


@pytest.fixture(autouse=True)
def _empty_store(monkeypatch, tmp_path):
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "bundle.pem"))
    monkeypatch.setenv("SSL_CERT_DIR", str(tmp_path))
    monkeypatch.delenv("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", raising=False)


def test_the_bundle_and_the_hashed_directory_are_read(tmp_path, monkeypatch):
    assert system_cas() is None
    for name in ("bundle.pem", "0123abcd.0", "unhashed.pem"):
        (tmp_path / name).write_text(name)
    (tmp_path / "0123abcd.1").symlink_to("gone")
    assert system_cas() == b"bundle.pem\n0123abcd.0"
    monkeypatch.setenv("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", "roots.pem")
    assert system_cas() is None
