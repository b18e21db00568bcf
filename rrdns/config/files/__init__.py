"""Reads and watches the files of a configuration."""
