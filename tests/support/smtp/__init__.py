"""SMTP servers for tests, both well-behaved and faulty."""
