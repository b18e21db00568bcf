"""`rrdns init`: a first configuration, and the parent zone's changes, from a domain's MX records.

`lookup` reads the present records, `plan` decides, and `text` writes the configuration. `move_text`
writes that of `rrdns import-zone --nameserver`. A server never imports this package.
"""
