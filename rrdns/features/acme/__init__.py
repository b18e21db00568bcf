"""The feature acme."""
