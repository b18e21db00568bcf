"""Builders of small in-memory test data: zones, hosts and health states."""
