"""Formats target events for the log as key=value pairs, which become fields in JSON logs.

The callers do the logging.
"""

import json

from rrdns.health.combined import CheckWarning, failure
from rrdns.health.state import TargetState
from rrdns.model.targets import CheckKind, ProbeResult, Target, TargetKey


def describe_key(key: TargetKey) -> str:
    """Return the key=value pairs that identify a target in the log."""
    return f"address={key.address} port={key.port} check={key.check}"


def describe_target(target: Target, used_by: str = "") -> str:
    """Return the log text for a target, with the nodes that use it if they are known."""
    described = describe_key(target.key)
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


def describe_change(before: TargetState, after: TargetState) -> str:
    """Return the log text for a state change: how long the old state lasted, and the result."""
    words = f"state={after.verdict} was={before.verdict}"
    words += f" was_seconds={after.since - before.since:.3f}"
    if after.renewed_at is None and before.renewed_at is not None:
        words += f" unrenewed_seconds={after.since - before.renewed_at:.3f}"
    result = after.last
    if (cause := failure(after)) and cause.check is not CheckKind.FAST:
        words += f" failed={cause.check}"
        result = cause.result
    return f"{words} {describe_result(result)}" if result is not None else words


def describe_warning(warning: CheckWarning) -> str:
    """Return the key=value pairs that describe a health check warning in the log."""
    return f"kind={warning.check} warning={warning.caution} text={json.dumps(warning.text)}"


def describe_fits(before: TargetState, after: TargetState) -> str:
    """Return log text naming the hosts whose certificate match changed; "" if none did."""
    words = []
    if left := after.unfit - before.unfit:
        words.append(f"left={','.join(sorted(left))}")
    if back := before.unfit - after.unfit:
        words.append(f"back={','.join(sorted(back))}")
    return " ".join(words)


def _value(text: str) -> str:
    plain = text.isprintable() and not any(char in text for char in ' "\\')
    return text if plain else json.dumps(text)
