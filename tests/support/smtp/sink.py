"""A real Postfix that takes mail from this machine, by its program or at port 25, into files."""

import os
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from email import message_from_bytes, policy
from email.message import EmailMessage
from pathlib import Path

from support.machines.netns import Namespace
from support.machines.processes import Background
from support.machines.programs import missing, require_program
from support.waiting import DEADLINE_SECONDS

RECIPIENT = "ops@customer.test"
_MAIN = """\
compatibility_level = 3.6
queue_directory = {root}/spool
data_directory = {root}/data
command_directory = /usr/sbin
daemon_directory = {daemons}
mail_owner = postfix
setgid_group = postdrop
myhostname = ns1.example.com
mydestination =
inet_interfaces = loopback-only
inet_protocols = ipv4
mynetworks = 127.0.0.0/8
alias_maps =
alias_database =
local_recipient_maps =
maillog_file = /dev/stdout
smtpd_peername_lookup = no
virtual_mailbox_domains = customer.test
virtual_mailbox_base = {root}/mail
virtual_mailbox_maps = inline:{{ {recipient}=new/ }}
virtual_uid_maps = static:{user}
virtual_gid_maps = static:{user}
virtual_minimum_uid = 1
"""
_MASTER = """\
postlog unix-dgram n - n - 1 postlogd
smtp inet n - n - - smtpd
pickup unix n - n 60 1 pickup
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
rewrite unix - - n - - trivial-rewrite
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
error unix - - n - - error
retry unix - - n - - error
anvil unix - - n - 1 anvil
virtual unix - n n - - virtual
"""


class Mailbox:
    """What the mail server took; `environment` leads the program sendmail to it."""

    def __init__(self, root: Path) -> None:
        self.environment: Mapping[str, str] = {"MAIL_CONFIG": str(root / "config")}
        self._root = root

    def mails(self) -> list[EmailMessage]:
        """Return the mails that came, the first one first."""
        files = sorted(
            (self._root / "mail/new").glob("new/*"), key=lambda one: one.stat().st_mtime_ns
        )
        found = [message_from_bytes(one.read_bytes(), policy=policy.default) for one in files]
        return [one for one in found if isinstance(one, EmailMessage)]


@contextmanager
def mailbox(inside: Namespace) -> Iterator[Mailbox]:
    """Run Postfix in a network namespace; it needs root, and a Debian's users for mail."""
    command = require_program("postfix")
    if os.geteuid() != 0:
        missing("Postfix is started by root")
    asked = ["postconf", "-d", "-h", "daemon_directory"]
    daemons = subprocess.run(
        asked, capture_output=True, text=True, check=True, timeout=DEADLINE_SECONDS
    ).stdout.strip()
    # Postfix's daemons are other users, who may not go below pytest's own directory.
    with tempfile.TemporaryDirectory(prefix="rrdns-mailbox-") as directory:
        root = Path(directory)
        root.chmod(0o755)
        for name in ("config", "spool", "data", "mail"):
            (root / name).mkdir()
        for name in ("data", "mail"):
            subprocess.run(["chown", "postfix", root / name], check=True, timeout=DEADLINE_SECONDS)
        user = (root / "data").stat().st_uid
        main = _MAIN.format(root=root, daemons=daemons, recipient=RECIPIENT, user=user)
        (root / "config/main.cf").write_text(main)
        (root / "config/master.cf").write_text(_MASTER)
        config = str(root / "config")
        subprocess.run(
            [command, "-c", config, "check"],
            check=False,
            capture_output=True,
            timeout=DEADLINE_SECONDS,
        )
        # Postfix leaves its session; as the first process of a namespace it takes all with it.
        first = ["unshare", "--pid", "--fork", "--kill-child", f"{daemons}/master", "-i"]
        running = Background(inside.command(*first, "-c", config), root / "log")
        try:
            running.wait_for_output("daemon started")
            yield Mailbox(root)
        finally:
            running.kill()
