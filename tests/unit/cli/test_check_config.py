"""Tests the output and the exit codes of `rrdns check-config`."""

import asyncio
from pathlib import Path

import pytest
from click.testing import CliRunner
from support.stages.verbs import Rrdns

from rrdns.cli import cli
from rrdns.store.lists import ListFiles

CAT = "command: {run: [cat, EXPORT]}"
THOUSAND = [b"customer%d.test\n" % number for number in range(1000)]


def test_a_valid_configuration_is_summed_up_in_one_line(rrdns: Rrdns, config_path: Path) -> None:
    result = rrdns("check-config")
    assert (result.exit_code, result.stderr) == (0, "")
    assert result.stdout == f"{config_path}: valid: 1 zone, 2 hosts, 2 nodes, 2 domains\n"


def test_every_problem_is_printed_and_nothing_else(rrdns: Rrdns, config_path: Path) -> None:
    text = config_path.read_text().replace("role: primary", "rule: primary")
    config_path.write_text(text.replace("ttl: 5m", "ttl: soon"))
    result = rrdns("check-config")
    assert (result.exit_code, result.stdout) == (1, "")
    lines = result.stderr.splitlines()
    assert len(lines) >= 2
    assert all(line.startswith(f"{config_path}:") for line in lines)


def test_warnings_go_to_stderr_and_are_refused_only_by_strict(
    rrdns: Rrdns, config_path: Path
) -> None:
    text = config_path.read_text()
    config_path.write_text(text.replace("mx1: {role: primary}", "mx1: {role: primary, ttl: 1h}"))
    result = rrdns("check-config")
    assert result.exit_code == 0
    assert "warning: zones.example.com.hosts.mx1" in result.stderr
    assert "valid" in result.stdout
    strict = rrdns("check-config", "--strict")
    assert strict.exit_code == 1
    assert "--strict" in strict.stderr


@pytest.mark.parametrize(("others", "said"), [("", True), (", 192.0.2.1", False)])
def test_a_server_that_names_only_itself_sends_no_queries(
    rrdns: Rrdns, config_path: Path, others: str, said: bool
) -> None:
    text = config_path.read_text()
    config_path.write_text(f"{text}other_servers: ['127.0.0.1:5399'{others}]\n")
    result = rrdns("check-config")
    assert ("warning: other_servers: this is the server's own address" in result.stderr) is said


@pytest.mark.parametrize(
    ("line", "place"),
    [
        ("peers: {servers: ['127.0.0.1:5399']}", "9: warning: peers.servers"),
        ("other_servers: ['127.0.0.1:5399']", "1: warning: other_servers"),
    ],
)
def test_the_warning_about_peers_names_the_key_as_written(rrdns, config_path, line, place):
    config_path.write_text(f"\n{line}\n{config_path.read_text()}")
    assert f":2:{place}: this is the server's own address" in rrdns("check-config").stderr


@pytest.mark.parametrize("name", ["none.yaml", "."])
def test_a_file_that_cannot_be_read_is_reported_in_one_line(
    rrdns: Rrdns, tmp_path: Path, name: str
) -> None:
    path = tmp_path / name
    result = rrdns("check-config", "-c", str(path))
    assert (result.exit_code, result.stdout) == (2, "")
    (line,) = result.stderr.splitlines()
    assert str(path) in line


@pytest.mark.parametrize(
    "arguments",
    [("-c", "{}", "check-config"), ("check-config", "-c", "{}"), ("check-config", "--config={}")],
)
def test_the_configuration_is_named_before_or_after_the_verb(
    rrdns: Rrdns, config_path: Path, arguments: tuple[str, ...]
) -> None:
    here = [argument.format(config_path) for argument in arguments]
    assert rrdns(*here, env={"RRDNS_CONFIG": "/nowhere"}).exit_code == 0


