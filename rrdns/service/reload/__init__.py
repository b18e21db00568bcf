"""Reloads the configuration, together with the domain lists of `service/lists/`."""
