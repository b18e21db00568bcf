"""The feature cluster."""
