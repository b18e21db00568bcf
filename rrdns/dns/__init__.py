"""The DNS protocol: messages, lookup and the responder, without I/O; and a `client`."""
