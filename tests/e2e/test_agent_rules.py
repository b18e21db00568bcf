"""The agent's rules, with a stand-in for the MTA and a clock that the test moves."""

import io
import os
import runpy
import socket
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

AGENT = Path(__file__).parents[2] / "agent/rrdns-agent"
NOW = 1e9
UP, DOWN = "up ready", "down"


@pytest.fixture
def module(monkeypatch, tmp_path):
    """Return the agent's globals, which a test may replace; no file of this machine is read."""
    names = runpy.run_path(str(AGENT))["main"].__globals__
    names.update(SPAMC_FILES=[f"{tmp_path}/spamc.conf"], ENVIRONMENT_FILE=f"{tmp_path}/default")
    monkeypatch.setattr(sys, "argv", ["rrdns-agent"])
    return names


@pytest.fixture
def node(module):
    """An agent with the default options and one filter. Its checks run only when called."""
    node = SimpleNamespace(now=NOW, queue={}, filters=[module["parse_filter"]("scan:a:1,b:1")])
    node.message = lambda age, is_waiting=True: module["Message"](is_waiting, node.now - age)
    module["time"] = SimpleNamespace(time=lambda: node.now, monotonic=lambda: node.now)
    module["Check"]._repeat = lambda _: None
    module["Agent"]._read_configuration = lambda _: SimpleNamespace(
        filters=node.filters,
        spool="",
        commands={"pipe": ["spamc"]},
        queue_files=lambda: ((name, name) for name in node.queue),
        read_message=lambda name: node.queue[name],
        unprocessed_times=list,
    )
    node.agent = module["Agent"](module["parse_arguments"]())
    return node


@pytest.mark.parametrize(
    ("ages", "state"),
    [
        ([1, 1, 9999, 1, 1], UP),
        ([9999] * 4, UP),
        ([899, 9999, 9999, 9999, 9999], UP),
        ([901] * 5, DOWN),
        ([1, 1, 901, 901, 901, 901, 901, 1], DOWN),
    ],
)
def test_five_messages_must_be_stuck(node, ages, state):
    node.queue = dict(enumerate(map(node.message, ages)))
    report = node.agent._check_queue()
    assert report.state == state
    assert report.reason.endswith(f"{len(ages)} queued for the filter, oldest {max(ages)} s")


def test_message_is_read_again_until_it_is_routed(node):
    node.queue = {"a": node.message(5, is_waiting=None)}
    assert node.agent._check_queue() == (UP, "")
    node.queue = {"a": node.message(5)}
    assert node.agent._check_queue() == (UP, "1 queued for the filter, oldest 5 s")


@pytest.mark.parametrize(
    ("before", "meanwhile", "state"),
    [(None, None, DOWN), (None, "filter", UP), ("filter", None, DOWN), (None, "customer", DOWN)],
)
def test_silent_filter_is_busy_only_while_it_takes_mail(module, node, before, meanwhile, state):
    def deliver(name):
        node.now += 1
        node.queue.pop(name, None)
        node.agent._check_queue()
        node.now += 1

    def wait_in_vain(*_):
        deliver(meanwhile)
        raise socket.timeout  # noqa: UP041 - as in Python 3.6

    module["connection_error"] = wait_in_vain
    node.queue = {"filter": node.message(1), "customer": module["OTHER_MESSAGE"]}
    node.agent._check_queue()
    deliver(before)
    assert node.agent._check_filters().state == state


def test_mail_that_leaves_does_not_prove_a_silent_spamd(module, node):
    def wait_in_vain(*_):
        node.agent._progress_at = node.now + 1
        raise socket.timeout  # noqa: UP041 - as in Python 3.6

    module["connection_error"] = wait_in_vain
    node.filters[:] = [module["parse_filter"]("pipe")]
    reason = "not tested: filter pipe: spamd localhost:783 is overloaded or hung"
    assert node.agent._check_filters() == (UP, reason)


@pytest.mark.parametrize(("dead", "state"), [("a", UP), ("b", UP), ("ab", DOWN), ("c", DOWN)])
def test_each_filter_needs_one_endpoint_that_works(module, node, dead, state):
    node.filters.append(module["parse_filter"]("c:1"))
    module["connection_error"] = lambda endpoint, *_: "dead" if endpoint[0] in dead else None
    assert node.agent._check_filters().state == state


def test_bypassing_a_dead_filter_takes_effect_at_once(module, node):
    module["connection_error"] = lambda *_: "dead"
    assert node.agent._check_filters().state == DOWN
    node.filters = []
    assert node.agent._check_filters().state == UP


