"""Measures how long rrdns, gdnsd and PowerDNS keep returning a node that has failed."""
