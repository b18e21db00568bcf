"""The feature primaries."""
