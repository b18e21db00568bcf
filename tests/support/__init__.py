"""Shared test helpers: programs, ports, waiting, network namespaces and servers."""
