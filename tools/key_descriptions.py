"""Copies the meaning of each configuration key from the manual into the package.

``python -m tools.key_descriptions`` (`make docs`) writes the file from which `rrdns schema` takes
its descriptions. docs/configuration.md is their only source.
"""

import json
import re
from pathlib import Path

from rrdns.config.json_schema import json_schema
from rrdns.config.schema import root_model
from rrdns.features.domain_sources.schema import Item

ROOT = Path(__file__).parents[1]
PAGE = ROOT / "docs" / "configuration.md"
FILE = ROOT / "rrdns" / "config" / "descriptions.json"

_ROW = re.compile(r"^\| `(\w+)` \|.*\| (.*) \|$", re.MULTILINE)
_INTRODUCTION = re.compile(r"^##+ `(?:\w+\.)?(\w+)`\n\n([^|#\n].*)", re.MULTILINE)
_LINK = re.compile(r"\[([^][]+)\]\([^()]*\)")
_POINTER = re.compile(r"(?:^|; )see below")


def descriptions(page: str) -> dict[str, dict[str, str]]:
    """Return the meaning of each key, by the name of its definition; "" is the top level.

    A key is described by its row in the table that is most like its definition. The top-level keys
    have no rows. They, and rows that only point to a section, get that section's first paragraph.
    """
    page = _LINK.sub(r"\1", page)
    tables = [dict(_ROW.findall(section)) for section in re.split(r"^#", page, flags=re.MULTILINE)]
    introductions = dict(_INTRODUCTION.findall(page))
    schema = json_schema(root_model(Item))
    result = {"": {key: introductions[key] for key in schema["properties"]}}
    for name, definition in schema["definitions"].items():
        keys = definition["properties"].keys()
        by_likeness = sorted(tables, key=lambda rows: -len(keys & rows) / len(keys | rows))
        result[name] = {}
        for key in keys:
            row = next((rows[key] for rows in by_likeness if key in rows), "")
            if row:
                pointed_to = introductions.get(key, f"The `{key}` settings.")
                result[name][key] = _POINTER.sub("", row) or pointed_to
    return result


def text() -> str:
    """Return the file's content, with one line for each definition."""
    parts = descriptions(PAGE.read_text()).items()
    return "{\n" + ",\n".join(f'"{name}": {json.dumps(keys)}' for name, keys in parts) + "\n}\n"


if __name__ == "__main__":
    FILE.write_text(text())
