"""The feature mta_sts."""
