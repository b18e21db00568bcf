"""The file with the zones and profiles that are signed, even if their keys are lost."""

from pathlib import Path

from rrdns.features.dnssec import signed_zone_list
from rrdns.features.dnssec.model import SIGNED_ZONES_FILE
from rrdns.store.files import replace_file
from rrdns.store.guard import guard


class SignedFile:
    """The file dnssec.json of a state directory."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / SIGNED_ZONES_FILE

    def load(self) -> signed_zone_list.Memory:
        """Return the contents of the file.

        If the file is unreadable, the result is empty, and `save` raises until a later load
        succeeds.
        """
        found = guard(self.path).load(
            lambda: signed_zone_list.read_whole_memory(self.path.read_bytes()),
            at_stake="the list of signed zones (meanwhile, zones without a key stay unsigned)",
            log_event="event=signed_zones_unreadable",
        )
        return found or signed_zone_list.Memory()

    def save(self, contents: signed_zone_list.Memory) -> None:
        """Replace the file. Raises OSError."""
        if guard(self.path).reread is not None and guard(self.path).inspect():
            # A file that was just restored must be merged first.
            guard(self.path).refuse_until_reread()
        with guard(self.path).writing():
            replace_file(self.path, signed_zone_list.write_memory(contents))
