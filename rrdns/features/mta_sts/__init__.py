"""MTA-STS policies for filtered domains (`mta_sts` of a profile, RFC 8461).

The configuration turns a policy into ordinary DNS records, and `routes.py` serves its text. The
feature runs no background tasks. A reload calls it to warn about MTA-STS names that were removed.
"""
