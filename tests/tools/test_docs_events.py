"""The manual lists exactly the log events and state files that the code has."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]


def test_every_event_of_the_log_is_documented() -> None:
    sources = [path.read_text() for path in (ROOT / "rrdns").rglob("*.py")]
    events = {event for text in sources for event in re.findall(r"event=(\w+)", text)}
    # The names of the `override_*` events are assembled at run time, so collect them separately.
    events.discard("override_")
    owner = (ROOT / "rrdns/service/overrides.py").read_text()
    pairs = re.findall(r'_log_override\("(\w+)"|"(\w+)" if place in held else "(\w+)"', owner)
    events |= {f"override_{word}" for words in pairs for word in words if word}
    page = (ROOT / "docs/log.md").read_text()
    table = page.partition("| event | when |")[2]
    cells = re.findall(r"^\| (`[^|]+`) \|", table, re.MULTILINE)
    assert set(re.findall(r"`(\w+)`", " ".join(cells))) == events


def test_every_file_of_the_state_directory_is_documented() -> None:
    sources = [
        *(ROOT / "rrdns/store").glob("*.py"),
        *(ROOT / "rrdns/features").glob("*/*store.py"),
        ROOT / "rrdns/features/dnssec/model.py",
    ]
    file_names = re.findall(
        r'"([\w-]+\.(?:json|log|sqlite|zip))"', "".join(path.read_text() for path in sources)
    )
    # index.json is not a state file of its own: it is inside accepted.zip.
    kept = {*file_names, "seals", "journals", "sources", "keys"} - {"index.json"}
    table = (ROOT / "docs/api.md").read_text().partition("| file | has |")[2]
    cells = re.findall(r"^\| (`[^|]+`) \|", table, re.MULTILINE)
    assert set(re.findall(r"`([\w.-]+)/?`", " ".join(cells))) == kept
