"""The shipped agent on a real Postfix, alone and under its systemd unit."""

import os
import re
import runpy
import shlex
import shutil
import smtplib
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.machines.ports import free_port
from support.machines.processes import background
from support.machines.programs import require_namespaces, require_program, without_root_privileges
from support.machines.systemd import systemd_machine
from support.servers import forking
from support.servers.serving import run
from support.waiting import wait_until

AGENT = Path(__file__).parents[2] / "agent/rrdns-agent"
MAIN = """\
compatibility_level = 3.6
queue_directory = {root}/spool
data_directory = {root}/data
myhostname = mx1.example.com
inet_interfaces = 127.0.0.1
inet_protocols = ipv4
mydestination =
alias_maps =
relay_domains = customer.test
relayhost = [127.0.0.1]:{customer}
smtpd_peername_lookup = no
smtp_dns_support_level = disabled
smtp_connection_cache_on_demand = no
maillog_file = /dev/stdout
content_filter = scan:[127.0.0.1]:{filter}
"""
MASTER = """\
127.0.0.1:{public} inet n - n - - smtpd
127.0.0.1:{reinjection} inet n - n - - smtpd -o content_filter=
scan unix - - n - 1 smtp
relay unix - - n - - smtp
retry unix - - n - - error
defer unix - - n - 0 bounce
flush unix n - n 1000? 0 flush
qmgr unix n - n 300 1 qmgr
cleanup unix n - n - 0 cleanup
rewrite unix - - n - - trivial-rewrite
anvil unix - - n - 1 anvil
proxymap unix - - n - - proxymap
postlog unix-dgram n - n - 1 postlogd
"""
STUCK = "down # mail is stuck:"


@pytest.fixture
def start_node():
    with ExitStack() as stack:
        yield lambda settings: stack.enter_context(running_postfix(settings))


@pytest.fixture
def node(start_node):
    return start_node("")


@contextmanager
def running_postfix(settings):
    """Postfix with a content filter that is not running, and an unreachable customer server."""
    postfix = require_program("postfix")
    require_namespaces()
    # Postfix's user may not enter pytest's directories.
    with tempfile.TemporaryDirectory(prefix="rrdns-agent-") as directory:
        root = Path(directory)
        root.chmod(0o755)
        for name in ("config", "spool", "data"):
            (root / name).mkdir()
        shutil.chown(root / "data", "postfix")
        ports = {name: free_port() for name in ("public", "reinjection", "filter", "customer")}
        main = (MAIN + settings).format(root=root, **ports)
        write_config(root / "config", main, MASTER.format(**ports))
        config = ["-c", str(root / "config")]
        subprocess.run([postfix, *config, "check"], capture_output=True, check=True)
        daemons = subprocess.check_output(
            [require_program("postconf"), "-dh", "daemon_directory"], text=True
        )
        master = [f"{daemons.strip()}/master", "-i", *config]
        with background(["unshare", "--pid", "--fork", "--kill-child", *master], root / "log") as p:
            p.wait_for_output("daemon started")
            yield SimpleNamespace(root=root, config=root / "config", **ports)
            p.kill()


def write_config(directory, main, master):
    for name, text in (("main.cf", main), ("master.cf", master)):
        (directory / name).write_text(text)
        # Backdate the file, because Postfix waits while a configuration file has a very recent
        # mtime.
        os.utime(directory / name, (1e9, 1e9))


@contextmanager
def filter_on(port, serve):
    """Run a stand-in for the filter, which calls `serve` with each connection."""

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True

        def finish_request(self, request, client_address):
            with suppress(OSError):
                serve(request)

    with Server(("127.0.0.1", port), None) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        try:
            yield
        finally:
            server.shutdown()


def greets(connection):
    connection.sendall(b"220-filter\r\n220 ready\r\n")


def hangs(connection):
    connection.recv(1)


@contextmanager
def agent(node, *options):
    """Run the agent, and yield a function that waits for a reply that matches a pattern."""
    command = [sys.executable, "-I", str(AGENT), "--listen=127.0.0.1", "--port=0"]
    command += [f"--config={node.config}", f"--drain-file={node.root}/drain", "--interval=0.05"]
    with background([*command, *options], node.root / "agent.log") as program:
        port = int(re.search(r"port (\d+)", program.wait_for_output("listening on"))[1])

        def ask():
            with socket.create_connection(("127.0.0.1", port), 20) as connection:
                return connection.recv(4096).decode()

        yield lambda pattern: wait_until(lambda: re.fullmatch(f"{pattern}\n", ask()), 60, pattern)


