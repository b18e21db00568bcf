"""Tests the terminal table that compares this server's answers with those of its peers."""

from rrdns.cli.columns import others_table


def test_a_server_without_differences_has_a_row() -> None:
    entry = {"address": "::1", "port": 53, "state": "silent", "trouble": "why", "differences": []}
    assert others_table([entry]).row_count == 1
