"""The files of the state directory, which survive a restart. Each is replaced atomically.

The server still starts if a file is missing, outdated or broken, and keeps running if a write
fails. The module `guard` reports read and write errors, and prevents an unreadable file from being
overwritten.
"""
