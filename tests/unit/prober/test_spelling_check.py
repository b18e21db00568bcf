"""The checks see through an address cache, and leave alone the nodes that mind letter case."""

import asyncio
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace

import pytest
from support.smtp.fake_servers import PATIENT, peer, target
from support.stages.clocks import fast_forward, in_idle_time

from rrdns.health import spellings
from rrdns.health.fleet import Fleet
from rrdns.health.state import configured, new_state, overridden, reset, step
from rrdns.model.targets import Check, CheckKind, Reason, Sample, TransactionSettings, Verdict
from rrdns.prober.probe import probe
from rrdns.prober.spelling_check import check_recipient, has_turn
from rrdns.prober.transaction_check import check_transaction

pytestmark = in_idle_time

PAIR = SENDER, RECIPIENT = (
    "rrdns@monitor.of.the.checks.example",
    "probe@domain.of.the.checks.example",
)
OK = "250 2.1.5 Ok"
DEAD, LOST = "451 4.3.0 <{}>: Temporary lookup failure", "554 5.7.1 <{}>: Relay access denied"
DENIED = "554 5.7.1 <{}>: Recipient address rejected: Access denied"
NO_ROUTE = "550 5.1.1 <{}>: Recipient address rejected: Address is undeliverable"
PLAIN = TransactionSettings(sender=SENDER, recipient=RECIPIENT)
CHECKS = {
    "samples": replace(PATIENT, transaction=replace(PLAIN, samples=(Sample.GTUBE,))),
    "no samples": replace(PATIENT, transaction=PLAIN),
    "null sender": replace(PATIENT, transaction=replace(PLAIN, sender=None)),
    "rcpt": replace(PATIENT, check=Check.RCPT, recipient=RECIPIENT, rise=2),
}
each_check = pytest.mark.parametrize("name", CHECKS)
each_check_that_varies_the_sender = pytest.mark.parametrize("name", ["samples", "no samples"])


@pytest.fixture(autouse=True)
def _short_verification(monkeypatch):
    monkeypatch.setattr(spellings, "_VERIFICATION_SECONDS", 0.01)


@dataclass
class Node:
    """One smtpd process. `table` is its reply to a pair that it has not cached."""

    table: str = OK
    # The reply to any spelling but the configured one.
    strict: str | None = None
    # The reply to a session's second MAIL FROM, or to RSET.
    second: str | None = None
    rset: str = "250 Ok"
    # How long a pair takes that is not cached: a callout, or a slow database.
    verification_seconds: float = 0.0
    delay_seconds: float = 0.0
    # It hangs up at RCPT TO, as when Postfix is stopped during a lookup.
    is_stopping: bool = False
    cache: dict = field(default_factory=dict)
    sessions: int = 0
    envelopes: list = field(default_factory=list)
    messages: list = field(default_factory=list)
    refusals: int = 0

    async def __call__(self, reader, writer):
        self.sessions += 1
        writer.write(b"220 filter\r\n")
        sender = None
        while line := (await reader.readline()).decode():
            verb, address = line[:4], line.partition("<")[2].partition(">")[0]
            reply = self.rset if verb == "RSET" else "250 Ok"
            if verb == "MAIL":
                reply, sender = (sender is not None and self.second) or reply, address
            elif verb == "RCPT" and self.is_stopping:
                return
            elif verb == "RCPT":
                pair = sender, address
                reply = (await self._resolve(pair)).format(address)
            elif verb == "DATA":
                writer.write(b"354 Go on\r\n")
                is_spam = b"GTUBE-" in await reader.readuntil(b"\r\n.\r\n")
                reply = "554 5.7.1 Spam" if is_spam else "250 Queued"
                self.messages.append(pair)
            writer.write(f"{reply}\r\n".encode())

    async def _resolve(self, pair):
        self.envelopes.append(pair)
        await asyncio.sleep(self.delay_seconds)
        if pair not in self.cache:
            await asyncio.sleep(self.verification_seconds)
        is_configured = pair in (PAIR, ("", RECIPIENT))
        reply = (not is_configured and self.strict) or self.cache.setdefault(pair, self.table)
        self.refusals += reply[0] != "2"
        return reply


