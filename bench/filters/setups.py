"""The setups: each builds a node that works, and returns it with the event that befalls it.

An event does only what the real failure does. It reloads Postfix only to apply a bad change to
main.cf, because a reload also empties the caches that can hide a failure from the checks.
"""

import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial

from bench.filters.mail import RECIPIENT, send_clean, warm_up
from bench.filters.programs import (
    NAME_SERVERS,
    REAL_RECIPIENT,
    RRDNS_SOURCES,
    check_clamd,
    postmap,
)
from bench.filters.resolver import BLOCK_LIST, Fault
from bench.filters.site import CUSTOMER_SERVER, Daemon, Node, Site, drop_packets

Built = tuple[Node, Callable[[], object]]
Build = Callable[[Site], Built]

_CHECKED_RECIPIENTS = (REAL_RECIPIENT, "probe@check.example.com")
_USES_BLOCK_LIST = {"smtpd_client_restrictions": f"reject_rbl_client {BLOCK_LIST}"}
_FAILS_OPEN = {"milter_default_action": "accept"}
_NO_LIMIT_EXEMPTION = {"smtpd_client_event_limit_exceptions": "$mynetworks"}
_POSTSCREEN = {
    "listener": "1 postscreen",
    "services": "smtpd pass - - n - - smtpd\n",
    "postscreen_greet_action": "enforce",
    "postscreen_pipelining_enable": "yes",
    "postscreen_non_smtp_command_enable": "yes",
    "postscreen_bare_newline_enable": "yes",
}


@dataclass(frozen=True, slots=True)
class Setup:
    """`name` is also the node's MX host. `broken` is the intent, which test mail must confirm."""

    name: str
    description: str
    build: Build
    broken: bool


def _nothing() -> None:
    """Leave the node as it is."""


def _postfix(event: Callable[[Node], object] | None = None, **settings: str) -> Build:
    def build(site: Site) -> Built:
        node = site.node(**settings)
        return node, partial(event, node) if event else _nothing

    return build


def _resolver(fault: Fault, **settings: str) -> Build:
    # Postfix's default. The other nodes skip this lookup, which would keep the resolvers busy.
    settings["smtpd_peername_lookup"] = "yes"
    return _postfix(lambda node: node.resolver.fail(fault), **settings)


def _block_list_lists_all(site: Site) -> Built:
    """Each smtpd process caches the list's answers until it exits, after 100 connections.

    On a node with two name servers, nearly every process has looked up both. Here, six servers
    open about four times as many connections, which would replace the processes that much sooner.
    """
    node, fail = _resolver(Fault.ALL_LISTED, max_use="400", **_USES_BLOCK_LIST)(site)

    def event() -> None:
        for source in RRDNS_SOURCES:
            warm_up(node, source)
        fail()

    return node, event


def _hang_queue_manager(node: Node) -> None:
    node.freeze_service("qmgr")
    # Mail keeps coming, and the agent reports a queue as stuck only from five messages on.
    threading.Thread(target=send_clean, args=(node, 5), daemon=True).start()


def _greets_after(seconds: int) -> Build:
    return _postfix(smtpd_delay_reject="no", smtpd_client_restrictions=f"sleep {seconds}")


def _recipient_table(*remaining: str, deleted: bool = False) -> Build:
    def build(site: Site) -> Built:
        node = site.node(relay_recipient_maps="hash:$config_directory/recipients")
        table = node.postfix.directory / "etc/recipients"
        postmap(table, (RECIPIENT, *_CHECKED_RECIPIENTS))

        def event() -> None:
            if deleted:
                table.with_suffix(".db").unlink()
            else:
                postmap(table, remaining)

        return node, event

    return build


def _tls_required(site: Site) -> Built:
    files = str(site.certificate())
    return site.node(smtpd_tls_security_level="encrypt", smtpd_tls_chain_files=files), _nothing


def _tls_key_lost(site: Site) -> Built:
    # Only deleting the file would break nothing yet: running smtpd processes have read the key.
    node, _ = _tls_required(site)
    return node, partial(node.reload, smtpd_tls_chain_files="/nonexistent")


def _rspamd(
    name: str,
    event: Callable[[Daemon], object] | None = None,
    files: Mapping[str, str] | None = None,
    **settings: str,
) -> Build:
    def build(site: Site) -> Built:
        milter = site.rspamd(name, files)
        node = site.node(smtpd_milters=f"inet:{milter.endpoint}", **settings)
        return node, partial(event, milter) if event else _nothing

    return build


def _rspamd_dead_shutdown(site: Site) -> Built:
    milter = site.rspamd("dead")
    milters = f"inet:{site.shutdown_milter(milter).endpoint} inet:{milter.endpoint}"
    return site.node(smtpd_milters=milters), milter.kill


def _spam_rule(pattern: str) -> Callable[[Daemon], object]:
    def replace_rule(milter: Daemon) -> None:
        # Atomically, so that rspamd never reads a half-written map.
        new = milter.directory / "phrases.new"
        new.write_text(f"/{pattern}/\n")
        new.replace(milter.directory / "phrases")

    return replace_rule


