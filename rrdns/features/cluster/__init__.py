"""Servers that vote on health and share overrides through etcd (`cluster`).

The component replaces the publisher's inputs `healths` and `conditions` with the pooled verdicts,
follows the local health checks, and sets `OperatorOverrides.share`. Without etcd a server falls
back on its own checks.
"""
