"""Helpers that give tests isolated machines, networks and background programs."""
