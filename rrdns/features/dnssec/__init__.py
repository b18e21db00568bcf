"""The feature dnssec."""
