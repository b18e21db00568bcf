"""The source tree keeps the rules of the house: floors, purity, owners of libraries."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from tools import rooms

ROOT = Path(__file__).parents[2]
PACKAGE = ROOT / "rrdns"
CYTHON = ("*.pyx", "*.pxd", "*.pxi")
ROOMS = rooms.read_rooms()

# Modules that do I/O, read a clock or make random numbers: pure rooms get these as arguments.
IMPURE = frozenset({
    "asyncio", "concurrent", "fcntl", "glob", "http", "io", "logging",
    "multiprocessing", "os", "random", "secrets", "select", "selectors", "shutil", "signal",
    "socket", "socketserver", "ssl", "subprocess", "sys", "tempfile", "threading", "time", "urllib",
})  # fmt: skip
IMPURE_CALLS = frozenset({"open", "print", "input", "exec", "eval"})
# It compiles what the standard library's module of this name compiles.
COMPILES = "model.dataclasses"
# `datetime` may convert times, and not ask the clock.
CLOCKS = frozenset({"now", "utcnow", "today"})

# library -> the places that may import it
OWNERS = {
    "aetcd": ("features.cluster.etcd",),
    "aiohttp": (
        "features.alerts.channels",
        "features.domain_sources.url",
        "features.domain_sources.http_response",
        "features.audit.mta_sts_lookup",
    ),
    "cryptography": ("smtp.certificates", "features.dane.matching", "dnssec"),
    "click": ("cli", "demo"),
    "dns": ("zonefile.any_rdata", "survey"),
    "dnslib": ("dns.message",),
    "grpc": ("features.cluster.etcd",),
    "h11": ("web.connections",),
    "idna": ("config",),
    "prometheus_client": ("web",),
    "psycopg": (
        "features.domain_sources.sql",
        "features.domain_sources.sql_connection",
        "features.domain_sources.sql_notifications",
    ),
    "rich": ("cli",),
    "sqlalchemy": (
        "features.domain_sources.sql",
        "features.domain_sources.sql_connection",
        "features.domain_sources.sql_notifications",
    ),
    "watchfiles": ("config.files.watch",),
    "yaml": ("config",),
}


class Module(NamedTuple):
    """One source file: its dotted name below rrdns, and its room."""

    name: str
    path: Path
    room: rooms.Room

    @property
    def shown(self) -> str:
        """The path below the project's directory."""
        return str(self.path.relative_to(ROOT))


def _modules() -> Iterator[Module]:
    for path in sorted(PACKAGE.glob("*/**/*.py")):
        parts = path.relative_to(PACKAGE).with_suffix("").parts
        name = ".".join(part for part in parts if part != "__init__")
        yield Module(name, path, ROOMS[parts[0]])


MODULES = tuple(_modules())


def test_the_package_holds_rooms_only() -> None:
    found = {path.name for path in PACKAGE.iterdir() if path.name != "__pycache__"}
    assert found == {*ROOMS, "__init__.py", "__main__.py", "py.typed"}


def _is_above(room: rooms.Room, imported: str) -> bool:
    """Return whether a room may not import a module of rrdns; the package itself is allowed."""
    other = ROOMS.get(imported.split(".")[0])
    return other is not None and other != room and other.floor >= room.floor


def test_a_module_imports_only_its_own_room_and_lower_floors() -> None:
    assert [
        f"{module.shown}:{line}: {imported}"
        for module in MODULES
        for line, imported in rooms.imported_modules(module.path)
        if imported.startswith("rrdns.") and _is_above(module.room, imported.removeprefix("rrdns."))
    ] == []


def _extensions() -> Iterator[tuple[str, str]]:
    """Yield the paths of Cython files and what they import of rrdns."""
    for kind in CYTHON:
        for path in sorted(PACKAGE.rglob(kind)):
            for line in path.read_text().splitlines():
                found = re.match(r"(?:from|c?import) rrdns\.([\w.]+)", line)
                if found is not None:
                    yield str(path.relative_to(PACKAGE)), found[1]


def test_an_extension_imports_only_its_own_room_and_lower_floors() -> None:
    found = list(_extensions())
    assert [
        (path, imported)
        for path, imported in found
        if _is_above(ROOMS[path.split("/")[0]], imported)
    ] == []
    assert ("server/_loop.pyx", "executor._native") in found


def test_each_library_is_imported_only_by_its_owner() -> None:
    wrong = []
    for module in MODULES:
        for line, imported in rooms.imported_modules(module.path):
            owners = OWNERS.get(imported.split(".")[0])
            if owners is not None and not any(
                f"{module.name}.".startswith(f"{owner}.") for owner in owners
            ):
                wrong.append(f"{module.shown}:{line}: {imported} is for {owners}")
    assert wrong == []


def _impurities(module: Module) -> Iterator[tuple[int, str]]:
    """Yield the line and the text of whatever does I/O or asks a clock."""
    for line, imported in rooms.imported_modules(module.path):
        if imported.split(".")[0] in IMPURE or (
            imported.startswith("pathlib") and not imported.startswith("pathlib.Pure")
        ):
            yield line, imported
    for node in ast.walk(ast.parse(module.path.read_text())):
        match node:
            case ast.Call(func=ast.Name(id=name)) if name in IMPURE_CALLS and (
                module.name,
                name,
            ) != (COMPILES, "exec"):
                yield node.lineno, f"{name}()"
            case ast.Attribute(attr=name, value=value) if name in CLOCKS and ast.unparse(
                value
            ).split(".")[-1] in ("datetime", "date"):
                yield node.lineno, ast.unparse(node)


def test_pure_rooms_do_no_io_and_read_no_clock() -> None:
    assert [
        f"{module.shown}:{line}: {text}"
        for module in MODULES
        if module.room.is_pure
        for line, text in _impurities(module)
    ] == []


def test_the_documentation_shows_the_rooms_as_they_are() -> None:
    assert rooms.page() == rooms.PAGE.read_text(), "run make docs"


def test_unit_tests_mirror_the_packages() -> None:
    unit = ROOT / "tests/unit"
    folders = {path.parent.relative_to(unit) for path in unit.glob("*/**/test_*.py")}
    assert [folder for folder in folders if not (PACKAGE / folder).is_dir()] == []


def test_unit_tests_start_no_program() -> None:
    """Another interpreter is none; and only a real etcd tells what one does."""
    unit = ROOT / "tests" / "unit"
    found = {
        path.parent.name
        for path in unit.rglob("*.py")
        if re.search(r"require_program|EtcdServer", path.read_text())
    }
    assert found == {"cluster"}


def test_no_module_is_named_as_a_catch_all() -> None:
    assert [
        str(path.relative_to(ROOT))
        for top in ("rrdns", "tests", "bench", "tools")
        for path in (ROOT / top).rglob("*.py")
        if path.stem in ("utils", "util", "helpers")
    ] == []
