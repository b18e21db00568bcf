"""HTTP: connections, routes, the status page and the exposition of metrics.

This package keeps no server state: each request reads a View, and `status/` says what that means.
Commands that change the server call the Backend, which `service/` implements.
"""
