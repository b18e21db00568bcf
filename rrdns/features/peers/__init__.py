"""Compares our answers with those of the zones' other name servers (`other_servers`).

The component queries each peer regularly and after each override or reload, and supplies
`View.others`. It changes no answers. `rrdns compare` loads the feature even without the key.
"""
