"""The values that all packages share: names, targets, hosts, zones, settings, snapshots.

Frozen data and plain functions. Nothing here does I/O, reads a clock or encodes a message.
"""
