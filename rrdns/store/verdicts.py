"""Saves health verdicts, so that a restarted server excludes dead nodes from the start."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from rrdns.health.check_state import CheckState
from rrdns.health.state import TargetState
from rrdns.model.assessment import Assessment
from rrdns.model.targets import (
    Check,
    CheckKind,
    Envelope,
    Memory,
    ProbeResult,
    Reason,
    Sample,
    Spellings,
    TargetKey,
    Verdict,
)
from rrdns.store.json_files import restored, write_json

EXPIRY_SECONDS = 300.0

Entry = Mapping[str, Any]


class VerdictFile:
    """The file health.json of a state directory.

    Times in the states are monotonic seconds; in the file they are unix seconds.
    """

    def __init__(self, directory: Path) -> None:
        self.path = directory / "health.json"

    def save(
        self, states: Mapping[TargetKey, TargetState], monotonic_now: float, unix_now: float
    ) -> None:
        """Write the targets' health states to the file. Raises OSError."""
        offset = unix_now - monotonic_now
        targets = [
            _entry(key, state, probed_at, offset)
            for key, state in states.items()
            if state.verdict is not Verdict.UNKNOWN and (probed_at := _probed_at(state)) is not None
        ]
        memories = [
            {**_key_entry(key), "samples": sorted(memory.refused), **_acceptances(memory)}
            for key, state in states.items()
            if (memory := state.memory).refused or _acceptances(memory)
        ]
        owed = [
            {**_key_entry(key), "checks": sorted(state.must_pass)}
            for key, state in states.items()
            if state.must_pass
        ]
        in_maintenance = [
            {**_key_entry(key), "place": state.place, "should_pass": state.should_pass}
            for key, state in states.items()
            if state.must_pass or state.should_pass
        ]
        refusals = [
            {**_key_entry(key), **_refusals_entry(state.memory, offset)}
            for key, state in states.items()
            if state.memory.postmaster_refused_at
        ]
        spellings = [
            {**_key_entry(key), "kind": str(kind), **_spellings_entry(known, unix_now, offset)}
            for key, state in states.items()
            for kind, check in state.checks.items()
            if (known := check.spellings) and (known.is_accepted or known.pauses)
        ]
        document = {
            "targets": targets,
            "refused_samples": memories,
            "must_pass": owed,
            "in_maintenance": in_maintenance,
            "new": [_key_entry(key) for key, state in states.items() if state.is_new],
            "postmaster_refusals": refusals,
            "spellings": spellings,
        }
        write_json(self.path, document)

    def restore(self, monotonic_now: float, unix_now: float) -> dict[TargetKey, TargetState]:
        """Return the verdicts that are at most five minutes old, and each target's past.

        Restored verdicts keep the time of their last probe, and expire like any other verdict.
        """
        sections: dict[str, Callable[[TargetState, Entry], TargetState]] = {
            "refused_samples": _with_memory,
            "must_pass": _with_owed_checks,
            "in_maintenance": _in_maintenance,
            "new": lambda state, _: _pending(replace(state, is_new=True)),
            "postmaster_refusals": partial(_with_refusals, monotonic_now, unix_now),
            "spellings": partial(_with_spellings, monotonic_now, unix_now),
        }

        def make(document: Entry) -> dict[TargetKey, TargetState]:
            states = {
                _key(entry): _state(entry, monotonic_now, unix_now)
                for entry in document["targets"]
                if 0 <= unix_now - float(entry["probed"]) <= EXPIRY_SECONDS
            }
            for section, apply in sections.items():
                for entry in document.get(section, ()):
                    key = _key(entry)
                    states[key] = apply(states.get(key) or TargetState(monotonic_now), entry)
            return states

        return restored(self.path, make) or {}


def _acceptances(memory: Memory) -> Entry:
    answers = {
        "control": memory.control,
        "null_sender": memory.null_sender or None,
        "postmaster": memory.postmaster or None,
        "sender_rejections": memory.sender_rejections,
        "recipient": memory.recipient,
    }
    return {key: answer for key, answer in answers.items() if answer is not None}


def _refusals_entry(memory: Memory, offset: float) -> Entry:
    return {
        "at": [at + offset for at in memory.postmaster_refused_at],
        "reply": memory.postmaster_refusal and _result_entry(memory.postmaster_refusal),
    }


def _spellings_entry(known: Spellings, unix_now: float, offset: float) -> Entry:
    return {
        **known.envelope._asdict(),
        "accepted": known.is_accepted,
        "usual_seconds": known.usual_seconds,
        "usual_bits": known.usual_bits,
        "pauses": known.pauses,
        "paused_until": known.paused_until + offset if known.pauses else None,
        "saved": unix_now,
    }