class Checker:
    """Runs one check of one target as the scheduler does."""

    def __init__(self, target):
        self.target, self.state = target, new_state(target.settings, 0.0)
        self.kind = CheckKind.TRANSACTION if target.settings.transaction else CheckKind.FAST

    async def run(self, times=1):
        """Return the verdict after so many checks."""
        for _ in range(times):
            if self.kind is CheckKind.FAST:
                self.result = await check_recipient(probe, self.state, None, self.target, helo="a")
            else:
                self.result = await check_transaction(self.target, self.state, "a", None)
            now = asyncio.get_running_loop().time()
            self.state = step(self.state, self.kind, self.result, now, self.target.settings)
        return self.state.checks[self.kind].verdict

    def drain_and_undrain(self):
        now = asyncio.get_running_loop().time()
        for override in (Verdict.DOWN, None):
            self.state = overridden(self.state, override, now, self.target.settings)

    @property
    def is_paused(self):
        return self.state.checks[self.kind].spellings.pauses > 0


@asynccontextmanager
async def checked(node, name):
    async with peer(node) as port:
        yield Checker(target(port, CHECKS[name]))


@each_check
@pytest.mark.parametrize("fault", [DEAD, LOST, DENIED, NO_ROUTE])
async def test_a_cached_success_hides_no_fault(name, fault):
    node = Node()
    async with checked(node, name) as checker:
        assert await checker.run() is Verdict.UP
        node.table = fault
        assert await checker.run(2) is Verdict.DOWN
        assert checker.result.text == fault.format(RECIPIENT)[4:]
        assert node.refusals == 2
        node.table = OK
        assert await checker.run(2) is Verdict.UP


@each_check
async def test_an_accepted_recipient_is_remembered_after_its_table_is_lost(name):
    node = Node(LOST)
    async with checked(node, name) as checker:
        await checker.run(2)
        assert checker.state.memory.accepted_before == []
        node.table = OK
        await checker.run(2)
        node.table = LOST
        assert await checker.run(2) is Verdict.DOWN
    expected = "control" if name == "samples" else "recipient"
    assert checker.state.memory.accepted_before == [expected]


@pytest.mark.parametrize("name", ["no samples", "null sender", "rcpt"])
async def test_an_accepted_recipient_says_nothing_about_another_envelope(name):
    async with checked(Node(), name) as checker:
        await checker.run()
    assert configured(checker.state, CHECKS[name], 0.0).memory.accepted_before == ["recipient"]
    for change in ({"recipient": "new@check.example"}, {"sender": "new@monitor.example"}):
        changed = replace(CHECKS[name], transaction=replace(PLAIN, **change))
        assert configured(checker.state, changed, 0.0).memory.accepted_before == []


@each_check
async def test_a_cached_failure_keeps_no_repaired_node_out(name):
    node = Node(DEAD)
    async with checked(node, name) as checker:
        assert await checker.run(2) is Verdict.DOWN
        node.table = OK
        assert await checker.run(2) is Verdict.UP
        refusals = node.refusals
        assert await checker.run(3) is Verdict.UP
    assert node.refusals == refusals
    assert len(set(node.messages)) <= 1


@each_check
@pytest.mark.parametrize("fault", [DEAD, LOST])
async def test_a_fault_from_before_the_first_check_is_found(name, fault):
    node = Node(fault, cache={PAIR: OK, ("", RECIPIENT): OK})
    async with checked(node, name) as checker:
        assert await checker.run(2) is Verdict.DOWN


@each_check_that_varies_the_sender
@pytest.mark.parametrize("event", ["start", "undrain", "reset"])
async def test_an_emptied_transport_table_is_found_by_the_trial(name, event):
    node = Node(cache={PAIR: OK})
    async with checked(node, name) as checker:
        if event != "start":
            await checker.run(2)
        node.table = NO_ROUTE
        if event == "undrain":
            checker.drain_and_undrain()
        elif event == "reset":
            checker.state = reset(checker.state, 0.0, checker.target.settings)
        await checker.run()
        assert not checker.result.ok
        assert await checker.run(2) is Verdict.DOWN
        node.table = OK
        assert await checker.run(2) is Verdict.UP


@pytest.mark.parametrize("name", ["null sender", "rcpt"])
async def test_a_node_with_a_case_sensitive_table_of_routes_passes(name):
    node = Node(strict=NO_ROUTE)
    async with checked(node, name) as checker:
        for _ in range(3):
            await checker.run()
            assert checker.result.ok
    assert node.refusals == 1


@each_check
async def test_only_the_first_check_makes_another_connection(name):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run(4)
    assert node.sessions == 1 + (8 if name == "samples" else 4)
    assert node.messages == [PAIR] * (8 if name == "samples" else 0)


