"""The feature domain_sources."""
