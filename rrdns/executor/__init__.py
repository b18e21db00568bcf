"""Executors answer a packet from a precompiled table; there is one in Python and one in Cython.

A "hit" is a query that the table can answer. Any other query is a "miss", and goes to the slower
responder in `rrdns.dns`.
"""