def _rspamd_scanner(name: str, event: Callable[[Daemon], object]) -> Build:
    """The milter is a proxy for a scanner in another process, as in rspamd's default setup."""

    def build(site: Site) -> Built:
        scanner_port = site.free_port()
        worker = f'bind_socket = "127.0.0.1:{scanner_port}";\ncount = 1;\n'
        scanner = site.rspamd(f"scanner-{name}", {"worker-normal.inc": worker})
        milter = site.rspamd(f"proxy-{name}")
        (milter.directory / "local.d/worker-proxy.inc").write_text(
            f'bind_socket = "{milter.endpoint}";\n'
            f'upstream "local" {{ default = yes; hosts = "127.0.0.1:{scanner_port}"; }}\n'
        )
        return site.node(smtpd_milters=f"inet:{milter.endpoint}"), partial(event, scanner)

    return build


def _rspamd_clamav(name: str, *, dies: bool, files: Mapping[str, str] | None = None) -> Build:
    def build(site: Site) -> Built:
        clamd = site.clamd("dead" if dies else "healthy")
        rule = f'clamav {{ type = "clamav"; action = "reject"; servers = "{clamd.endpoint}"; }}\n'
        node, _ = _rspamd(name, files={"antivirus.conf": rule, **(files or {})})(site)
        node.scans_viruses = True
        return node, clamd.kill if dies else _nothing

    return build


def _amavis(fate: str, *, after_queue: bool) -> Build:
    def build(site: Site) -> Built:
        clamd = "dead" if fate == "clamav-dead" else "healthy"
        plugin = check_clamd(site.clamd(clamd).port) if after_queue else ""
        amavis, port = site.amavis(fate, clamd)
        reinjection = (
            f"127.0.0.1:{port + 1} inet n - n - - smtpd -o content_filter= -o smtpd_proxy_filter=\n"
        )
        hook = (
            {"content_filter": f"smtp:[127.0.0.1]:{port}"}
            if after_queue
            else {"smtpd_proxy_filter": f"127.0.0.1:{port}"}
        )
        # amavis accepts connections only from loopback.
        node = site.node(
            services=reinjection, plugin=plugin, smtpd_milters="", smtp_bind_address="", **hook
        )
        node.scans_viruses, node.filters_after_queue = True, after_queue
        events = {
            "healthy": _nothing,
            "dead": amavis.kill,
            "hung": amavis.freeze,
            "clamav-dead": site.clamd(clamd).kill,
        }
        return node, events[fate]

    return build


def _postgrey(*, dies: bool) -> Build:
    def build(site: Site) -> Built:
        policy = site.postgrey("dead", NAME_SERVERS) if dies else site.postgrey("strict", "")
        restrictions = f"check_policy_service inet:{policy.endpoint}"
        return site.node(
            smtpd_recipient_restrictions=restrictions
        ), policy.kill if dies else _nothing

    return build


