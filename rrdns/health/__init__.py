"""Turns probe results into health states. Does no I/O: times and results are arguments."""
