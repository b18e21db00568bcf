"""Runs health checks: the network I/O of a probe, the scheduler, and the checker process."""
