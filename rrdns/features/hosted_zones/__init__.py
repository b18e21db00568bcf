"""Filtered domains with a zone file of their own (`zone_files` in an item of `domains`).

The configuration loader reads the files and lays the profile's records over each zone.
`service.reload` calls this package to read only the changed files. The component caches parsed
zones in the state directory, for a quick restart.
"""
