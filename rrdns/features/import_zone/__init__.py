"""`rrdns import-zone`: a configuration from zone files. A server never imports this package.

The entry point is `import_zone` in `cli`.

`files` reads the zones, and `doubts` finds the lines that a provider serves differently. `hosts`
chooses the MX hosts, and `nodes` groups their addresses. `text` writes the configuration, and
`verification` reads it back. With `--nameserver`, `move` plans the new records, `move_text` writes
them, and `report` explains them.
"""
