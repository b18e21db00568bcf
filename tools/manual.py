"""Generates the man pages from the commands' help and from docs/configuration.md.

``python -m tools.manual`` writes them into man/ (`make docs`).
"""

import inspect
import re
from collections.abc import Iterator
from pathlib import Path

import click

from rrdns import __version__
from rrdns.cli import PROGRAM, SUBCOMMANDS, cli
from tools import roff

ROOT = Path(__file__).parents[1]
MAN = ROOT / "man"
CONFIGURATION = ROOT / "docs" / "configuration.md"
CHANGELOG = ROOT / "CHANGELOG.md"

_SUMMARY = "authoritative DNS server for mail-filter clusters"
_ENVIRONMENT = {
    "RRDNS_CONFIG": "The configuration file to use if `-c` is not given.",
    "SSL_CERT_FILE, SSL_CERT_DIR": "The CA certificates that `health.verify` trusts, instead of"
    " the system's bundle and directory.",
    "NO_COLOR": "If set, `rrdns status` uses no colours.",
    "NOTIFY_SOCKET, LISTEN_PID, LISTEN_FDS": "Set by systemd, for readiness notification and socket"
    " activation.",
}
_FILES = {
    "/etc/rrdns/rrdns.yaml": "The configuration; see rrdns.yaml(5).",
    "/run/rrdns/control.sock": "The control socket (`server.control`), through which the commands"
    " find a running server. Mode 0660; `server.control_group` names its group.",
    "/var/lib/rrdns": "The state directory (`server.state_directory`).",
}
_SIGNALS = {
    "SIGHUP": "Reload the configuration, as `rrdns reload` does; the result is logged.",
    "SIGTERM, SIGINT": "Answer the queries already received, then exit with status 0.",
}
_STATUS = {
    "0": "Success.",
    "1": "The command failed or was refused (see standard error), or a check found a problem.",
    "2": "A file cannot be read, or the command line is invalid.",
    "130": "Interrupted by Ctrl-C.",
}


def program_page() -> str:
    """Return rrdns(1)."""
    root = click.Context(cli, info_name=PROGRAM, **cli.context_settings)
    lines = [
        _header(PROGRAM, 1),
        ".SH NAME",
        rf"{PROGRAM} \- {_SUMMARY}",
        ".SH SYNOPSIS",
        rf"\fB{PROGRAM}\fR [\fB\-c\fR \fIFILE\fR] \fIcommand\fR [\fIarguments\fR]",
        ".SH DESCRIPTION",
        *_help(cli),
        ".SH OPTIONS",
        *_options(cli, root),
        ".SH COMMANDS",
    ]
    for verb in SUBCOMMANDS:
        command = cli.get_command(root, verb)
        assert command is not None
        lines += _command(command, click.Context(command, info_name=verb, parent=root))
    for title, terms in (
        ("ENVIRONMENT", _ENVIRONMENT),
        ("FILES", _FILES),
        ("SIGNALS", _SIGNALS),
        ("EXIT STATUS", _STATUS),
    ):
        lines.append(f".SH {title}")
        for term, meaning in terms.items():
            lines += roff.item(rf"\fB{roff.literal(term)}\fR", roff.inline(meaning))
    lines += [".SH SEE ALSO", r"\fBrrdns.yaml\fR(5), \fBdig\fR(1), \fBsystemd.socket\fR(5)"]
    return _text(lines)


def configuration_page() -> str:
    """Return rrdns.yaml(5)."""
    lines = [
        _header("rrdns.yaml", 5),
        ".SH NAME",
        rf"rrdns.yaml \- configuration of \fB{PROGRAM}\fR(1)",
        ".SH DESCRIPTION",
        *roff.page(CONFIGURATION.read_text()),
        ".SH SEE ALSO",
        rf"\fB{PROGRAM}\fR(1)",
    ]
    return _text(lines)


def pages() -> dict[Path, str]:
    """Return the text of each man page, by its path."""
    return {MAN / "rrdns.1": program_page(), MAN / "rrdns.yaml.5": configuration_page()}


def _text(lines: list[str]) -> str:
    return "\n".join([r".\" Written by `make docs`.", *roff.tidy(lines)]) + "\n"


def _header(name: str, section: int) -> str:
    return f'.TH {name.upper()} {section} "{_released()}" "rrdns {__version__}" "rrdns"'


def _released() -> str:
    """Return the date of this release, from the changelog."""
    (day,) = re.findall(rf"(?m)^## \[{re.escape(__version__)}\] - (\S+)$", CHANGELOG.read_text())
    return str(day)


# --- man page text generated from the commands' help ----------------------------------------------


def _command(command: click.Command, context: click.Context) -> list[str]:
    """Return the man page text of a command and its subcommands."""
    words = context.command_path.removeprefix(f"{PROGRAM} ")
    usage = " ".join(command.collect_usage_pieces(context))
    lines = [
        f".SS {roff.literal(words)}",
        rf"\fB{PROGRAM} {roff.literal(words)}\fR {roff.plain(usage)}",
        *_help(command),
        *_options(command, context),
    ]
    if isinstance(command, click.Group):
        for name, below in command.commands.items():
            lines += _command(below, click.Context(below, info_name=name, parent=context))
    return lines


def _help(command: click.Command) -> Iterator[str]:
    assert command.help is not None
    for paragraph in inspect.cleandoc(command.help).split("\n\n"):
        # Click's marker for a paragraph that must not be rewrapped.
        if paragraph.startswith("\b"):
            yield from _examples(paragraph.splitlines()[1:])
        else:
            yield ".PP"
            yield from roff.fill(roff.inline(" ".join(paragraph.split())))


def _examples(lines: list[str]) -> Iterator[str]:
    title, _, first = lines[0].partition(": ")
    yield ".PP"
    yield f"{title}:"
    yield from roff.code([first.strip(), *(line.strip() for line in lines[1:])])


def _options(command: click.Command, context: click.Context) -> Iterator[str]:
    for parameter in command.get_params(context):
        record = parameter.get_help_record(context)
        # Positional arguments are described in the help text, not listed.
        if record is not None and isinstance(parameter, click.Option):
            names, meaning = record
            text = " ".join(meaning.split())
            yield from roff.item(rf"\fB{roff.literal(names)}\fR", roff.inline(text))


if __name__ == "__main__":
    for path, text in pages().items():
        path.write_text(text)