def send(port, count=1):
    with smtplib.SMTP("127.0.0.1", port, "sender.test", timeout=60) as client:
        for _ in range(count):
            client.sendmail("a@sender.test", ["b@customer.test"], "Subject: test\n\nHello\n")


def once(config, *options, prefix=()):
    result = run([*prefix, *forking.AGENT, "--once", f"--config={config}", *options])
    return result.returncode, (result.stdout + result.stderr).strip()


def test_dead_hung_and_refusing_filters_are_down(node):
    down = f"down # filter 127.0.0.1:{node.filter}"
    with agent(node, "--timeout=0.5") as replies:
        replies(f"{down}: Connection refused")
        with filter_on(node.filter, hangs):
            replies(f"{down}: no greeting within 0.5 s")
        with filter_on(node.filter, lambda connection: connection.sendall(b"421 no\x1b\r\n")):
            replies(rf"{down}: 421 no\?")
        with filter_on(node.filter, lambda connection: connection.sendall(b"220-a\r\n554 b\r\n")):
            replies(f"{down}: 554 b")
        with filter_on(node.filter, greets):
            replies("up ready # filter queue is empty")
            (node.root / "drain").write_text("kernel update\nup\n")
            replies("drain # kernel update")
            (node.root / "drain").unlink()
            replies("up ready # .*")


def test_stuck_mail_is_down_but_a_customers_outage_is_not(node):
    def deferred():
        return sum(path.is_file() for path in (node.root / "spool/deferred").rglob("*"))

    with filter_on(node.filter, greets):
        send(node.reinjection, 3)
        send(node.public)
        wait_until(lambda: deferred() == 4, 60, "all mail is deferred")
        with agent(node, "--max-age=0.001", "--min-messages=2") as replies:
            replies(r"up ready # 1 queued for the filter, oldest \d+ s")
            send(node.public)
            replies(r"down # mail is stuck: 2 queued for the filter, oldest \d+ s")
        wait_until(lambda: deferred() == 5, 60, "all mail is deferred")
        code, reply = once(node.config, "--min-messages=2")
        assert (code, reply.partition(",")[0]) == (0, "up ready # 2 queued for the filter")
        assert "2 queued" in once(node.config, f"--filter=localhost:{node.filter}")[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    "setting",
    [
        "smtpd_sender_restrictions = check_sender_access static:{{FILTER scan:localhost:{filter}}}",
        "header_checks = regexp:{{ {{/^Subject:/ FILTER scan:[127.0.0.1]:{filter}}} }}",
    ],
)
def test_mail_of_a_filter_action_is_counted(start_node, setting):
    node = start_node(f"content_filter =\n{setting}\n")
    send(node.public, 2)
    wait_until(lambda: len(list(node.root.glob("spool/deferred/*/*"))) == 2, 60, "deferred mail")
    with filter_on(node.filter, greets):
        for options in ([], [f"--filter=127.0.0.1:{node.filter}"]):
            code, reply = once(node.config, "--max-age=0.001", "--min-messages=2", *options)
            assert (code, reply.partition(",")[0]) == (2, f"{STUCK} 2 queued for the filter")


@pytest.mark.slow
def test_busy_filter_that_takes_mail_is_up(node):
    send(node.public)
    deferred = node.root / "spool/deferred"
    (message,) = wait_until(lambda: list(deferred.glob("*/*")), 60, "the message is deferred")
    is_hung = threading.Event()

    def mail_comes_and_goes():
        while not is_hung.wait(0.1):
            with suppress(FileNotFoundError):
                (deferred / "COPY").unlink()
                continue
            (deferred / "COPY").hardlink_to(message)

    threading.Thread(target=mail_comes_and_goes).start()
    try:
        with filter_on(node.filter, hangs), agent(node, "--timeout=3") as replies:
            assert replies("(up|down).*")[1] == "up"
            is_hung.set()
            replies("down # .*no greeting within 3 s.*")
    finally:
        is_hung.set()


