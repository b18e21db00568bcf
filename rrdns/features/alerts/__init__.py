"""The feature alerts."""
