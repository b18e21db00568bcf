"""The demo: a server on loopback with three small SMTP nodes behind it.

`runner` runs the demo; `node` is the program of one node.
"""