@pytest.mark.parametrize(
    ("main", "master", "reply"),
    [
        ("", "smtp inet n - n - - smtpd", "up ready # no after-queue filter is configured"),
        (
            "content_filter = lmtp:unix:gone",
            "smtp inet n - n - 1 postscreen\nsmtpd pass - - n - - smtpd",
            "down # filter gone: No such file or directory",
        ),
        (
            "content_filter = lmtp:unix:outgoing\nincoming = lmtp:unix:incoming",
            "smtp inet n - n - - smtpd\n -o content_filter=$incoming\n587 inet n - n - - smtpd",
            "down # filter incoming: No such file or directory",
        ),
        (
            "content_filter = scan:dummy",
            "smtp inet n - n - - smtpd\nscan unix - n n - - pipe user=nobody argv=/bin/true",
            "up ready # not tested: filter scan: it is a pipe to /bin/true",
        ),
        (
            "content_filter = smtp:[127.0.0.1]",
            "smtp inet n - n - - smtpd",
            "up ready # not tested: filter smtp: its address is unknown",
        ),
    ],
)
def test_filter_of_incoming_mail_is_found(tmp_path, main, master, reply):
    require_program("postconf")
    write_config(tmp_path, f"queue_directory = {tmp_path}\n{main}\n", f"{master}\n")
    assert once(tmp_path) == (0 if reply.startswith("up") else 2, reply)


@pytest.fixture
def config(tmp_path):
    """Return a function that configures a Postfix that is not running, and fills one queue."""
    require_program("postconf")

    def write(main="", queue=None, route=None, mode=0o700, requeued=False):
        master = "smtp inet n - n - - smtpd\nscan unix - - y - - lmtp\n"
        master += "relay unix - - n - - smtp\n"
        master += "587 inet n - n - - smtpd -o content_filter=scan:[127.0.0.1]:10026\n"
        write_config(tmp_path, f"queue_directory = {tmp_path}\n{main}\n", master)
        records = [
            ("T", "1000000000"),
            ("A", f"create_time={int(time.time()) if requeued else 1000000000}"),
            ("A", "log_ident=ID"),
            ("M", ""),
            ("N", "text"),
            ("X", ""),
            ("L", route),
            ("E", ""),
        ]
        content = "".join(
            f"{kind}{len(data):c}{data}" for kind, data in records if data is not None
        )
        for number in range(5 if queue else 0):
            file = tmp_path / queue / f"ID{number}"
            file.parent.mkdir(exist_ok=True)
            file.write_text(content)
            file.chmod(mode)
            os.utime(file, (1e9, 1e9))
        return tmp_path

    return write


MAILSCANNER = "header_checks = regexp:{ {/^Received:/ HOLD} }"


@pytest.mark.parametrize(
    ("mail", "options", "stage"),
    [
        ({"queue": "incoming"}, [], "queue manager"),
        ({"queue": "incoming", "mode": 0o600}, [], None),
        ({"queue": "deferred"}, [], None),
        ({"queue": "hold"}, [], None),
        ({"queue": "hold"}, ["--filter=hold"], "filter"),
        ({"queue": "hold", "main": MAILSCANNER}, [], "filter"),
        ({"queue": "hold", "main": MAILSCANNER.replace("Received", "Subject")}, [], None),
        ({"queue": "deferred", "route": "scan:[127.0.0.1]:10026"}, [], None),
        ({"queue": "deferred", "route": "smtp:[relay.example.net]:25"}, [], None),
        ({"queue": "deferred", "route": "scan:unix:/scan.sock"}, [], "filter"),
        ({"queue": "active", "route": "scan:unix:/scan.sock"}, [], "filter"),
        ({"queue": "incoming", "route": "scan:unix:/scan.sock", "mode": 0o600}, [], None),
        (
            {"queue": "deferred", "route": "own:", "main": "content_filter = own:"},
            ["--filter=relay"],
            "filter",
        ),
    ],
)
def test_which_old_mail_is_stuck(config, mail, options, stage):
    code, reply = once(config(**mail), *options)
    if stage is None:
        assert (code, reply) == (0, "up ready # no after-queue filter is configured")
    else:
        assert (code, reply.partition(",")[0]) == (2, f"{STUCK} 5 queued for the {stage}")


