"""The feature audit."""
