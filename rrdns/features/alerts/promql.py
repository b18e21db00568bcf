"""Evaluates the subset of PromQL that the alert rules use, for servers without Prometheus.

A condition is parsed once and evaluated repeatedly. Results match those of Prometheus, except that
`increase` and `rate` do not extrapolate to the edges of the time range.
"""

import operator
import re
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from itertools import pairwise
from typing import Final, NamedTuple

from rrdns.features.alerts.model import Labels

Vector = Mapping[Labels, float]
Value = Vector | float
Samples = Callable[[str], Iterable[tuple[Mapping[str, str], float]]]

_UNITS: Final = {"s": 1, "m": 60, "h": 3600, "d": 86400}
_WORD: Final = re.compile(
    r"""\s*(?: (?P<duration>\d+[smhd])\b | (?P<number>\d+(?:\.\d+)?) | (?P<name>[A-Za-z_]\w*)
    | "(?P<text>[^"]*)" | (?P<sign>==|!=|>=|<=|=~|[-+*<>=(){}\[\],]) )""",
    re.VERBOSE,
)
_COMPARISONS: Final[Mapping[str, Callable[[float, float], bool]]] = {
    "==": operator.eq, "!=": operator.ne, ">": operator.gt, "<": operator.lt,
    ">=": operator.ge, "<=": operator.le,
}  # fmt: skip
_SUMS: Final[Mapping[str, Callable[[float, float], float]]] = {
    "+": operator.add, "-": operator.sub, "*": operator.mul,
}  # fmt: skip
# Binary operators by precedence, lowest first.
_LEVELS: Final = (("or",), ("and", "unless"), tuple(_COMPARISONS), ("+", "-"), ("*",))
_AGGREGATES: Final[Mapping[str, Callable[[list[float]], float]]] = {
    "sum": sum, "max": max, "min": min, "count": len,
}  # fmt: skip
_MATCHES: Final[Mapping[str, Callable[[str, str], bool]]] = {
    "=": operator.eq,
    "!=": operator.ne,
    "=~": lambda value, pattern: re.fullmatch(pattern, value) is not None,
}


def seconds_of(duration: str) -> int:
    """Return the seconds of a duration such as ``10m``."""
    return int(duration[:-1]) * _UNITS[duration[-1]]


class Selector(NamedTuple):
    """A metric name with its label matchers, each as (label, operator, value)."""

    metric: str
    matchers: tuple[tuple[str, str, str], ...]


class EvaluationInput(NamedTuple):
    """The input of one evaluation: the time, the current samples and their history."""

    now: float
    samples: Samples
    history: History

    def vector(self, selector: Selector) -> Vector:
        """Return the current samples that match a PromQL selector."""
        return {
            frozenset(labels.items()): float(value)
            for labels, value in self.samples(selector.metric)
            if all(_MATCHES[sign](labels.get(of, ""), text) for of, sign, text in selector.matchers)
        }


Term = Callable[[EvaluationInput], Value]


class History:
    """Past samples for range selectors, kept as far back as the conditions need."""

    def __init__(self, kept_seconds: Mapping[Selector, float]) -> None:
        self._kept_seconds = kept_seconds
        self._series: dict[Selector, dict[Labels, deque[tuple[float, float]]]] = {}

    def note(self, now: float, samples: Samples) -> None:
        """Record the current samples, for later use by range selectors."""
        moment = EvaluationInput(now, samples, self)
        for selector, seconds in self._kept_seconds.items():
            before = self._series.get(selector, {})
            self._series[selector] = updated = {}
            for labels, value in moment.vector(selector).items():
                series = updated[labels] = before.get(labels) or deque()
                if len(series) > 1 and series[-2][1] == series[-1][1] == value:
                    # A run of equal values needs only its first and last sample.
                    series.pop()
                series.append((now, value))
                while len(series) > 1 and series[1][0] <= now - seconds:
                    series.popleft()

    def ranges(self, selector: Selector, since: float) -> Iterable[tuple[Labels, list[float]]]:
        """Yield each series' values after `since`, preceded by its value at that time."""
        for labels, series in self._series.get(selector, {}).items():
            places = [at for at, (time, _) in enumerate(series) if time <= since]
            yield labels, [value for _, value in list(series)[places[-1] if places else 0 :]]


