"""Applies changed profile records early, when a reload has very many zone files to check."""

from contextlib import closing
from dataclasses import replace

from rrdns.config.files.loader import LoadResult, Recall, load
from rrdns.config.files.reading import Reader
from rrdns.features.whole_zones.model import LoadCache
from rrdns.features.whole_zones.profile_update import with_known_zones
from rrdns.model.settings import Config


class _WithoutZones(Reader):
    """A stand-in for the zone file finder that finds no files."""

    def find(self, pattern: str) -> list[str]:  # noqa: ARG002
        """Find no zone files, so that the configuration loads without reading any."""
        return []


def load_without_files(
    active_config: Config, recall: Recall, known: LoadCache
) -> LoadResult | None:
    """Load the configuration, reusing the active hosted zones with the profiles' new records.

    Returns None if that requires reading the zone files. Raises the same errors as `load`.
    """
    with closing(_WithoutZones()) as reader:
        nothing = LoadCache(earlier=replace(known.earlier, apexes={}, zones={}))
        loaded = load(
            active_config.path, tolerant=True, recall=recall, known=nothing, reader=reader
        )
    found = with_known_zones(loaded.config, loaded.known.earlier, active_config, known.earlier)
    if found is None or loaded.unsigned:
        return None
    config, earlier = found
    rest = ((file, each) for file, each in known.files.items() if file in earlier.apexes)
    files = known.files if earlier.apexes is known.earlier.apexes else dict(rest)
    sha256 = loaded.known.sha256_with(known.digest)
    known = replace(loaded.known, files=files, earlier=earlier, digest=known.digest)
    return replace(loaded, config=replace(config, sha256=sha256), known=known)
