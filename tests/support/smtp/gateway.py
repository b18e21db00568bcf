"""A Debian machine that filters its customers' mail, and has not been prepared for rrdns.

It runs Debian's own services and configuration files, as three nodes: Postfix with postscreen and
rspamd, Postfix with before-queue amavis, and Exim with spamd. Each tags spam from 5 points, rejects
it from 15, scans for viruses, limits its clients and learns by itself. Each verifies senders and
recipients in DNS and with callouts, and also relays for all subdomains of the operator's domain.
"""

import smtplib
import socket
import uuid
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, contextmanager
from email import message_from_bytes
from email.message import EmailMessage, Message
from email.utils import formatdate
from pathlib import Path

from bench.filters.programs import CLAMAV_SIGNATURES
from support.machines.netns import Namespace, namespace_of
from support.machines.programs import missing, require_program
from support.machines.systemd import Machine, systemd_machine
from support.waiting import wait_until

NODES = {"rspamd": "192.0.2.11", "amavis": "192.0.2.21", "exim": "192.0.2.31"}
# The nodes already exempt this client from their limits.
PARTNER = "203.0.113.25"
BLOCKED = "203.0.113.66"
# Exim exempts postmaster from most of its ACL.
CUSTOMER = "amy@customer.test"
COLLEAGUE = "carl@office.example.com"
TAGGED_PHRASE = "special offer"
REJECTED_PHRASE = "unclaimed lottery winnings"
DEADLINE_SECONDS = 120
_CUSTOMER_SERVER = "203.0.113.80"
REFUSING_SERVER = "203.0.113.81"
# The nodes have no list of these customers' recipients, so only a callout can refuse one.
_CALLOUT_ROUTES = {
    "accepts.test": _CUSTOMER_SERVER,
    "refuses.test": REFUSING_SERVER,
    "unreachable.test": "203.0.113.82",
}
_EXIM = Path("/opt/exim")
_CLAMD = "/run/clamav/clamd.ctl"

