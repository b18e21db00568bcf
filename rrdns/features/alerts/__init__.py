"""Notifications by mail, command or webhook (`alerts`).

The component evaluates the alert rules against the server's View every few seconds, and sends a
message when an alert begins or ends. It changes no answers. In a cluster it shares which alerts it
has sent.
"""