@each_check
@pytest.mark.parametrize("reply", ["550 No", "450 4.2.0 Greylisted", "450 Too many recipients"])
async def test_a_node_that_refuses_other_spellings_passes_and_is_rarely_asked(name, reply):
    node = Node(strict=reply)
    async with checked(node, name) as checker:
        for refusals, pause_seconds in enumerate((660, 3600, 86400), 1):
            for seconds in (pause_seconds - 30, 31):
                await checker.run(2)
                assert (checker.result.ok, checker.result.warning) == (True, None)
                assert node.refusals == refusals
                await fast_forward(seconds)


@each_check
async def test_a_case_sensitive_node_returns_after_its_database(name):
    node = Node(DEAD, strict="550 No")
    async with checked(node, name) as checker:
        assert await checker.run(2) is Verdict.DOWN
        node.table, node.cache = OK, {}
        assert await checker.run(2) is Verdict.UP


@each_check
async def test_a_node_that_begins_to_verify_the_address_still_passes(name):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run(2)
        node.strict = "450 4.1.7 Address verification in progress"
        for _ in range(3):
            await checker.run()
            assert checker.result.ok
    assert node.refusals == 1


@each_check
@pytest.mark.parametrize("reply", ["550 Administrative prohibition", "451 4.7.1 Not now"])
async def test_a_node_that_begins_to_mind_letter_case_still_passes(name, reply):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run(2)
        node.strict = reply
        for _ in range(3):
            await checker.run()
            assert checker.result.ok
    assert node.refusals == 1


@each_check
async def test_a_refusal_that_looks_like_a_lost_table_ends_when_no_cache_can_be_left(name):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run(2)
        node.strict = DENIED
        assert await checker.run(2) is Verdict.DOWN
        await fast_forward(3 * 3600 - 60)
        assert await checker.run(2) is Verdict.DOWN
        await fast_forward(60)
        assert await checker.run(2) is Verdict.UP
        await fast_forward(660)
        assert await checker.run(3) is Verdict.UP


@each_check
@pytest.mark.parametrize("fault", [DEAD, LOST, DENIED])
async def test_a_fault_that_outlasts_the_cache_ends_with_its_repair(name, fault):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run(2)
        node.table = fault
        await checker.run(2)
        await fast_forward(3 * 3600)
        node.cache = {}
        assert await checker.run(2) is Verdict.DOWN
        node.table = OK
        assert await checker.run(2) is Verdict.UP


@each_check
async def test_a_node_that_verifies_from_the_start_gets_one_fresh_spelling(name):
    node = Node(verification_seconds=0.02)
    async with checked(node, name) as checker:
        assert await checker.run(5) is Verdict.UP
    assert len(set(node.envelopes)) == 2


@pytest.mark.parametrize("name", ["null sender", "rcpt"])
async def test_a_later_verification_of_recipients_is_not_repeated(name):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run()
        node.verification_seconds = 0.02
        assert await checker.run(5) is Verdict.UP
    assert len(set(node.envelopes)) == 4


@each_check_that_varies_the_sender
async def test_a_lost_table_is_found_after_a_slow_database(name):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run()
        node.verification_seconds = 0.02
        assert await checker.run(3) is Verdict.UP
        node.verification_seconds, node.table = 0.0, LOST
        assert await checker.run(2) is Verdict.DOWN


@each_check_that_varies_the_sender
@pytest.mark.parametrize("drains", [1, 2])
async def test_a_lost_table_is_found_after_an_undrain_during_a_slow_database(name, drains):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run()
        node.verification_seconds = 0.02
        for _ in range(drains):
            checker.drain_and_undrain()
        assert await checker.run(3) is Verdict.UP
        node.verification_seconds, node.table = 0.0, LOST
        assert await checker.run(2) is Verdict.DOWN


@each_check_that_varies_the_sender
@pytest.mark.parametrize("is_drained", [True, False])
async def test_a_restart_in_the_middle_of_a_slow_check_causes_no_pause(name, is_drained):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run()
        node.verification_seconds, node.is_stopping = 0.02, True
        await checker.run()
        node.is_stopping = False
        if is_drained:
            checker.drain_and_undrain()
        assert await checker.run(3) is Verdict.UP
        node.verification_seconds, node.table = 0.0, LOST
        assert await checker.run(2) is Verdict.DOWN


