"""Configures the mail programs of a filter node, with the settings of docs/filter-nodes.md.

Each function writes one program's files and returns a command that runs it in the foreground.
"""

import os
import shutil
import subprocess
import sys
from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path

from bench.servers.world import installed
from tools.fences import ROOT, fences

MANUAL = ROOT / "docs/filter-nodes.md"
CUSTOMER_DOMAIN = "customer.test"
# The nodes treat the operator's own domain like a customer's, and have no settings for it.
OPERATOR_DOMAIN = "operator.test"
REAL_RECIPIENT = f"support@{OPERATOR_DOMAIN}"
# The manual exempts one address of this network. Here each DNS server has its own.
NAME_SERVERS = "198.51.100.0/24"
RRDNS_SOURCES = ("198.51.100.1", "198.51.100.2", "198.51.100.3", "198.51.100.4")
# The benchmark's spam and virus are not GTUBE and EICAR, so that the test of a node is
# independent of the samples that rrdns sends.
SPAM_PHRASE = "unclaimed lottery winnings"
VIRUS_PATTERN = b"harmless stand-in for a virus, known only to this benchmark"
_EICAR_PATTERN = b"STANDARD-ANTIVIRUS-TEST-FILE"
CLAMAV_SIGNATURES = (
    f"Bench.Eicar:0:*:{_EICAR_PATTERN.hex()}\nBench.Virus:0:*:{VIRUS_PATTERN.hex()}\n"
)
_CHECK_CLAMD = Path("/usr/lib/nagios/plugins/check_clamd")
_NOBODY = 65534
_QUEUES = "incoming active deferred defer bounce trace flush hold corrupt private public"
_SERVICES = """\
postlog unix-dgram n - n - 1 postlogd
qmgr unix n - n 300 1 qmgr
showq unix n - n - - showq
cleanup unix n - n - 0 cleanup
rewrite unix - - n - - trivial-rewrite
anvil unix - - n - 1 anvil
scache unix - - n - 1 scache
tlsmgr unix - - n 1000? 1 tlsmgr
proxymap unix - - n - - proxymap
flush unix n - n - 0 flush
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
trace unix - - n - 0 bounce
retry unix - - n - - error
error unix - - n - - error
smtp unix - - n - - smtp
discard unix - - n - - discard
virtual unix - n n - - virtual
"""


class NotInstalledError(Exception):
    """A program is missing; the argument is its name."""


def find(name: str) -> str:
    """Return the path of a program; raises NotInstalledError."""
    path = installed(name)()
    if path is None:
        raise NotInstalledError(name)
    return path


def from_manual(path: str) -> str:
    """Return the block of the manual whose first line is a comment with this path."""
    (text,) = (block.text for block in fences(MANUAL) if block.text.startswith(f"# {path}\n"))
    return text


def _for_all_name_servers(path: str) -> str:
    return from_manual(path).replace("198.51.100.53", NAME_SERVERS)


