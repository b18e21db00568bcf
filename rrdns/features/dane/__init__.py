"""The feature dane."""