def test_requeued_mail_waits_for_the_filter_since_the_requeue(config):
    code, reply = once(config(queue="active", route="scan:unix:/scan.sock", requeued=True))
    assert (code, reply.partition(",")[0]) == (0, "up ready # 5 queued for the filter")


def test_named_filter_turns_off_the_guess_from_the_queue(config):
    directory = config(queue="deferred", route="scan:unix:/other")
    assert once(directory, "--filter=/gone") == (
        2,
        "down # filter /gone: No such file or directory",
    )


@pytest.mark.parametrize("name", ["127.0.0.1", "10024", "amavis"])
def test_filter_that_names_nothing_is_an_error(config, name):
    message = f"master.cf has no transport {name}: use --filter HOST:PORT"
    assert once(config(), f"--filter={name}") == (3, message)


def test_named_transport_is_checked_at_its_configured_address(config):
    reply = "down # filter gone: No such file or directory"
    assert once(config("content_filter = scan:unix:gone"), "--filter=scan") == (2, reply)


def test_socket_in_the_chroot_is_found(config, monkeypatch):
    monkeypatch.chdir(directory := config("content_filter = scan:unix:/s"))
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind("s")
        listener.listen()
        _, reply = once(directory, "--timeout=0.1")
    assert reply == "down # filter /s: no greeting within 0.1 s"


def test_missing_queue_is_an_error(config, tmp_path):
    code, output = once(config(f"queue_directory = {tmp_path}/elsewhere"))
    assert code == 3
    assert "cannot read the queue" in output


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_drain_reason_may_come_from_any_editor(config, tmp_path, encoding):
    (tmp_path / "drain").write_text("neuer Lüfter\r\nmore\r\n", encoding)
    assert once(config(), f"--drain-file={tmp_path}/drain") == (2, "drain # neuer Lüfter")


@pytest.mark.parametrize(
    ("name", "cause"), [("closed", "cannot look for"), ("deferred", "cannot read the queue")]
)
def test_agent_is_not_up_about_a_directory_that_it_cannot_read(config, tmp_path, name, cause):
    config(queue="active")
    (tmp_path / name).mkdir(0)
    drain = f"--drain-file={tmp_path}/closed/drain"
    code, reply = once(tmp_path, drain, prefix=without_root_privileges())
    (tmp_path / name).rmdir()
    assert code == 3
    assert reply.startswith(f"# cannot tell: {cause}")


@pytest.mark.parametrize(
    ("scripts", "code", "reply"),
    [
        (["echo OK"], 0, "up ready # no after-queue filter is configured"),
        (["echo old signatures; exit 1"], 0, "up ready # sh: old signatures"),
        (["exit 0", "echo 'dead | time=1s'; echo more; exit 2"], 2, "down # sh: dead"),
        (["echo usage; exit 3"], 3, "# cannot tell: sh: usage"),
        (["exit 3", "exit 2"], 2, "down # sh: exit status 2; cannot tell: sh: exit status 3"),
    ],
)
def test_plugins_decide_by_their_exit_status(config, scripts, code, reply):
    checks = [f"--check={shlex.join(['sh', '-c', script])}" for script in scripts]
    assert once(config(), *checks) == (code, reply)


@pytest.mark.parametrize("command", ["yes", "sh -c 'sleep 600; exit 0'"])
def test_plugin_that_hangs_is_down(config, command):
    reply = f"down # {command.split()[0]}: no result within 0.1 s"
    assert once(config(), f"--check={command}", "--timeout=0.1") == (2, reply)


def test_missing_plugin_is_an_error(config):
    assert once(config(), "--check=/gone -H a") == (3, "--check: /gone is not an executable file")


def test_old_success_of_a_hung_check_does_not_count():
    module = runpy.run_path(str(AGENT))
    options = SimpleNamespace(interval=3600, timeout=1)
    check = module["Check"]("the queue", lambda: module["Report"]("up ready"), options)
    assert check.has_run.wait(60)
    assert check.report() == ("up ready", "")
    check._finished_at -= 86_400
    assert check.report() == ("", "cannot tell: the check of the queue hangs")


def test_unreadable_configuration_is_an_error(tmp_path):
    require_program("postconf")
    code, output = once(tmp_path)
    assert code == 3
    assert f"{tmp_path}/main.cf" in output


