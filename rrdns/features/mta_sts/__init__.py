"""MTA-STS policies for filtered domains (`mta_sts` of a profile, RFC 8461).

The configuration turns a policy into ordinary records, and `web.py` serves its text. The feature
has no component. A reload asks it which published names have disappeared.
"""
