"""Lists of filtered domains from SQL, a URL, a command or the API (items of `domains`).

The feature has no component of its own: `service.lists` runs a poller from `polling.py` for each
source, and merges the lists into the configuration.
"""
