"""Tests the warning about a zone's `file` that has no records."""

import pytest

from rrdns.config.files.loader import load


@pytest.mark.parametrize(
    "content", [b"", b" \r\n\t\n", b"; none", b"\xef\xbb\xbf", b"$TTL 60\n$ORIGIN example.com.\n"]
)
def test_a_file_without_records_loads_with_a_warning(tmp_path, content):
    path, file = tmp_path / "rrdns.yaml", tmp_path / "a.zone"
    path.write_text(
        "nodes: {a: 192.0.2.1}\n"
        "zones: {example.com: {nameservers: {ns1: 192.0.2.53}, file: a.zone}}"
    )
    file.write_bytes(content)
    assert load(path).empty_zone_files == {str(file)}
    file.write_bytes(content + b"\nwww A 192.0.2.80\n")
    assert not load(path).empty_zone_files