@pytest.mark.parametrize(
    "option",
    ["--filter=localhost:99999", "--interval=0", "--min-messages=0", "--check=", "--check=it's"],
)
def test_bad_option_is_refused(tmp_path, option):
    code, output = once(tmp_path, option)
    assert code == 3
    assert option.partition("=")[0] in output.splitlines()[-1]


def test_usage_error_of_the_service_exits_with_2():
    assert run([*forking.AGENT, "--port=65536"]).returncode == 2


def pongs(connection):
    with connection.makefile("rb") as request:
        if request.readline() == b"PING SPAMC/1.5\r\n":
            connection.sendall(b"SPAMD/1.5 0 PONG\r\n")


def with_pipe(directory, command):
    master = f"smtp inet n - n - - smtpd\nscan unix - n n - - pipe user=nobody\n  argv={command}\n"
    write_config(directory, f"queue_directory = {directory}\ncontent_filter = scan\n", master)
    return directory


def test_spamd_behind_a_pipe_is_tested(tmp_path):
    require_program("postconf")
    port = free_port()
    spamc = f"/usr/bin/spamc -F /dev/null -u ${{user}} -d 127.0.0.1 -p {port}"
    with_pipe(tmp_path, f"{spamc} -f -e /usr/sbin/sendmail -oi -f ${{sender}} ${{recipient}}")
    down = f"down # spamd 127.0.0.1:{port}"
    assert once(tmp_path) == (2, f"{down}: Connection refused")
    with filter_on(port, pongs):
        assert once(tmp_path) == (0, "up ready # filter queue is empty")
    with filter_on(port, greets):
        assert once(tmp_path, "--filter=scan") == (2, f"{down}: 220-filter")


def test_spamd_socket_that_is_closed_to_the_agent_is_not_down(tmp_path):
    require_program("postconf")
    (path := tmp_path / "spamd").touch(0)
    with_pipe(tmp_path, f"/usr/bin/spamc -F /dev/null -U {path}")
    reply = f"up ready # not tested: filter scan: the agent has no access to {path}"
    assert once(tmp_path, prefix=without_root_privileges()) == (0, reply)


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        (["--filter=scan"], "not tested: filter scan: it is a pipe to /bin/scan"),
        (["--check=true"], "not tested: filter scan: it is a pipe to /bin/scan"),
        (["--filter=scan", "--check=true"], "filter queue is empty"),
    ],
)
def test_only_a_plugin_for_the_named_filter_replaces_its_test(tmp_path, options, reason):
    require_program("postconf")
    assert once(with_pipe(tmp_path, "/bin/scan"), *options) == (0, f"up ready # {reason}")


@pytest.fixture
def exim(tmp_path, monkeypatch):
    """A fake Exim, as the real one conflicts with Postfix: `-bP NAME` prints the file NAME.

    The tests give it the output of version 4.96.
    """
    program = tmp_path / "exim4"
    program.write_text('#!/bin/sh\ncat "$2/$4"\n')
    program.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")

    def configure(transports, routers="", logs="message_logs"):
        (tmp_path / "spool_directory").write_text(f"spool_directory = {tmp_path}\n{logs}\n")
        (tmp_path / "transports").write_text(f"\nout transport:\nport = smtp\n\n{transports}")
        (tmp_path / "routers").write_text(f"\ncustomer router:\ntransport = out\n\n{routers}")

    return configure


@pytest.mark.parametrize("transport", ["amavis", "out"])
def test_exims_router_may_give_the_filters_port(exim, tmp_path, transport):
    port = free_port()
    route = f"transport = {transport}\nroute_list = * 127.0.0.1::{port}\n"
    exim("amavis transport:\nport = smtp\n", f"amavis router:\n{route}")
    (tmp_path / "msglog").mkdir()
    (tmp_path / "msglog/1pAAAA-000000-00").write_text("b@c.test R=customer T=out defer (111)\n")
    (tmp_path / "msglog/1pAAAA-000001-00").write_text(
        f"b@c.test R=amavis T={transport} defer (1)\n"
    )
    reply = once(tmp_path, "--mta=exim")[1].partition(",")[0]
    assert reply == f"down # filter 127.0.0.1:{port}: Connection refused; 1 queued for the filter"


