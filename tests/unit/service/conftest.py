"""Fixtures that the tests of `lists/` and `reload/` share."""

import logging

import pytest
from support.worlds.served import names, write_zones


@pytest.fixture
def fill(stage, caplog):
    """Configure a file, a fetched list, the API and zone files; return a writer for the lists."""
    here = stage.path.parent

    def write(file, listed):
        (here / file).write_text("".join(f"{name}\n" for name in listed))

    caplog.set_level(logging.INFO)
    (here / "state").mkdir()
    write("main.txt", names(3, "main"))
    write("fetched.txt", names(100))
    write_zones(here / "zones", names(2, "shop"))
    stage.write("127.0.4.1", check="none")
    stage.path.write_text(
        stage.path.read_text().replace("state_directory: null", "state_directory: state")
        + f"  - command: {{run: [cat, '{here}/fetched.txt'], refresh: 1h}}\n"
        + "  - file: main.txt\n  - api: true\n  - zone_files: zones/*\n"
    )
    return write