def postfix(directory: Path, listeners: str, settings: Mapping[str, str]) -> list[str]:
    """Configure Postfix; `listeners` are lines of master.cf, and `settings` override main.cf.

    By default, all mail that the manual's settings do not discard goes to `mail/mailbox`. The
    command needs one more option to keep its output: -s, or -i as the first process of a namespace.
    """
    master = _postfix_daemons() / "master"
    for name in ("etc", "spool/pid", "data", "mail"):
        (directory / name).mkdir(parents=True, exist_ok=True)
    # `postfix check` would create the queues too, but takes a second for each instance.
    for queue in _QUEUES.split():
        (directory / "spool" / queue).mkdir()
        shutil.chown(directory / "spool" / queue, "postfix")
    shutil.chown(directory / "data", "postfix")
    shutil.chown(directory / "mail", _NOBODY)
    write_backdated(directory / "etc/rrdns.cidr", f"{NAME_SERVERS} permit\n")
    lines = from_manual("/etc/postfix/main.cf").splitlines()[1:]
    manual = dict(line.split(" = ", 1) for line in lines)
    main = {
        "compatibility_level": "3.6",
        "queue_directory": f"{directory}/spool",
        "data_directory": f"{directory}/data",
        "maillog_file": "/dev/stdout",
        "myhostname": f"{directory.name}.example.com",
        "inet_interfaces": "loopback-only",
        "inet_protocols": "ipv4",
        "mynetworks": "127.0.0.0/8",
        "mydestination": "",
        "alias_maps": "",
        "smtpd_peername_lookup": "no",
        "smtp_dns_support_level": "disabled",
        # The default depends on the version of Postfix.
        "milter_default_action": "tempfail",
        "message_size_limit": "100000",
        "default_transport": "virtual",
        "relay_transport": "virtual",
        "virtual_mailbox_domains": "",
        "virtual_mailbox_base": f"{directory}/mail",
        "virtual_mailbox_maps": "static:mailbox",
        "virtual_uid_maps": f"static:{_NOBODY}",
        "virtual_gid_maps": f"static:{_NOBODY}",
        **manual,
        # What the manual's commands make of the defaults.
        "transport_maps": "$rrdns_discard",
        "smtpd_client_event_limit_exceptions": "cidr:$config_directory/rrdns.cidr $mynetworks",
        "postscreen_access_list": "cidr:$config_directory/rrdns.cidr permit_mynetworks",
        "relay_domains": f"{CUSTOMER_DOMAIN} {OPERATOR_DOMAIN} check.example.com",
        **settings,
    }
    main_cf = "".join(f"{key} = {value}\n" for key, value in main.items())
    write_backdated(directory / "etc/main.cf", main_cf)
    write_backdated(directory / "etc/master.cf", listeners + _SERVICES)
    return [str(master), "-c", str(directory / "etc")]


def write_backdated(path: Path, text: str) -> None:
    """Write a file for Postfix, which waits until a fresh file is a few seconds old."""
    path.write_text(text)
    os.utime(path, (0, 0))


def postmap(path: Path, keys: Sequence[str]) -> None:
    """Write a lookup table beside main.cf, and build its `hash` file."""
    write_backdated(path, "".join(f"{key} OK\n" for key in keys))
    subprocess.run([find("postmap"), "-c", path.parent, f"hash:{path}"], check=True)


@cache
def _postfix_daemons() -> Path:
    query = [find("postconf"), "-d", "-h", "daemon_directory"]
    return Path(subprocess.run(query, capture_output=True, text=True, check=True).stdout.strip())


def rspamd(directory: Path, port: int, files: Mapping[str, str]) -> list[str]:
    """Configure rspamd with its packaged rules, as a milter on a port of loopback.

    `files` add to or replace those of local.d. Mail that matches a line of `phrases` is spam.
    """
    program = find("rspamd")
    local = directory / "local.d"
    local.mkdir(parents=True)
    shutil.chown(directory, "_rspamd")
    (directory / "phrases").write_text(f"/{SPAM_PHRASE}/\n")
    texts = {
        # Compiling the rules and the public suffix list would take longer than the run.
        "options.inc": f'disable_hyperscan = true;\nurl_tld = "{local}/suffixes";\n'
        'dns { nameserver = ["127.0.0.1"]; timeout = 0.1s; retransmits = 1; }\n'
        "map_watch_interval = 5s;\n",
        "suffixes": "com\ntest\n",
        "worker-proxy.inc": f'bind_socket = "127.0.0.1:{port}";\n'
        'upstream "local" { default = yes; self_scan = yes; }\n',
        "worker-normal.inc": "enabled = false;\n",
        "worker-controller.inc": "enabled = false;\n",
        "fuzzy_check.conf": "enabled = false;\n",
        "rbl.conf": "enabled = false;\n",
        # Without DNS, its host name rules would give clean mail the score of spam.
        "hfilter.conf": "enabled = false;\n",
        "multimap.conf": 'SPAM_PHRASE { type = "content"; filter = "text"; regexp = true;\n'
        f'map = "{directory}/phrases"; score = 20; }}\n',
        "settings.conf": _for_all_name_servers("/etc/rspamd/local.d/settings.conf"),
        "classifier-bayes.conf": from_manual("/etc/rspamd/local.d/classifier-bayes.conf"),
        "logging.inc": 'level = "notice";\ntype = "console";\n',
        **files,
    }
    for name, text in texts.items():
        (local / name).write_text(text)
    paths = [f"--var={name}={directory}" for name in ("LOCAL_CONFDIR", "DBDIR", "RUNDIR")]
    return [program, "--no-fork", "--user=_rspamd", "--group=_rspamd", *paths]


