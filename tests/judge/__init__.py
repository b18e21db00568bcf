"""Judges which customer domains a real service serves after any sequence of operations."""
