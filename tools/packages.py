"""The packages and layers of `docs/packages.toml`, and the modules that belong to them.

`python -m tools.packages` writes the tables of packages into `docs/architecture.md`.
"""

import ast
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).parents[1]
PACKAGE = ROOT / "rrdns"
PAGE = ROOT / "docs" / "architecture.md"
HIGHEST_PURE_LAYER = 3
# Names of the modules in a feature package that hold only data classes and its configuration
# schema.
VALUE_ROLES = ("model", "schema")
_PURE_ROLES = (*VALUE_ROLES, "config")


class CorePackage(NamedTuple):
    """A package of the core; `name` is its dotted name below `rrdns`."""

    name: str
    layer: int
    purpose: str


class Feature(NamedTuple):
    """A package in `rrdns/features/`; `pure` names its additional modules that must do no I/O."""

    name: str
    purpose: str
    pure: Sequence[str] = ()


class Import(NamedTuple):
    """An imported name: `a.b` for `from a import b`."""

    line: int
    name: str
    is_type_only: bool


_LAYOUT = tomllib.loads((ROOT / "docs" / "packages.toml").read_text())
CORE = {name: CorePackage(name, **row) for name, row in _LAYOUT["core"].items()}
FEATURES = {name: Feature(name, **row) for name, row in _LAYOUT["features"].items()}
HOOKS: Mapping[str, Sequence[str]] = _LAYOUT["hooks"]


def core_package(name: str) -> CorePackage | None:
    """Return the core package that contains a dotted name below `rrdns`, or None."""
    parts = name.split(".")
    return CORE.get(".".join(parts[:2])) or CORE.get(parts[0])


def feature_role(name: str) -> tuple[Feature, str] | None:
    """Return the feature and the module name within it for a dotted name below `rrdns`."""
    top, feature, role = [*name.split("."), "", ""][:3]
    return (FEATURES[feature], role) if top == "features" and feature in FEATURES else None


def is_pure(name: str) -> bool:
    """Return whether a module, given by its dotted name below `rrdns`, must do no I/O."""
    if (place := feature_role(name)) is not None:
        feature, role = place
        is_extension = role.startswith("_") and role != "__main__"
        return is_extension or role in _PURE_ROLES or role in feature.pure
    package = core_package(name)
    return package is not None and package.layer <= HIGHEST_PURE_LAYER


def modules() -> dict[str, Path]:
    """Return the Python files of all packages by their dotted names below `rrdns`."""
    return {
        _dotted(path.relative_to(PACKAGE).with_suffix("")).removesuffix(".__init__"): path
        for path in sorted(PACKAGE.glob("*/**/*.py"))
    }


def pure_files() -> list[str]:
    """Return the repository paths of the pure modules (those that do no I/O)."""
    return [str(path.relative_to(ROOT)) for name, path in modules().items() if is_pure(name)]


def pure_tests() -> list[str]:
    """Return the paths of the unit tests that must cover the pure (I/O-free) modules."""
    unit, names = ROOT / "tests" / "unit", modules()
    paths = []
    for path in sorted(unit.glob("*/**/test_*.py")):
        package = _dotted(path.parent.relative_to(unit))
        # test_MODULE_ASPECT.py belongs to the module with the longest matching name.
        subject = f"{package}.{path.stem.removeprefix('test_')}_"
        module = max(
            (name for name in names if subject.startswith(f"{name}_")), key=len, default=""
        )
        # A feature's test file that is not named after a module may cover any module of that
        # feature.
        if is_pure(module or package) or (not module and feature_role(package)):
            paths.append(str(path.relative_to(ROOT)))
    return paths


def _dotted(path: Path) -> str:
    return ".".join(path.parts)


@cache
def imports(path: Path) -> Sequence[Import]:
    """Return all imports of a Python file. The project has no relative imports."""
    return list(_imports(ast.parse(path.read_text()), is_type_only=False))


def _imports(node: ast.AST, *, is_type_only: bool) -> Iterator[Import]:
    match node:
        case ast.Import() | ast.ImportFrom():
            prefix = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
            yield from (Import(node.lineno, prefix + one.name, is_type_only) for one in node.names)
        case ast.If(test=ast.Name(id="TYPE_CHECKING")):
            is_type_only = True
    for child in ast.iter_child_nodes(node):
        # Most nodes are expressions, which cannot contain an import.
        if not isinstance(child, ast.expr):
            yield from _imports(child, is_type_only=is_type_only)


def with_parts(text: str, parts: Mapping[str, str]) -> str:
    """Return a page with each part between `<!-- NAME: ... -->` and `<!-- end -->` replaced."""
    for name, part in parts.items():
        before, marker, rest = text.partition(f"<!-- {name}: ")
        if not marker:
            raise ValueError(f"the page has no part {name}")
        opening, _, rest = rest.partition("-->")
        after = rest.partition("<!-- end -->")[2]
        text = f"{before}{marker}{opening}-->\n\n{part}\n\n<!-- end -->{after}"
    return text


def _shown(package: CorePackage) -> str:
    path = package.name.replace(".", "/")
    return f"{path}/" if (PACKAGE / path).is_dir() else f"{path}.py"


def page() -> str:
    """Return `docs/architecture.md` with current tables."""
    core = ["| layer | package | purpose |", "|---|---|---|"]
    core += (
        f"| {package.layer} | `{_shown(package)}` | {package.purpose} |"
        for package in reversed(CORE.values())
    )
    features = ["| package | purpose |", "|---|---|"]
    features += (f"| `features/{one.name}/` | {one.purpose} |" for one in FEATURES.values())
    return with_parts(PAGE.read_text(), {"core": "\n".join(core), "features": "\n".join(features)})


if __name__ == "__main__":
    PAGE.write_text(page())