@pytest.mark.parametrize(
    ("name", "is_used", "reply"),
    [
        ("scan", True, "down # spamd /gone: No such file or directory"),
        ("scan", False, "up ready # no after-queue filter is configured"),
        ("spamcheck", False, "up ready # not tested: filter spamcheck: its address is unknown"),
    ],
)
def test_exims_spamd_counts_only_if_a_router_leads_to_it(exim, tmp_path, name, is_used, reply):
    options = "transport_filter = /usr/bin/spamc -F /dev/null -U /gone\n"
    options += "command = /usr/sbin/exim4 -oMr scanned -bS\nuse_bsmtp\n"
    exim(f"{name} transport:\n{options}", f"scan router:\ntransport = {name}\n" * is_used)
    assert once(tmp_path, "--mta=exim")[1] == reply


def test_exim_without_message_logs_is_an_error(exim, tmp_path):
    exim("amavis transport:\nport = smtp\n", logs="no_message_logs")
    message = "cannot see which mail waits for the filter: turn on message_logs"
    assert once(tmp_path, "--mta=exim") == (3, message)


@pytest.mark.parametrize("logs", ["msglog", "named-queue/msglog"])
def test_exim_counts_only_mail_that_the_filter_deferred(exim, tmp_path, logs):
    port = free_port()
    exim(f"amavis transport:\nhosts = 127.0.0.1\nport = {port}\n")
    (tmp_path / logs).mkdir(parents=True)
    for number, line in enumerate([
        "b@customer.test R=amavis T=amavis defer (111): Connection refused",
        "b@customer.test R=amavis T=amavis defer (-54): retry time not reached for any host",
        "b@customer.test R=customer T=out defer (111): Connection refused",
        "Received from a@sender.test",
    ]):  # fmt: skip
        (tmp_path / f"{logs}/1pAAAA-00000{number}-00").write_text(f"2022-12-27 13:00:00 {line}\n")
    with filter_on(port, greets):
        code, reply = once(tmp_path, "--mta=exim", "--min-messages=2")
    assert (code, reply.partition(",")[0]) == (2, "down # mail is stuck: 2 queued for the filter")


def test_all_of_exims_queue_may_wait_for_mailscanner(exim, tmp_path):
    exim("", logs="no_message_logs")
    options = ("--mta=exim", "--filter=hold", "--min-messages=2")
    assert once(tmp_path, *options) == (0, "up ready # filter queue is empty")
    (tmp_path / "input/A").mkdir(parents=True)
    for name in ("1pAAAA-000000-00", "A/1pAAAA-000001-00"):
        for part in "HD":
            (tmp_path / f"input/{name}-{part}").touch()
    code, reply = once(tmp_path, *options)
    assert (code, reply.partition(",")[0]) == (2, "down # mail is stuck: 2 queued for the filter")


@pytest.mark.slow
def test_unit_reads_the_queue_of_debians_postfix(node, tmp_path):
    send(node.public)
    deferred = node.root / "spool/deferred"
    (message,) = wait_until(lambda: list(deferred.glob("*/*")), 60, "the message is deferred")
    with systemd_machine(tmp_path) as machine:
        shutil.copy(AGENT, machine.path("/usr/local/bin"))
        shutil.copy(f"{AGENT}@.service", machine.path("/etc/systemd/system"))
        machine.path("/etc/postfix/main.cf").write_text(
            f"content_filter = smtp-amavis:[127.0.0.1]:{node.filter}\n"
        )
        machine.run("install", "-d", "-o", "postfix", "-m", "700", "/var/spool/postfix/deferred")
        queued = shutil.copy(message, machine.path("/var/spool/postfix/deferred"))
        shutil.chown(queued, "postfix")
        machine.path("/etc/default/rrdns-agent").write_text(
            "OPTIONS=\"--check '/usr/bin/test scanner = dead'\"\n"
        )
        machine.run("systemctl", "daemon-reload")
        machine.run("systemctl", "start", "rrdns-agent@postfix")

        def ask():
            return machine.run("bash", "-c", "cat </dev/tcp/127.0.0.1/2599", good=False)

        report = r"refused; 1 queued for the filter, .*; test: exit status 1"
        wait_until(lambda: re.search(report, ask()), 60, "the agent's report")
        machine.path("/run/rrdns-agent/drain").touch()
        machine.run("systemctl", "restart", "rrdns-agent@postfix")
        wait_until(lambda: ask().startswith("drain #"), 60, "the drain outlives a restart")