def test_new_filter_is_noticed_within_a_minute(module, node):
    module["connection_error"] = lambda endpoint, *_: "dead" if endpoint[0] == "c" else None
    node.filters = [module["parse_filter"]("c:1")]
    node.now += 60
    assert node.agent._check_filters() == (DOWN, "filter c:1: dead")


@pytest.mark.parametrize(
    ("state", "seconds", "reported"), [(UP, 299, UP), (UP, 301, ""), (DOWN, 86_400, DOWN)]
)
def test_only_a_failure_outlasts_a_hung_check(module, node, state, seconds, reported):
    check = node.agent.checks[0]
    check._report = module["Report"](state)
    node.now += seconds
    assert check.report().state == reported


def test_agent_is_not_up_before_every_check_has_run(module, node, tmp_path):
    module["DRAIN_FILES"] = [f"{tmp_path}/drain"]
    node.agent.checks[0]._report = module["Report"](UP)
    assert node.agent.report() == ("", "starting")


@pytest.mark.parametrize(
    ("words", "file", "endpoints"),
    [
        ("-f -e sendmail -oi -f ${sender} -p 1", "", [("localhost", 783)]),
        ("-fd a,::1 -p7830 -u ${user}", "", [("a", 7830), ("::1", 7830)]),
        ("--dest=a --port 1 --max-size 9 --pipe-to lda -d b", "", [("a", 1)]),
        ("-p 2", "# -d old\n-d a\n--port=1\n", [("a", 2)]),
        ("-F /dev/null", "-d a\n", [("localhost", 783)]),
        ("--socket=/gone", "", ["/gone"]),
    ],
)
def test_spamd_is_found_as_spamc_finds_it(module, tmp_path, words, file, endpoints):
    if file:
        (tmp_path / "spamc.conf").write_text(file)
    assert list(module["spamd_endpoints"](["/usr/bin/spamc", *words.split()])) == endpoints


@pytest.mark.parametrize(
    "words", ["-S", "--ssl", "--new", "-d ${nexthop}", "-p x", "-F /gone", "-U /tmp/gone/spamd"]
)
def test_spamd_that_may_work_only_for_spamc_is_not_tested(module, words):
    with pytest.raises(module["UntestableError"]):
        module["spamd_endpoints"](["spamc", *words.split()])


@pytest.mark.parametrize(
    "line",
    [
        """OPTIONS="--max-age 7 --check 'scan -t 1'\"""",
        """OPTIONS='--max-age 7 \\\n  --check "scan -t 1"'""",
        """OPTIONS="--max-age 7\n--check \\"scan -t 1\\"\"""",
        "OPTIONS=--max-age 7 --check 'scan -t 1'",
    ],
)
def test_once_alone_has_the_settings_of_the_service(module, monkeypatch, tmp_path, line):
    monkeypatch.setattr(os, "environ", dict(os.environ))
    (tmp_path / "default").write_text(f"# It's ours.\nPATH=/opt/mta\n{line}\n#OPTIONS=--new\n")
    sys.argv[1:] = ["--once", "--timeout=1"]
    assert module["parse_arguments"]().check == []
    sys.argv[1:] = ["--once"]
    options = module["parse_arguments"]()
    assert (options.once, options.max_age, options.check) == (True, 7, [["scan", "-t", "1"]])
    assert os.environ["PATH"] == "/opt/mta"


def test_content_of_a_queue_file_is_skipped(module):
    def record(kind, data):
        return kind + bytes([len(data)]) + data

    # The end record shows whether the content is read, which is slow for a large message.
    content = record(b"M", b"") + record(b"E", b"")
    head = record(b"C", b"%5d %5d" % (len(content), 13))
    file = io.BytesIO(head + content + record(b"L", b"scan:") + record(b"E", b""))
    assert dict(module["Postfix"]._records(file))[b"L"] == b"scan:"


def test_exim_is_read_by_amavis_port_and_message_id(module, tmp_path):
    output = {"transports": "scan transport:\nport = 10024\n"}
    module["output_of"] = lambda command: output.get(command[-1], "")
    (log := tmp_path / "1pAAAA-000000-00").write_text("a@b.test R=scan T=scan defer (111)\n")
    # The six digits in base 62 are 1, 51, 10, 10, 10 and 10.
    assert module["Exim"](None, []).read_message(str(log)) == (True, 1_672_148_318)


def test_missing_mta_is_not_taken_for_exim(module):
    module["find_program"] = lambda *_: None
    with pytest.raises(module["SetupError"], match=r"Postfix's postconf nor exim: .* PATH"):
        module["Agent"](module["parse_arguments"]())