def shutdown_milter(directory: Path, port: int, milter_port: int) -> list[str]:
    """Set up the milter that makes Postfix greet with 421 while another milter is dead."""
    directory.mkdir()
    program = Path(__file__).with_name("shutdown_milter.py")
    return [sys.executable, "-I", str(program), str(port), str(milter_port)]


def clamd(directory: Path, port: int) -> list[str]:
    """Configure ClamAV with two signatures: EICAR and the benchmark's virus."""
    program = find("clamd")
    directory.mkdir()
    (directory / "bench.ndb").write_text(CLAMAV_SIGNATURES)
    (directory / "clamd.conf").write_text(f"""\
Foreground yes
TCPAddr 127.0.0.1
TCPSocket {port}
DatabaseDirectory {directory}
TemporaryDirectory {directory}
""")
    return [program, f"--config-file={directory}/clamd.conf"]


def check_clamd(port: int) -> str:
    """Return the command of the monitoring plugin that asks ClamAV on a port of loopback."""
    if not _CHECK_CLAMD.exists():
        raise NotInstalledError(_CHECK_CLAMD.name)
    return f"{_CHECK_CLAMD} -H 127.0.0.1 -p {port}"


def amavis(directory: Path, ports: Sequence[int], clamd_port: int) -> list[str]:
    """Configure amavis with SpamAssassin and ClamAV; it marks spam and discards viruses.

    Mail that comes in on a port goes back to Postfix on the next higher one.
    """
    program = find("amavisd")
    find("spamassassin")
    for path in (directory, directory / "tmp", directory / "rules"):
        path.mkdir()
        shutil.chown(path, "amavis")
    for plugins in Path("/etc/spamassassin").glob("*.pre"):
        shutil.copy(plugins, directory / "rules")
    (directory / "rules/local.cf").write_text(
        f"body SPAM_PHRASE /{SPAM_PHRASE}/\nscore SPAM_PHRASE 20\n"
        + from_manual("/etc/spamassassin/local.cf")
    )
    # amavis refuses a configuration file in a directory that its own user can write to.
    configuration = directory.with_suffix(".conf")
    configuration.write_text(f"""\
$MYHOME = '{directory}';
$TEMPBASE = '{directory}/tmp';
$daemon_user = 'amavis';
$daemon_group = 'amavis';
$mydomain = 'example.com';
$myhostname = 'filter.example.com';
@local_domains_maps = (1);
@listen_sockets = qw({" ".join(f"127.0.0.1:{port}" for port in ports)});
$forward_method = 'smtp:[127.0.0.1]:*';
$max_servers = 4;
$enable_dkim_verification = 0;
$sa_siteconfigpath = '{directory}/rules';
$sa_local_tests_only = 1;
$sa_tag2_level_deflt = 6.31;
$sa_kill_level_deflt = 6.31;
$final_spam_destiny = D_PASS;
$final_virus_destiny = D_DISCARD;
@av_scanners = (['ClamAV', \\&ask_daemon, ["CONTSCAN {{}}\\n", '127.0.0.1:{clamd_port}'],
  qr/\\bOK$/m, qr/\\bFOUND$/m, qr/^.*?: (.*) FOUND$/m]);
{_for_all_name_servers("/etc/amavis/conf.d/60-rrdns")}""")
    return [program, "-c", str(configuration), "foreground"]


def postgrey(directory: Path, port: int, exempt: str) -> list[str]:
    """Configure postgrey with a delay of 5 s; `exempt` is its list of clients."""
    program = find("postgrey")
    directory.mkdir()
    shutil.chown(directory, "postgrey")
    (directory / "clients").write_text(f"{exempt}\n")
    return [
        *(program, f"--inet=127.0.0.1:{port}", f"--dbdir={directory}", "--delay=5"),
        f"--whitelist-clients={directory}/clients",
    ]
