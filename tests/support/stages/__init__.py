"""Harnesses that run parts of the server inside the test process."""
