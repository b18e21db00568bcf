"""Golden tests: one list of queries and expected replies, run on every executor and transport."""
