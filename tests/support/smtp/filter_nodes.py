"""Real Postfix and rspamd, set up as docs/filter-nodes.md says, in a network namespace."""

import os
import shutil
import subprocess
from pathlib import Path

from support.machines.netns import Namespace
from support.machines.processes import Background
from support.machines.programs import require_program
from support.waiting import wait_until
from tools.fences import ROOT, fences

MANUAL = ROOT / "docs/filter-nodes.md"
CUSTOMER_DOMAIN = "customer.test"
# All mail that the manual's settings do not discard is delivered to one mailbox file.
MAIN_CF = """\
compatibility_level = 3.6
queue_directory = {directory}/spool
data_directory = {directory}/data
maillog_file = /dev/stdout
myhostname = {name}.example.com
inet_interfaces = {address}
inet_protocols = ipv4
mynetworks = 127.0.0.0/8
mydestination =
alias_maps =
smtpd_peername_lookup = no
smtp_dns_support_level = disabled
message_size_limit = 100000
default_transport = virtual
relay_transport = virtual
virtual_mailbox_domains =
virtual_mailbox_base = {directory}/mail
virtual_mailbox_maps = static:mailbox
virtual_uid_maps = static:65534
virtual_gid_maps = static:65534
"""
MASTER_CF = """\
{address}:25 inet n - n - - smtpd
postlog unix-dgram n - n - 1 postlogd
qmgr unix n - n 300 1 qmgr
showq unix n - n - - showq
cleanup unix n - n - 0 cleanup
rewrite unix - - n - - trivial-rewrite
anvil unix - - n - 1 anvil
scache unix - - n - 1 scache
proxymap unix - - n - - proxymap
flush unix n - n - 0 flush
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
retry unix - - n - - error
smtp unix - - n - - smtp
discard unix - - n - - discard
virtual unix - n n - - virtual
"""


def from_manual(path: str) -> str:
    """Return the block of the manual whose first line is a comment with this path."""
    (text,) = (block.text for block in fences(MANUAL) if block.text.startswith(f"# {path}\n"))
    return text


class Daemon:
    """A program that listens in the namespace, and that a test can kill and start again."""

    def __init__(self, inside: Namespace, command: list[str], directory: Path, endpoint: str):
        self.directory = directory
        self.endpoint = endpoint
        self._inside = inside
        # The end of a PID namespace's first process also ends the workers.
        self._command = inside.command("unshare", "--pid", "--fork", "--kill-child", *command)
        self._program: Background | None = None

    @property
    def log(self) -> str:
        return self._program.output

    def start(self) -> None:
        self._program = Background(self._command, self.directory / "log")

        def is_ready() -> bool:
            assert self._program.process.poll() is None, self.log
            return self._is_listening()

        wait_until(is_ready, 90, f"{self.directory.name} listens on {self.endpoint}")

    def kill(self) -> None:
        if self._program is not None:
            self._program.kill()
            wait_until(lambda: not self._is_listening(), 30, f"{self.endpoint} is closed")

    def _is_listening(self) -> bool:
        return self.endpoint in self._inside.run("ss", "--listening", "--tcp", "--numeric").split()


def rspamd(inside: Namespace, directory: Path, port: int) -> Daemon:
    """Configure rspamd with its packaged rules, as a milter on a port of loopback."""
    program = require_program("rspamd")
    local = directory / "local.d"
    local.mkdir(parents=True)
    shutil.chown(directory, "_rspamd")
    files = {
        # Compiling the rules and the public suffix list would take longer than the tests.
        "options.inc": f'disable_hyperscan = true;\nurl_tld = "{local}/suffixes";\n'
        'dns { nameserver = ["127.0.0.1"]; timeout = 0.1s; retransmits = 1; }\n',
        "suffixes": "com\ntest\n",
        "worker-proxy.inc": f'bind_socket = "127.0.0.1:{port}";\n'
        'upstream "local" { default = yes; self_scan = yes; }\n',
        "worker-normal.inc": "enabled = false;\n",
        "worker-controller.inc": "enabled = false;\n",
        "fuzzy_check.conf": "enabled = false;\n",
        "rbl.conf": "enabled = false;\n",
    }
    for name in ("settings.conf", "logging.inc", "classifier-bayes.conf"):
        files[name] = from_manual(f"/etc/rspamd/local.d/{name}")
    files["logging.inc"] += 'type = "console";\n'
    for name, text in files.items():
        (local / name).write_text(text)
    paths = [f"--var={name}={directory}" for name in ("LOCAL_CONFDIR", "DBDIR", "RUNDIR")]
    command = [program, "--no-fork", "--user=_rspamd", "--group=_rspamd", *paths]
    return Daemon(inside, command, directory, f"127.0.0.1:{port}")


def postfix(inside: Namespace, directory: Path, address: str, **settings: str) -> Daemon:
    """Configure Postfix on port 25 of an address; `settings` are added to main.cf."""
    program = require_program("postfix")
    for name in ("etc", "spool", "data", "mail"):
        (directory / name).mkdir(parents=True, exist_ok=True)
    shutil.chown(directory / "data", "postfix")
    shutil.chown(directory / "mail", 65534)
    main = MAIN_CF.format(directory=directory, name=directory.name, address=address)
    main += from_manual("/etc/postfix/main.cf").replace(
        "relay_domains =", f"relay_domains = {CUSTOMER_DOMAIN}"
    )
    main += "".join(f"{key} = {value}\n" for key, value in settings.items())
    etc = directory / "etc"
    for name, text in (("main.cf", main), ("master.cf", MASTER_CF.format(address=address))):
        (etc / name).write_text(text)
        # Postfix waits until a file that was just written is a few seconds old.
        os.utime(etc / name, (0, 0))
    inside.run(program, "-c", str(etc), "check")
    query = [require_program("postconf"), "-d", "-h", "daemon_directory"]
    daemons = subprocess.run(query, capture_output=True, text=True, check=True).stdout.strip()
    return Daemon(inside, [f"{daemons}/master", "-i", "-c", str(etc)], directory, f"{address}:25")
