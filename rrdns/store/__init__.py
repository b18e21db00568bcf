"""The files of the state directory, which survive a restart. Each is replaced atomically.

The server starts without a file that is missing, old or broken, and continues if it cannot write
one. `guard` reports both, and keeps an unreadable file from being overwritten.
"""
