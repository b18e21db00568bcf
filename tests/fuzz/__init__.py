"""Fuzz tests, whose inputs are mutations of the query packets in tests/golden."""