def _with_spellings(
    monotonic_now: float, unix_now: float, state: TargetState, entry: Entry
) -> TargetState:
    # If the clock was set back, the pause must not grow by as much.
    offset = max(unix_now, float(entry["saved"])) - monotonic_now
    known = Spellings(
        Envelope(str(entry["sender"]), str(entry["recipient"])),
        is_accepted=bool(entry["accepted"]),
        usual_seconds=float(entry["usual_seconds"]),
        usual_bits=int(entry["usual_bits"]),
        pauses=int(entry["pauses"]),
        paused_until=float(entry["paused_until"] or "-inf") - offset,
    )
    kind = CheckKind(entry["kind"])
    check = replace(state.checks.get(kind, CheckState()), spellings=known)
    return replace(state, checks={**state.checks, kind: check})


def _with_memory(state: TargetState, entry: Entry) -> TargetState:
    rejections = entry.get("sender_rejections")
    memory = Memory(
        refused=frozenset(map(Sample, entry["samples"])),
        control=None if entry.get("control") is None else bool(entry["control"]),
        null_sender=bool(entry.get("null_sender") or entry.get("postmaster")),
        postmaster=bool(entry.get("postmaster")),
        sender_rejections=None if rejections is None else int(rejections),
        recipient=Envelope(*map(str, entry["recipient"])) if entry.get("recipient") else None,
    )
    return replace(state, memory=memory)


def _with_owed_checks(state: TargetState, entry: Entry) -> TargetState:
    return _pending(replace(state, must_pass=frozenset(map(CheckKind, entry["checks"]))))


def _in_maintenance(state: TargetState, entry: Entry) -> TargetState:
    return replace(state, place=str(entry["place"]), should_pass=bool(entry["should_pass"]))


def _pending(state: TargetState) -> TargetState:
    return replace(state, assessment=state.assessment._replace(is_pending=True))


def _with_refusals(
    monotonic_now: float, unix_now: float, state: TargetState, entry: Entry
) -> TargetState:
    # If the clock was set back, a time in the future would pause the check for that long.
    times = tuple(monotonic_now - max(0.0, unix_now - float(at)) for at in entry["at"])
    reply = replace(_result(entry["reply"]), started_at=max(times)) if entry["reply"] else None
    memory = state.memory._replace(postmaster_refused_at=times, postmaster_refusal=reply)
    return replace(state, memory=memory)


def _probed_at(state: TargetState) -> float | None:
    """Return the time of the last probe result that counted, or None if there is none."""
    if state.fast.renewed_at is not None:
        return state.fast.renewed_at
    return max((check.last_at or 0.0 for check in state.failed.values()), default=None)


def _key_entry(key: TargetKey) -> Entry:
    return {"address": key.address, "port": key.port, "check": str(key.check)}


def _entry(key: TargetKey, state: TargetState, probed_at: float, offset: float) -> Entry:
    entry = {
        **_key_entry(key),
        "state": str(state.verdict),
        "since": state.since + offset,
        "probed": probed_at + offset,
        "unfit": sorted(state.assessment.invalid_for),
    }
    failed = {
        str(kind): {**_result_entry(result), "at": (check.failed_at or probed_at) + offset}
        for kind, check in state.checks.items()
        if (result := check.failure)
    }
    fast = Verdict.UP if key.check is Check.NONE else state.fast.verdict
    return {**entry, "fast": str(fast), "failed": failed} if failed else entry


def _result_entry(result: ProbeResult) -> Entry:
    return {
        "result": str(result.reason),
        "phase": result.phase,
        "code": result.code,
        "text": result.text,
        "by_memory": result.by_memory,
        "missed": list(result.missed),
    }


def _key(entry: Entry) -> TargetKey:
    return TargetKey(str(entry["address"]), int(entry["port"]), Check(entry["check"]))


def _state(entry: Entry, monotonic_now: float, unix_now: float) -> TargetState:
    offset = unix_now - monotonic_now
    probed_at = float(entry["probed"]) - offset
    checks = {
        CheckKind(kind): CheckState(
            Verdict.DOWN,
            failure=_result(result),
            last_at=probed_at,
            failed_at=float(result.get("at", entry["probed"])) - offset,
        )
        for kind, result in entry.get("failed", {}).items()
    }
    checks[CheckKind.FAST] = replace(
        checks.get(CheckKind.FAST, CheckState()),
        verdict=Verdict(entry.get("fast", entry["state"])),
        last_at=probed_at,
        renewed_at=monotonic_now,
    )
    return TargetState(
        since=min(float(entry["since"]), unix_now) - offset,
        assessment=Assessment(Verdict(entry["state"])),
        checks=checks,
        certificates={str(host): CheckState(Verdict.DOWN) for host in entry.get("unfit", ())},
    )


def _result(entry: Entry) -> ProbeResult:
    phase, code, text = entry["phase"], entry["code"], entry["text"]
    return ProbeResult(
        Reason(entry["result"]),
        phase and str(phase),
        code and int(code),
        text and str(text),
        by_memory=bool(entry.get("by_memory")),
        missed=tuple(map(Sample, entry.get("missed", ()))),
    )
