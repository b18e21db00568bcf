"""`rrdns init`: a first configuration, and the parent zone's changes, from a domain's MX records.

`lookup` reads the present records, `plan` decides, and `text` writes the configuration. The core
has only the command's row in `cli/`; a server never imports this package.
"""
