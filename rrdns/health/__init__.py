"""Turns probe results into verdicts. Times and results are arguments; this package does no I/O."""
