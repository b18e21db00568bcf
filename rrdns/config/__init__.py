"""Parses and validates the configuration: YAML text in, `Config` out.

Only this package imports yaml and idna. `rrdns.config.files.loader` reads the files and passes in
the parsers for RDATA and zone files, which live in other packages.
"""
