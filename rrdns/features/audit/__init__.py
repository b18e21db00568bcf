"""Checks what the public DNS says about each filtered domain (`audit`, `rrdns audit`).

With `audit.resolver` the component runs the audit regularly in a child process, and saves the
report. It only reads the configuration, and supplies `View.audit`.
"""