_POSTFIX = {
    "/etc/postfix/main.cf": f"""\
compatibility_level = 3.6
myhostname = filter1.example.com
mydestination =
mynetworks = 127.0.0.0/8
inet_interfaces = 127.0.0.1 {NODES["rspamd"]} {NODES["amavis"]}
inet_protocols = ipv4
alias_maps =
milter_default_action = tempfail
relay_domains = $mydomain, hash:/etc/postfix/domains
relay_recipient_maps = hash:/etc/postfix/recipients
transport_maps =
    hash:/etc/postfix/transport
smtpd_recipient_restrictions = reject_unknown_sender_domain reject_unknown_recipient_domain
    permit_mynetworks reject_unverified_sender reject_unverified_recipient
address_verify_poll_delay = 1s
address_verify_poll_count = {DEADLINE_SECONDS}
smtpd_error_sleep_time = 0
smtpd_client_connection_rate_limit = 2
anvil_rate_time_unit = 1h
smtpd_client_event_limit_exceptions = $mynetworks {PARTNER}
postscreen_access_list = permit_mynetworks, cidr:/etc/postfix/postscreen.cidr
postscreen_denylist_action = drop
postscreen_pipelining_enable = yes
""",
    "/etc/postfix/domains": "customer.test OK\n",
    "/etc/postfix/recipients": f"{CUSTOMER} OK\n{COLLEAGUE} OK\npostmaster@customer.test OK\n",
    "/etc/postfix/transport": f"customer.test relay:[{_CUSTOMER_SERVER}]\n"
    f".example.com relay:[{_CUSTOMER_SERVER}]\n",
    "/etc/postfix/postscreen.cidr": f"{PARTNER} permit\n{BLOCKED} reject\n",
}
_POSTFIX_SERVICES = f"""\
{NODES["rspamd"]}:25 inet n - y - 1 postscreen
smtpd pass - - y - - smtpd -o smtpd_milters=inet:127.0.0.1:11332
{NODES["amavis"]}:25 inet n - y - - smtpd -o smtpd_proxy_filter=127.0.0.1:10024
127.0.0.1:10025 inet n - y - - smtpd
"""
_RSPAMD = {
    f"/etc/rspamd/local.d/{name}": text
    for name, text in {
        # Compiling the rules and the public suffix list would take longer than the test.
        "options.inc": 'disable_hyperscan = true;\nurl_tld = "/etc/rspamd/local.d/suffixes";\n',
        "suffixes": "com\nnet\ntest\n",
        "worker-normal.inc": "enabled = false;\n",
        "worker-controller.inc": "enabled = false;\n",
        "worker-proxy.inc": 'upstream "local" { default = yes; self_scan = yes; }\n',
        "fuzzy_check.conf": "enabled = false;\n",
        "rbl.conf": "enabled = false;\n",
        "hfilter.conf": "enabled = false;\n",
        "redis.conf": 'servers = "127.0.0.1";\n',
        # Even clean mail is greylisted, and then learned as ham.
        "actions.conf": "greylist = -20;\nadd_header = 5;\nreject = 15;\n",
        "classifier-bayes.conf": "autolearn = [4, 100];\n"
        # The site's own condition keeps it from learning viruses as ham.
        """learn_condition = 'return function(t) return not t:has_symbol("CLAMAV") end';\n""",
        "ratelimit.conf": 'rates { to = "2 / 1h"; }\n',
        "antivirus.conf": f'clamav {{ type = "clamav"; action = "reject"; servers = "{_CLAMD}"; }}',
        "regexp.conf": f'LOW {{ re = "/{TAGGED_PHRASE}/{{mime}}"; score = 9; }}\n'
        f'HIGH {{ re = "/{REJECTED_PHRASE}/{{mime}}"; score = 30; }}\n',
        "settings.conf": f'partner {{ ip = "{PARTNER}"; apply {{ symbols_disabled = [\n'
        '"GREYLIST_CHECK", "GREYLIST_SAVE", "RATELIMIT_CHECK", "RATELIMIT_UPDATE"]; } }\n',
    }.items()
}
_SCANNERS = {
    "/etc/clamav/clamd.conf": f"LocalSocket {_CLAMD}\nLocalSocketMode 666\n",
    "/var/lib/clamav/test.ndb": CLAMAV_SIGNATURES,
    "/etc/default/spamd": 'OPTIONS="--max-children 2 --nouser-config"\n',
    "/etc/spamassassin/local.cf": f"""\
dns_available no
bayes_path /srv/bayes/bayes
bayes_file_mode 0777
bayes_auto_learn_threshold_nonspam 4
body LOW /{TAGGED_PHRASE}/
score LOW 9
body HIGH /{REJECTED_PHRASE}/
score HIGH 30
""",
    "/etc/amavis/conf.d/05-node_id": "$myhostname = 'filter2.example.com';\n1;\n",
    "/etc/amavis/conf.d/50-user": f"""\
@bypass_spam_checks_maps = @bypass_virus_checks_maps = ();
@local_domains_maps = (1);
$sa_tag2_level_deflt = 5;
$sa_kill_level_deflt = 15;
$final_spam_destiny = D_REJECT;
$virus_admin = $spam_admin = '{CUSTOMER}';
1;
""",
}
_EXIM_FILES = {
    "/etc/exim4/update-exim4.conf.conf": f"""\
dc_eximconfig_configtype='internet'
dc_local_interfaces='{NODES["exim"]}'
dc_relay_domains='*.example.com:/etc/exim4/domains'
dc_use_split_config='true'
""",
    "/etc/exim4/domains": "customer.test\n",
    "/etc/exim4/hubbed_hosts": f"customer.test: {_CUSTOMER_SERVER}\n"
    f"office.example.com: {_CUSTOMER_SERVER}\n",
    "/etc/exim4/local_sender_callout": "*\n",
    "/etc/exim4/local_rcpt_callout": "*\n",
    "/etc/exim4/conf.d/main/00_local": f"""\
MAIN_HARDCODE_PRIMARY_HOSTNAME = filter3.example.com
MAIN_TLS_ADVERTISE_HOSTS =
CHECK_RCPT_VERIFY_SENDER = true
CHECK_RCPT_SPF = true
CHECK_RCPT_LOCAL_ACL_FILE = /etc/exim4/rcpt.acl
CHECK_DATA_LOCAL_ACL_FILE = /etc/exim4/data.acl
av_scanner = clamd:{_CLAMD}
""",
    "/etc/exim4/rcpt.acl": f"defer\n  !hosts = {PARTNER}\n  ratelimit = 2 / 1h / strict\n",
    "/etc/exim4/data.acl": """\
require verify = header_sender/callout
deny malware = *
     delay = 1s
deny spam = nobody:true
     condition = ${if >={$spam_score_int}{150}}
warn spam = nobody
     add_header = X-Spam-Flag: YES
""",
}
_FILES = {
    "/etc/mailname": "example.com\n",
    "/etc/resolv.conf": "nameserver 127.0.0.1\n",
    **_POSTFIX,
    **_RSPAMD,
    **_SCANNERS,
    **_EXIM_FILES,
}
# What Exim's packages would do on installation. Its sendmail must not replace that of Postfix.
_INSTALL_EXIM = f"""\
tar --create --directory {_EXIM} --exclude sendmail . |
  tar --extract --directory / --keep-directory-symlink
chmod u+s /usr/sbin/exim4
getent passwd Debian-exim || useradd --system --user-group Debian-exim
install -d -o Debian-exim -g Debian-exim /var/spool/exim4 /var/log/exim4 /run/exim4
mkdir -p /var/lib/exim4
systemctl daemon-reload
"""
_START = f"""\
cd /etc/postfix
grep -v '^smtp  *inet' /usr/share/postfix/master.cf.dist >master.cf
echo '{_POSTFIX_SERVICES}' >>master.cf
postmap domains recipients transport
install -d -m 777 /srv/bayes /srv/inbox /run/clamav
rm -f /var/lib/clamav/*.c[lv]d
systemd-run --unit=clamd clamd --foreground
systemd-run --unit=customer smtp-sink -u nobody -d /srv/inbox/ {_CUSTOMER_SERVER}:25 10
systemd-run --unit=refusing smtp-sink -u nobody -f RCPT {REFUSING_SERVER}:25 10
systemd-run --unit=partner smtp-sink -u nobody {PARTNER}:25 10
systemctl start redis-server
systemctl start postfix@- rspamd amavis spamd exim4
"""
_LISTENERS = (
    *(f"{address}:25" for address in (*NODES.values(), PARTNER, _CUSTOMER_SERVER, REFUSING_SERVER)),
    *(f"127.0.0.1:{port}" for port in (783, 10024, 11332)),
    _CLAMD,
)


