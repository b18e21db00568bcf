"""Reads zone files (RFC 1035) and the text form of records."""