_DEFER_UNSCANNED = {
    "force_actions.conf": 'rules { UNSCANNED { action = "soft reject"; '
    'expression = "CLAMAV_FAIL"; } }\n'
}
_BROKEN: Mapping[str, tuple[str, Build]] = {
    "postfix-dead": ("Postfix is dead", _postfix(lambda node: node.postfix.kill())),
    "host-silent": (
        "The host does not respond",
        _postfix(lambda node: drop_packets(f"ip daddr {node.address}")),
    ),
    "postfix-hung": ("Postfix hangs", _postfix(lambda node: node.postfix.freeze())),
    "smtpd-busy": (
        "Idle clients occupy all smtpd processes",
        # With its default timeout, an overloaded Postfix disconnects them after 10 s.
        _postfix(lambda node: node.occupy(20), listener="20 smtpd", smtpd_timeout="300s"),
    ),
    "bad-setting": (
        "smtpd cannot start after a typo in main.cf",
        _postfix(lambda node: node.reload(smtpd_recipient_limit="many")),
    ),
    "firewall": (
        "A firewall rule blocks all clients except the name servers",
        _postfix(
            lambda node: drop_packets(
                f"ip daddr {node.address} tcp dport 25 ip saddr != {NAME_SERVERS}"
            )
        ),
    ),
    "disk-full": ("The queue's disk is full", _postfix(Node.fill_disk)),
    "queue-unwritable": (
        "The queue has the wrong permissions",
        _postfix(lambda node: (node.spool / "incoming").chmod(0o500)),
    ),
    "qmgr-hung": ("The queue manager hangs", _postfix(_hang_queue_manager)),
    "no-route": (
        "The node cannot reach the customer's server",
        _postfix(lambda node: drop_packets(f"ip saddr {node.address} ip daddr {CUSTOMER_SERVER}")),
    ),
    "table-missing": ("The recipient table is missing", _recipient_table(deleted=True)),
    "table-empty": ("The recipient table is empty", _recipient_table()),
    "table-partial": (
        "The recipient table has lost one customer",
        _recipient_table(*_CHECKED_RECIPIENTS),
    ),
    "resolver-fails": ("The resolver answers SERVFAIL", _resolver(Fault.SERVFAIL)),
    "resolver-silent": ("The resolver does not respond", _resolver(Fault.SILENT)),
    "dnsbl-lists-all": ("A DNS block list lists every client", _block_list_lists_all),
    "tls-key-lost": ("TLS is required, and main.cf names a missing key", _tls_key_lost),
    "postgrey-dead": ("postgrey is dead", _postgrey(dies=True)),
    "milter-removed": (
        "The milter is missing from main.cf",
        _postfix(lambda node: node.reload(smtpd_milters="")),
    ),
    "rspamd-dead": ("rspamd is dead", _rspamd("dead", Daemon.kill)),
    "rspamd-dead-421": (
        "rspamd is dead, and Postfix greets with 421, as on Debian 13",
        _rspamd_dead_shutdown,
    ),
    "rspamd-dead-open": (
        "rspamd is dead, and Postfix fails open",
        _rspamd("dead", Daemon.kill, **_FAILS_OPEN),
    ),
    "rspamd-hung": ("rspamd hangs", _rspamd("hung", Daemon.freeze)),
    "rspamd-hung-open": (
        "rspamd hangs, and Postfix fails open",
        _rspamd("hung", Daemon.freeze, **_FAILS_OPEN),
    ),
    "scanner-dead": (
        "rspamd's milter runs, but its scanner is dead",
        _rspamd_scanner("dead", Daemon.kill),
    ),
    "scanner-hung": (
        "rspamd's milter runs, but its scanner hangs",
        _rspamd_scanner("hung", Daemon.freeze),
    ),
    "rule-lost": ("rspamd has lost a spam rule", _rspamd("lax", _spam_rule("never matches"))),
    "rule-too-wide": ("An rspamd rule matches all mail", _rspamd("strict", _spam_rule("."))),
    "clamav-dead": ("ClamAV is dead behind rspamd", _rspamd_clamav("unscanned", dies=True)),
    "clamav-dead-defer": (
        "ClamAV is dead, and rspamd defers unscanned mail",
        _rspamd_clamav("defers", dies=True, files=_DEFER_UNSCANNED),
    ),
    "proxy-dead": ("Before-queue amavis is dead", _amavis("dead", after_queue=False)),
    "proxy-hung": ("Before-queue amavis hangs", _amavis("hung", after_queue=False)),
    "proxy-clamav-dead": (
        "ClamAV is dead behind before-queue amavis",
        _amavis("clamav-dead", after_queue=False),
    ),
    "amavis-dead": ("After-queue amavis is dead", _amavis("dead", after_queue=True)),
    "amavis-hung": ("After-queue amavis hangs", _amavis("hung", after_queue=True)),
    "amavis-clamav-dead": (
        "ClamAV is dead behind after-queue amavis",
        _amavis("clamav-dead", after_queue=True),
    ),
}
_WORKING: Mapping[str, tuple[str, Build]] = {
    "rspamd": ("Postfix with rspamd", _postfix()),
    "clamav": ("rspamd with ClamAV", _rspamd_clamav("clamav", dies=False)),
    "proxy": ("Before-queue amavis", _amavis("healthy", after_queue=False)),
    "amavis": ("After-queue amavis", _amavis("healthy", after_queue=True)),
    "marks-spam": (
        "rspamd marks spam and does not reject it",
        _rspamd("marks", files={"actions.conf": "reject = 500;\n"}),
    ),
    "reloaded": ("Postfix is reloaded", _postfix(Node.reload)),
    "slow-greeting": ("The greeting takes 5 s", _greets_after(5)),
    "slower-greeting": ("The greeting takes 12 s", _greets_after(12)),
    "dnsbl-silent": (
        "A DNS block list does not respond",
        _resolver(Fault.LIST_SILENT, **_USES_BLOCK_LIST),
    ),
    "tls-required": ("TLS is required", _tls_required),
    "no-null-sender": (
        "The null sender is rejected",
        _postfix(
            smtpd_delay_reject="no",
            smtpd_sender_restrictions="check_sender_access inline:{<>=REJECT}",
        ),
    ),
    "soft-bounce": ("`soft_bounce` turns each 5xx reply into 4xx", _postfix(soft_bounce="yes")),
    "postscreen": (
        "postscreen with deep protocol tests, name servers not exempt",
        _postfix(postscreen_access_list="permit_mynetworks", **_POSTSCREEN),
    ),
    "greylisting": ("postgrey, name servers not exempt", _postgrey(dies=False)),
    "connection-limit": (
        "10 connections a minute per client, name servers not exempt",
        _postfix(smtpd_client_connection_rate_limit="10", **_NO_LIMIT_EXEMPTION),
    ),
    "message-limit": (
        "5 messages an hour per client, name servers not exempt",
        _postfix(
            smtpd_client_message_rate_limit="5", anvil_rate_time_unit="1h", **_NO_LIMIT_EXEMPTION
        ),
    ),
}
SETUPS: Mapping[str, Setup] = {
    name: Setup(name, description, build, broken)
    for broken, group in ((True, _BROKEN), (False, _WORKING))
    for name, (description, build) in group.items()
}
