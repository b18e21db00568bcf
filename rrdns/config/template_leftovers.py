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
_IS_UNSET = "looks like an unset template variable: set it, or leave the key out"
_IS_LITERAL = "is taken literally, because rrdns expands no variables: write the value"
_CAUSES = (
    (_UNSET, _IS_UNSET),
    (_VARIABLE, _IS_LITERAL),
    (_HOME, "is taken literally, not as a home directory: write the full path"),
)
# These paths need not exist, so nothing else would reveal a mistake. They are also searched for
# forms that could be intended in other values, such as TXT records and URLs.
_UNCHECKED_PATHS = frozenset(
    {
        ("server", "state_directory"),
        ("server", "control"),
        ("dnssec", "keys"),
        ("audit", "exceptions"),
    }
)
_PATH_CAUSES = (
    (re.compile(r"\A(?:null|nil)(?![^/])|__omit_place_holder__|\[object Object\]"), _IS_UNSET),
    (
        re.compile(r"[$%]\{.*\}|\$\(.*\)|\{\{.*\}\}|<%.*%>|(?<![^/])\$[A-Za-z_]\w*|\A%[A-Za-z]\b"),
        _IS_LITERAL,
    ),
)
# The keys that hold command arguments. Variables in these and in SQL queries are not reported,
# because another program interprets them.
_COMMANDS = ("command", "run")


def template_leftovers(document: Document) -> Iterator[Problem]:
    """Yield a warning for each unexpanded template value.

    The warning quotes only the matched text, because the rest of the value may be a secret.
    """
    for path, text in _texts(document.tree, ()):
        for pattern, cause in _causes(path):
            if match := pattern.search(text):
                line, column, _ = document.locate(path)
                message = f"{match[0]} {cause}"
                yield Problem(
                    document.file, line, column, path_text(path), message, Severity.WARNING
                )
                break


def blank_switches(document: Document) -> Iterator[Problem]:
    """Warn if an empty value turns something off; Helm renders unset variables as empty values."""
    for path in filter(document.is_blank, _null_keys(document.tree, ())):
        match path:
            case (*_, "health", "transaction", "samples"):
                # Null would not turn the samples off in a node's `health`, but inherit them.
                message = "this key has no value: name the test messages, or write [] for none"
            case (
                ("server", "http" | "state_directory")
                | ("peers", "secret_file")
                | (*_, "health", "recipient")
                | (*_, "health", "transaction", "recipient")
            ):
                message = (
                    "this key has no value, which turns the setting off: write null if that is"
                    " intended"
                )
            case _:
                continue
        line, column, _ = document.locate(path)
        yield Problem(document.file, line, column, path_text(path), message, Severity.WARNING)


def _null_keys(tree: Tree, path: Path) -> Iterator[Path]:
    if tree is None:
        yield path
    elif isinstance(tree, dict):
        for key, value in tree.items():
            yield from _null_keys(value, (*path, key))


def _causes(path: Path) -> tuple[tuple[re.Pattern[str], str], ...]:
    if _is_passed_on(path):
        return _CAUSES[:1]
    return (*_CAUSES, *_PATH_CAUSES) if path in _UNCHECKED_PATHS else _CAUSES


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