class Condition:
    """A parsed PromQL condition; `kept_seconds` is the history that each selector needs."""

    def __init__(self, text: str) -> None:
        self.kept_seconds: dict[Selector, float] = {}
        self.metrics: set[str] = set()
        self._words = deque(_words(text))
        self._term = self._binary(0)
        if self._words:
            raise ValueError(f"{self._words[0][1]!r} is not understood in {text!r}")

    def at(self, moment: EvaluationInput) -> Vector:
        """Evaluate the condition; return the label sets for which it holds, with their values."""
        vector = self._term(moment)
        assert isinstance(vector, Mapping)  # noqa: S101 - a condition is about series
        return vector

    # --- parsing PromQL expressions -------------------------------------------------------------

    def _next(self, *signs: str) -> str | None:
        """Consume and return the next token if it is in `signs` (any, if empty); else None."""
        if self._words and (
            not signs
            or self._words[0] in [("sign", s) for s in signs]
            or self._words[0] in [("name", s) for s in signs]
        ):
            return self._words.popleft()[1]
        return None

    def _take(self, kind: str) -> str:
        token_kind, text = self._words.popleft()
        if token_kind != kind and text != kind:
            raise ValueError(f"{text!r} stands where {kind} should be")
        return text

    def _names(self) -> tuple[str, ...]:
        self._take("(")
        names = []
        while (word := self._next()) != ")":
            if word != ",":
                names.append(word or "")
        return tuple(names)

    def _binary(self, level: int) -> Term:
        if level == len(_LEVELS):
            return self._single()
        left = self._binary(level + 1)
        while sign := self._next(*_LEVELS[level]):
            on = self._names() if self._next("on") else None
            left = _joined(sign, on, left, self._binary(level + 1))
        return left

    def _single(self) -> Term:
        kind, text = self._words.popleft()
        if kind == "number":
            return lambda _: float(text)
        if text == "(":
            inner = self._binary(0)
            self._take(")")
            return inner
        if text in _AGGREGATES:
            return self._aggregate(_AGGREGATES[text])
        if text == "time":
            self._names()
            return lambda moment: moment.now
        if text in _OVER_TIME:
            self._take("(")
            selector = self._selector(self._take("name"))
            self._take("[")
            window = self._take("duration")
            self._take("]")
            self._take(")")
            seconds = seconds_of(window)
            self.kept_seconds[selector] = max(seconds, self.kept_seconds.get(selector, 0))
            return _over(_OVER_TIME[text], selector, seconds)
        selector = self._selector(text)
        return lambda moment: moment.vector(selector)

    def _selector(self, metric: str) -> Selector:
        self.metrics.add(metric)
        matchers = []
        if self._next("{"):
            while not self._next("}"):
                label, sign = self._take("name"), self._next(*_MATCHES) or ""
                matchers.append((label, sign, self._take("text")))
                self._next(",")
        return Selector(metric, tuple(matchers))

    def _aggregate(self, function: Callable[[list[float]], float]) -> Term:
        by = self._names() if self._next("by") else ()
        self._take("(")
        inner = self._binary(0)
        self._take(")")

        def aggregate(moment: EvaluationInput) -> Value:
            groups: dict[Labels, list[float]] = {}
            vector = inner(moment)
            assert isinstance(vector, Mapping)  # noqa: S101
            for labels, value in vector.items():
                groups.setdefault(_only(labels, by), []).append(value)
            return {labels: function(values) for labels, values in groups.items()}

        return aggregate


def _words(text: str) -> Iterable[tuple[str, str]]:
    at = 0
    text = text.rstrip()
    while at < len(text):
        token = _WORD.match(text, at)
        if token is None:
            raise ValueError(f"{text[at:]!r} is not understood")
        yield token.lastgroup or "", token[token.lastgroup or 0]
        at = token.end()


# --- evaluating parsed expressions --------------------------------------------------------------


def _increase(values: list[float], _: float) -> float:
    # A counter that decreased was reset, so its new value is the increase.
    return sum(after - before if after >= before else after for before, after in pairwise(values))


_OVER_TIME: Final[Mapping[str, Callable[[list[float], float], float]]] = {
    "increase": _increase,
    "rate": lambda values, seconds: _increase(values, seconds) / seconds,
    "max_over_time": lambda values, _: max(values),
    "min_over_time": lambda values, _: min(values),
    "changes": lambda values, _: sum(before != after for before, after in pairwise(values)),
}


def _over(function: Callable[[list[float], float], float], selector: Selector, s: float) -> Term:
    return lambda moment: {
        labels: function(values, s)
        for labels, values in moment.history.ranges(selector, moment.now - s)
        if len(values) > 1
    }


def _only(labels: Labels, wanted: Iterable[str]) -> Labels:
    return frozenset(pair for pair in labels if pair[0] in wanted)


def _joined(sign: str, on: tuple[str, ...] | None, left: Term, right: Term) -> Term:
    def key(labels: Labels) -> Labels:
        return labels if on is None else _only(labels, on)

    def join(moment: EvaluationInput) -> Value:
        one = left(moment)
        if one == {} and sign != "or":
            # If the operator's left operand is empty, which is the usual case, do not evaluate the
            # right operand: it may have thousands of series.
            return one
        other = right(moment)
        if not isinstance(other, Mapping):
            if not isinstance(one, Mapping):
                return _SUMS[sign](one, other)
            if sign in _SUMS:
                return {labels: _SUMS[sign](value, other) for labels, value in one.items()}
            return {k: value for k, value in one.items() if _COMPARISONS[sign](value, other)}
        if not isinstance(one, Mapping):
            return {labels: _SUMS[sign](one, value) for labels, value in other.items()}
        there = {key(labels): value for labels, value in other.items()}
        match sign:
            case "unless":
                return {k: value for k, value in one.items() if key(k) not in there}
            case "or":
                here = {key(labels) for labels in one}
                return {**one, **{k: v for k, v in other.items() if key(k) not in here}}
            case "and":
                return {k: value for k, value in one.items() if key(k) in there}
        pairs = {k: (value, there[key(k)]) for k, value in one.items() if key(k) in there}
        if sign in _SUMS:
            return {k: _SUMS[sign](*pair) for k, pair in pairs.items()}
        return {k: pair[0] for k, pair in pairs.items() if _COMPARISONS[sign](*pair)}

    return join
