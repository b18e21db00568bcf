"""Hosted zones that are transferred from primary servers (`primaries` in an item of `domains`).

The component refreshes the zones and publishes them with `Publisher.revise`. It gets NOTIFY
messages from `Answers.set_notify_listener`, and adds its zones to each configuration through
`Activation.completions`. At startup, `resumed` restores the saved zones before the first answer is
served.
"""