@each_check
async def test_a_node_that_minds_letter_case_since_its_drain_returns(name):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run()
        node.strict = DENIED
        checker.drain_and_undrain()
        assert await checker.run(3) is Verdict.UP
    assert node.refusals == 1


@pytest.mark.parametrize("name", ["null sender", "rcpt"])
async def test_a_verification_of_recipients_since_a_drain_is_not_repeated(name):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run()
        node.verification_seconds = 0.02
        checker.drain_and_undrain()
        assert await checker.run(5) is Verdict.UP
    assert len(set(node.envelopes)) == 3


@each_check_that_varies_the_sender
async def test_a_reset_ends_the_callouts_of_a_node_that_verifies_since_its_drain(name):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run()
        node.verification_seconds = 0.02
        checker.drain_and_undrain()
        await checker.run(2)
        assert not checker.is_paused
        checker.state = reset(checker.state, 0.0, checker.target.settings)
        await checker.run(2)
        assert checker.is_paused


@each_check_that_varies_the_sender
async def test_a_slow_trial_is_repeated_every_eleven_minutes(name):
    node = Node(verification_seconds=0.02)
    async with checked(node, name) as checker:
        for trials in range(1, 4):
            for seconds in (630, 31):
                await checker.run(2)
                assert len(set(node.envelopes)) == 1 + trials
                await fast_forward(seconds)


@each_check_that_varies_the_sender
@pytest.mark.parametrize(
    "change",
    [
        {"table": "450 4.1.7 <{}>: Sender address rejected: unverified"},
        {"strict": "550 No"},
    ],
    ids=["its callouts fail", "it minds letter case"],
)
async def test_a_node_that_has_begun_to_verify_senders_passes_after_another_change(name, change):
    node = Node()
    async with checked(node, name) as checker:
        await checker.run()
        node.verification_seconds, node.cache = 0.02, {}
        await checker.run(3)
        vars(node).update(change)
        for _ in range(3):
            await checker.run()
            assert checker.result.ok


async def test_a_node_that_is_always_slow_gets_fresh_spellings():
    node = Node(delay_seconds=0.02)
    async with checked(node, "no samples") as checker:
        await checker.run(4)
    assert [pair == PAIR for pair in node.envelopes] == [True, True, False, False, False]


@pytest.mark.parametrize(
    "limit", [{"second": "421 One message only"}, {"second": "503 No"}, {"rset": "502 What?"}]
)
async def test_a_node_may_allow_one_transaction_in_a_session(limit):
    node = Node(**limit)
    async with checked(node, "samples") as checker:
        for _ in range(4):
            await checker.run()
            assert "gtube" in checker.result.tested
    assert node.messages == [PAIR] * 8
    assert node.sessions == 8 + 2


async def test_the_additional_transaction_ends_at_a_rate_limit():
    node = Node(second="450 4.7.1 Error: too much mail from 127.0.0.1")
    async with checked(node, "samples") as checker:
        await checker.run(2)
        assert (checker.result.reason, checker.state.warnings) == (Reason.INCONCLUSIVE, [])
        node.envelopes.clear()
        assert await checker.run(2) is Verdict.UP
    assert node.envelopes == [PAIR] * 4


async def test_another_sender_gets_its_own_trial():
    node = Node()
    async with checked(node, "null sender") as checker:
        await checker.run(2)
        node.strict = "550 No"
        checker.target = target(checker.target.settings.port, CHECKS["no samples"])
        assert await checker.run(3) is Verdict.UP
    assert node.refusals == 1


async def test_an_address_without_a_domain_gets_no_trial():
    node = Node()
    async with peer(node) as port:
        await Checker(target(port, replace(CHECKS["rcpt"], recipient="postmaster"))).run(2)
    assert node.envelopes == [("", "postmaster")] * 2


@pytest.mark.parametrize(
    ("strict", "turns"), [(None, [True] * 3), ("550 No", [True, False, False])]
)
async def test_the_other_addresses_of_a_node_wait_for_the_first_trial(strict, turns):
    fleet = Fleet()
    async with checked(Node(strict=strict), "no samples") as checker:
        targets = [replace(checker.target, address=f"127.0.0.{n}") for n in (1, 2, 3)]
        for each in targets:
            fleet.note("filter1", each, checker.state)
        assert [has_turn(each, checker.kind, fleet) for each in targets] == [True, False, False]
        await checker.run()
    fleet.note("filter1", checker.target, checker.state)
    assert [has_turn(each, checker.kind, fleet) for each in targets] == turns
