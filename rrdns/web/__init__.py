"""HTTP: metrics, health, the status page and the API with its commands.

This package keeps no server state: each request reads a View, a snapshot of that state. Commands
that change the server call the Backend, which `service/` implements.
"""
