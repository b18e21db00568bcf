"""Generators of zone files in the styles of many programs."""
