"""Snapshots compiled to wire-format answers.

This package has no DNS logic of its own: it queries the responder and stores the reply bytes.
"""