def test_a_list_that_a_server_would_hold_back_is_a_warning(rrdns: Rrdns, config_path: Path) -> None:
    directory = config_path.parent
    text = config_path.read_text().replace("state_directory: null", "state_directory: .")
    config_path.write_text(f"{text}  - {{file: listed.txt}}\n")
    names = [f"customer{number}.test\n".encode() for number in range(100)]
    ListFiles(directory).replace("listed.txt", names)
    for count, said in ((100, None), (80, None), (50, "50 of 100 domains are gone")):
        (directory / "listed.txt").write_bytes(b"".join(names[:count]))
        result = rrdns("check-config")
        assert result.exit_code == 0
        assert ("held back" in result.stderr) == (said is not None)
        assert said is None or f"listed.txt:1:1: warning: held back: {said}" in result.stderr


def _with_saved_list(config_path: Path, item: str, source: str, names: list[bytes]) -> Path:
    """Add a source whose last good list has `names`; return the file that it reads."""
    text = config_path.read_text().replace("state_directory: null", "state_directory: .")
    export = config_path.with_name("listed.txt")
    config_path.write_text(f"{text}  - {item.replace('EXPORT', repr(str(export)))}\n")
    ListFiles(config_path.parent).replace(source, names)
    return export


@pytest.mark.parametrize(("end", "status"), [("customer970.te", 0), ("Fatal error: no memory", 1)])
def test_a_file_that_ends_badly_is_said_to_be_held_back(rrdns, config_path, end, status):
    export = _with_saved_list(config_path, "file: listed.txt", "listed.txt", THOUSAND)
    export.write_bytes(b"".join(THOUSAND[:970]) + end.encode())
    result = rrdns("check-config", "--json")
    assert result.exit_code == status
    assert "listed.txt:1:1: warning: held back: 30 of 1000 domains are gone" in result.stderr
    for output in result.stderr, result.stdout:
        assert f"the list ends badly (line 971: {end})" in output


@pytest.mark.parametrize(
    ("count", "end", "reason"),
    [(970, b"", None), (970, b"Killed\n", "(line 971: Killed)"), (0, b"", "all 1000 domains")],
)
def test_a_fetched_list_that_would_be_held_back_fails_strict(
    rrdns, config_path, count, end, reason
):
    export = _with_saved_list(config_path, CAT, "cat", [b"+default\n", *THOUSAND, b"*\n"])
    export.write_bytes(b"".join(THOUSAND[:count]) + end)
    result = rrdns("check-config", "--fetch")
    assert result.exit_code == 0
    assert ("cat would be held back" in result.stderr) is bool(reason)
    assert reason is None or reason in result.stderr
    assert rrdns("check-config", "--fetch", "--strict").exit_code == bool(reason)


@pytest.mark.parametrize(("name", "status"), [("bücher.test", 1), ("müller.test", 0)], ids=ascii)
def test_a_fetched_line_in_latin_1_fails_only_for_a_served_domain(rrdns, config_path, name, status):
    export = _with_saved_list(config_path, CAT, "cat", [b"+default\nxn--bcher-kva.test\n*\n"])
    export.write_bytes(f"a.test\n{name}\n".encode("latin-1"))
    result = rrdns("check-config", "--fetch")
    assert (result.exit_code, "not UTF-8" in result.output) == (status, True)
    assert ("the list lacks xn--bcher-kva.test" in result.stderr) is bool(status)


def test_the_files_of_the_audit_are_checked(rrdns: Rrdns, config_path: Path) -> None:
    config_path.write_text(f"{config_path.read_text()}audit: {{file: customers.txt}}\n")
    done = rrdns("check-config")
    assert (done.exit_code, "audit.file: cannot read " in done.stderr) == (0, True)
    (config_path.parent / "customers.txt").write_text("a.test\nb c d\ne.test gold\n")
    (config_path.parent / "audit-exceptions.txt").write_text("a.test nothing\n")
    warnings = [
        line.partition("warning: ")[2] for line in rrdns("check-config").stderr.splitlines()
    ]
    assert [line[:26] for line in warnings] == [
        "'nothing' is not a finding",
        "write one domain per line,",
        "there is no profile 'gold'",
    ]


