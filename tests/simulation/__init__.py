"""A deterministic simulation that judges the health rules by what really happens to the mail.

The real SMTP dialogues, checks, state, saved state, votes, selection and status run without sockets
or a clock, against a world that knows the truth. Read the files in this order:

- `conditions.py`: what can go wrong, one table row each
- `setups.py`: the configurations that a sequence starts from
- `world.py`: the truth, and the events that change it
- `properties.py`, `fleet_properties.py`: what must hold once the world has settled
- `lookalikes.py`: the worlds in which that is impossible, and the side that rrdns takes
- `timed_properties.py`: what must hold at every moment, and how soon
- `search.py`: tries sequences of events
- `network.py`, `name_servers.py`, `scheduled.py`: connect the real code to the world

`make simulate ARGS="samples dead-filter:1 listed:all"` replays one sequence.
"""
