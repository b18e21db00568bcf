"""The feature whole_zones."""
