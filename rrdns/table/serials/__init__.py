"""The SOA serials of zones: a new one exactly when the contents change."""
