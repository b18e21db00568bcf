"""The server's status: its values, concerns, headline and words, for all who read it.

`view.py` is the server's state at one moment. `entries.py` turns that into the JSON whose types are
in `documents.py`. The page, the commands and the alerts make their texts from that JSON.
"""
