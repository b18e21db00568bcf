"""The feature secondaries."""
