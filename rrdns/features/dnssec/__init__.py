"""Signs zones and filtered domains, and manages their keys (`dnssec`).

`component.py` sets the publisher's inputs `sign` and `signed`, which add signers to each snapshot.
Lookup, the responder and the table compiler call this package for signed snapshots only, and
`server.misses` calls it for domains whose signatures are not precomputed yet.
"""