class Gateway:
    """The running machine, and the mail that passes through it."""

    def __init__(self, machine: Machine, inside: Namespace) -> None:
        self.machine = machine
        self.inside = inside

    def shell(self, script: str) -> str:
        """Run commands as root, and return their output; asserts that all succeed."""
        return self.machine.run("bash", "-euo", "pipefail", "-c", script)

    def append(self, path: str, text: str) -> None:
        with self.machine.path(path).open("a") as file:
            file.write(text)

    def replace(self, path: str, old: str, new: str) -> None:
        file = self.machine.path(path)
        text = file.read_text()
        assert old in text, f"{path} lacks {old}"
        file.write_text(text.replace(old, new))

    def wait_until_listening(self) -> None:
        def is_listening() -> bool:
            return set(_LISTENERS) <= set(self.inside.run("ss", "--listening", "--numeric").split())

        wait_until(is_listening, DEADLINE_SECONDS, "all programs listen", pause_seconds=0.2)

    def restart(self, units: str) -> None:
        # reset-failed also clears systemd's limit of five starts in ten seconds.
        self.shell(f"systemctl reset-failed; systemctl restart {units}")
        self.wait_until_listening()

    @contextmanager
    def _connect(self, client_address: str, server: tuple[str, int]) -> Iterator[smtplib.SMTP]:
        with closing(smtplib.SMTP(local_hostname="mail.example.net")) as client:
            client.sock = self.inside.open_socket(kind=socket.SOCK_STREAM)
            client.sock.settimeout(DEADLINE_SECONDS)
            client.sock.bind((client_address, 0))
            client.sock.connect(server)
            yield client

    def recipient_code(self, node: str, recipient: str, sender: str = "ann@example.net") -> int:
        """Return a node's reply code to RCPT TO, without sending a message."""
        with self._connect(PARTNER, (NODES[node], 25)) as client:
            replies = client.getreply(), client.ehlo(), client.mail(sender)
            assert [code for code, _ in replies] == [220, 250, 250], replies
            return client.rcpt(recipient)[0]

    def callouts(self, node: str) -> list[int]:
        """Return the codes for uncached recipients whose server accepts, refuses or is down."""
        user = uuid.uuid4().hex
        return [self.recipient_code(node, f"{user}@{domain}") for domain in _CALLOUT_ROUTES]

    def send(self, client_address: str, server: tuple[str, int], message: EmailMessage) -> int:
        """Send a message, and return the first reply code that is not a success, or 250."""
        with self._connect(client_address, server) as client:
            if (greeting := client.getreply()[0]) != 220:
                return greeting
            try:
                client.send_message(message)
            except smtplib.SMTPRecipientsRefused as error:
                return error.recipients[message["To"]][0]
            except smtplib.SMTPResponseException as error:
                return error.smtp_code
        return 250

    def delivered(self) -> list[Message]:
        """Wait until the queues are empty, and return what the customer's server has received."""
        wait_until(
            lambda: not self.shell("postqueue -j; exim4 -bp"),
            DEADLINE_SECONDS,
            "the queues are empty",
            pause_seconds=0.2,
        )
        files = sorted(self.machine.path("/srv/inbox").iterdir())
        return [message_from_bytes(file.read_bytes()) for file in files]

    def kept(self) -> Counter[str]:
        """Return how many messages the filters have quarantined, or learned as ham."""
        quarantine = self.machine.path("/var/lib/amavis/virusmails")
        # SpamAssassin has no database until it has learned a message.
        magic = self.shell("sa-learn --dump magic 2>&1 | grep nham || echo 0 0 0")
        counts = {
            "quarantined": sum(path.is_file() for path in quarantine.rglob("*")),
            "learned by rspamd": int(self.shell("redis-cli hincrby RS learns_ham 0")),
            "learned by SpamAssassin": int(magic.split()[2]),
        }
        return Counter(counts)


