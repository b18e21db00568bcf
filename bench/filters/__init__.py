"""Counts the broken and the working filter nodes that each DNS server removes from its answers."""
