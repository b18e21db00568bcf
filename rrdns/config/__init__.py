"""The configuration's language: text in, Config out.

Only this room imports yaml and idna. `rrdns.config.files.loader` reads the files and passes in
the parsers of RDATA and zone files, which are in the room `dns`.
"""
