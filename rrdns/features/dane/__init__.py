"""TLSA records for hosts (`tlsa` of a host).

The configuration turns them into ordinary records, and the health checks compare them with the
nodes' certificates. The component only remembers when each record was first published.
"""
