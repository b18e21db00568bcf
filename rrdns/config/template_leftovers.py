"""Warns about values that a template or a shell should have replaced.

These are warnings, not errors, because `None` and `${HOME}` are valid file and user names.
"""

import re
from collections.abc import Iterator

from rrdns.config.document import Document, Path, Scalar, Tree, path_text
from rrdns.model.errors import Problem, Severity

# What Jinja, Go, Ansible and JavaScript print for a variable without a value.
_UNSET = re.compile(
    r"<no value>|<nil>|%!\w\(<nil>\)|AnsibleUndefined|VARIABLE IS NOT DEFINED"
    r"|(?<![^/@.:=])None(?![^/@.:])|\Aundefined(?![^/@])"
)
# `{{.text}}` within a URL is left alone: ntfy expands it.
_VARIABLE = re.compile(
    r"\$\{[A-Za-z_][\w:-]*\}|\$\([A-Z_]+\)|(?<![^/@])\$[A-Z_]{2,}(?![^/@.])"
    r"|\{\{ *[A-Za-z_][\w.]* *\}\}|\{\{ +\.[\w.]+ +\}\}|\A\{\{\.[\w.]+\}\}|<%=? *@?\w+ *%>"
)
_HOME = re.compile(r"\A~(?=[\w-]*/|\Z)")
_CAUSES = (
    (_UNSET, "looks like an unset template variable: set it, or leave the key out"),
    (_VARIABLE, "is taken literally, because rrdns expands no variables: write the value"),
    (_HOME, "is taken literally, not as a home directory: write the full path"),
)
# The keys that hold command arguments. Variables in these and in SQL queries are not reported,
# because another program interprets them.
_COMMANDS = ("command", "run")


def template_leftovers(document: Document) -> Iterator[Problem]:
    """Yield a warning for each unexpanded template value.

    The warning quotes only the matched text, because the rest of the value may be a secret.
    """
    for path, text in _texts(document.tree, ()):
        for pattern, cause in _CAUSES[:1] if _is_passed_on(path) else _CAUSES:
            if match := pattern.search(text):
                line, column, _ = document.locate(path)
                message = f"{match[0]} {cause}"
                yield Problem(
                    document.file, line, column, path_text(path), message, Severity.WARNING
                )
                break


def blank_switches(document: Document, source: str) -> Iterator[Problem]:
    """Warn if an empty value disables a default; Helm renders unset variables as empty values."""
    server = document.tree.get("server")
    for key in ("http", "state_directory"):
        if isinstance(server, dict) and server.get(key, "") is None:
            line, column, _ = document.locate(("server", key))
            written = "".join(source.splitlines()[line - 1 : line])[column - 1 :]
            if not written.lower().startswith(("null", "~", "&")):
                message = "has no value, which turns it off: write null if that is intended"
                yield Problem(
                    document.file, line, column, f"server.{key}", message, Severity.WARNING
                )


def _is_passed_on(path: Path) -> bool:
    if isinstance(path[-1], int):
        return path[-2] in _COMMANDS and path[-1] > 0
    return path[-1] == "query"


def _texts(tree: Tree, path: Path) -> Iterator[tuple[Path, str]]:
    if isinstance(tree, Scalar):
        yield path, tree.text
    elif isinstance(tree, list):
        for index, item in enumerate(tree):
            yield from _texts(item, (*path, index))
    elif isinstance(tree, dict):
        for key, value in tree.items():
            yield (*path, key), key
            yield from _texts(value, (*path, key))
