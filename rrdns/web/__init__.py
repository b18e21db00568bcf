"""HTTP: metrics, health, the status page and the API with its commands.

This package keeps no server state: it reads one View for each request. Commands that change the
server call the Backend, which `service/` implements.
"""
