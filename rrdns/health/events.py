"""Formats target events for the log as key=value pairs, which become fields in JSON logs.

The callers do the logging.
"""

import json
from collections.abc import Iterator

from rrdns.health.state import TargetState
from rrdns.model.targets import CheckKind, ProbeResult, Target, Verdict


def describe_target(target: Target, used_by: str = "") -> str:
    """Return the log text for a target, with the nodes that use it if they are known."""
    key = target.key
    described = f"address={key.address} port={key.port} check={key.check}"
    return f"{described} used_by={_value(used_by)}" if used_by else described


def describe_result(result: ProbeResult) -> str:
    """Return the key=value pairs that describe a probe result in the log."""
    words = [f"result={result.reason}"]
    if result.phase is not None:
        words.append(f"phase={result.phase}")
    if result.code is not None:
        words.append(f"code={result.code}")
    if result.text is not None:
        words.append(f"text={json.dumps(result.text)}")
    return " ".join(words)


def change_events(
    target: str, before: TargetState, after: TargetState
) -> Iterator[tuple[bool, str]]:
    """Yield each event between two assessments of a target: whether it is a warning, its text."""
    old, new = before.assessment, after.assessment
    if new.verdict is not old.verdict:
        is_warning = new.verdict is not Verdict.UP
        yield is_warning, f"event=target_state {target} {_describe_change(before, after)}"
    left, back = new.invalid_for - old.invalid_for, old.invalid_for - new.invalid_for
    if left or back:
        changes = (("left", left), ("back", back))
        words = " ".join(f"{key}={','.join(sorted(hosts))}" for key, hosts in changes if hosts)
        yield True, f"event=target_fits {target} {words}"
    if new.is_damped and not old.is_damped:
        text = "the address is flapping, and must pass its checks for a while to count as healthy"
        yield True, f"event=target_damped {target}: {text}"
    elif old.is_damped and not new.is_damped:
        yield False, f"event=target_undamped {target}"


def _describe_change(before: TargetState, after: TargetState) -> str:
    """Return the log text for a new verdict: how long the old one lasted, and the result."""
    words = f"state={after.verdict} was={before.verdict}"
    words += f" was_seconds={after.since - before.since:.3f}"
    if after.fast.renewed_at is None and before.fast.renewed_at is not None:
        words += f" unrenewed_seconds={after.since - before.fast.renewed_at:.3f}"
    result = after.fast.last
    if (kind := next(iter(after.failed), CheckKind.FAST)) is not CheckKind.FAST:
        words += f" failed={kind}"
        result = after.checks[kind].failure
    return f"{words} {describe_result(result)}" if result is not None else words


def _value(text: str) -> str:
    plain = text.isprintable() and not any(char in text for char in ' "\\')
    return text if plain else json.dumps(text)