def test_files_that_are_read_later_are_looked_for(rrdns: Rrdns, config_path: Path) -> None:
    (config_path.parent / "tell").touch()
    config_path.write_text(f"""{config_path.read_text()}\
  - {{sql: {{url: "postgresql://a@127.0.0.1:1/b", password_file: one, query: select 1}}}}
  - {{url: {{url: "http://127.0.0.1:1/", headers_file: two}}}}
  - {{command: {{run: [./three]}}}}
  - {{command: {{run: [cat, domains]}}}}
alerts: {{command: [./tell], url: {{url: "http://127.0.0.1:1/", headers_file: four}}}}
cluster: {{etcd: {{endpoints: "https://127.0.0.1:1", ca: five}}}}
""")
    done = rrdns("check-config")
    assert done.exit_code == 0
    warnings = [line for line in done.stderr.splitlines() if "warning: cannot read " in line]
    names = [
        line.removesuffix(": No such file or directory").rpartition("/")[2] for line in warnings
    ]
    assert names == ["one", "two", "three", "five", "four"]


def test_lists_of_others_are_fetched_on_demand(rrdns: Rrdns, config_path: Path) -> None:
    rest = config_path.read_text()
    item = "  - {command: {run: [printf, 'a.test b.test\\nb.test']}}\n"
    config_path.write_text(f"{rest}{item}")
    result = rrdns("check-config")
    assert result.exit_code == 0
    assert result.stdout.endswith("2 domains, and those of 1 program (not fetched)\n")
    result = rrdns("check-config", "--fetch")
    assert result.exit_code == 0
    assert "printf: 1 domain; 1 name is left out: line 1: " in result.stdout
    assert result.stdout.endswith("3 domains\n")
    config_path.write_text(f"{rest}{item}  - {{command: {{run: ['false']}}}}\n")
    result = rrdns("check-config", "--fetch")
    assert result.exit_code == 1
    assert "false: it exited with status 1" in result.stderr


@pytest.mark.parametrize(
    ("section", "words"),
    [
        ("alerts: {url: {file: empty}}", "empty: holds no URL"),
        ("health: {command: [/no/such/plugin]}", "cannot run /no/such/plugin"),
        ("health: {command: [no-such-plugin]}", "cannot run no-such-plugin"),
        ('health: {command: [sh, -c, "exit 0"]}', ""),
    ],
)
def test_what_would_fail_only_when_used_is_reported(rrdns, config_path, section, words):
    config_path.with_name("empty").touch(0o600)
    config_path.write_text(f"""\
nodes: {{filter1: 192.0.2.11, filter2: 192.0.2.21}}
delegated: {{nameservers: [ns1.example.com, ns2.example.com], hosts: [a.test, b.test]}}
{section}
""")
    result = rrdns("check-config", "--strict")
    assert (result.exit_code, words in result.stderr) == (1 if words else 0, True), result.stderr


async def test_a_failed_fetch_is_not_advised_to_fetch(stage):
    here = stage.path.parent
    (here / "state").mkdir()
    (here / "old.txt").write_bytes(b"".join(THOUSAND))
    stage.write("127.0.4.1", check="none")
    text = stage.path.read_text().replace("state_directory: null", "state_directory: state")
    stage.path.write_text(f"{text}  - file: old.txt\n")
    async with stage.running():
        pass
    stage.path.write_text(f"{text}  - command: {{run: ['false']}}\n")

    async def errors(*options):
        arguments = ["check-config", "-c", str(stage.path), *options]
        return (await asyncio.to_thread(CliRunner().invoke, cli, arguments)).stderr

    assert "or it is refused: test them with --fetch\n" in await errors()
    failed = await errors("--fetch")
    assert "a reload must fetch the changed lists, or it is refused\n" in failed
    assert "false: it exited with status 1" in failed