def message(text: str, attachment: bytes = b"", recipient: str = CUSTOMER) -> EmailMessage:
    """Return a message that no scanner has seen before."""
    token = uuid.uuid4().hex
    mail = EmailMessage()
    mail["From"], mail["To"], mail["Subject"] = "Ann <ann@example.net>", recipient, "This week"
    mail["Date"], mail["Message-ID"] = formatdate(), f"<{token}@example.net>"
    mail.set_content(f"Dear colleague, the minutes of our last meeting mention {text} twice.\n")
    content = attachment + token.encode()
    mail.add_attachment(content, "application", "octet-stream", filename="notes.dat")
    return mail


@contextmanager
def gateway(directory: Path, *clients: str) -> Iterator[Gateway]:
    """Boot the machine, whose network has no route out; `clients` are further addresses in it.

    The programs expect a name server on 127.0.0.1.
    """
    for program in ("postfix", "rspamd", "amavisd", "spamd", "clamd", "redis-server"):
        require_program(program)
    if not _EXIM.exists():
        missing("Exim is not unpacked here: tools/unpack_exim")
    with systemd_machine(directory) as machine, namespace_of(machine.init) as inside:
        inside.add_addresses(
            [*NODES.values(), PARTNER, BLOCKED, *_CALLOUT_ROUTES.values(), *clients]
        )
        running = Gateway(machine, inside)
        running.shell(_INSTALL_EXIM)
        for name, text in _FILES.items():
            # A symbolic link would lead out of the container.
            machine.path(name).unlink(missing_ok=True)
            machine.path(name).write_text(text)
        for domain, server in _CALLOUT_ROUTES.items():
            running.append("/etc/postfix/domains", f"{domain} OK\n")
            running.append("/etc/postfix/recipients", f"@{domain} OK\n")
            running.append("/etc/postfix/transport", f"{domain} relay:[{server}]\n")
            running.append("/etc/exim4/domains", f"{domain}\n")
            running.append("/etc/exim4/hubbed_hosts", f"{domain}: {server}\n")
        try:
            running.shell(_START)
            running.wait_until_listening()
            yield running
        finally:
            logs = "journalctl; cat /var/log/exim4/mainlog /var/log/rspamd/rspamd.log"
            (directory / "logs").write_text(machine.run("sh", "-c", logs, good=False))
