"""The feature peers."""
