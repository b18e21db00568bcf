"""Tests the warnings about values that a template or a shell should have replaced."""

import pytest

from rrdns.config.validation import check
from rrdns.features.domain_sources.schema import Item
from rrdns.model.errors import Severity


@pytest.mark.parametrize(
    ("text", "path", "start"),
    [
        (
            "server: {state_directory: None}",
            "server.state_directory",
            "None looks like an unset template",
        ),
        ("server: {state_directory: /var/None/a}", "server.state_directory", "None looks like"),
        ("server: {control: <no value>/a.sock}", "server.control", "<no value> looks like"),
        ("server: {control: ~/a.sock}", "server.control", "~ is taken literally"),
        ("server: {control: '${RUN}/a.sock'}", "server.control", "${RUN} is taken literally"),
        ("server: {control: $RUN/a.sock}", "server.control", "$RUN is taken literally"),
        ("server: {control: '${RUN:-/run}/a'}", "server.control", "${RUN:-/run} is taken"),
        ("server: {control: $run/a.sock}", "server.control", "$run is taken literally"),
        ("server: {control: '%t/a.sock'}", "server.control", "%t is taken literally"),
        ("dnssec: {keys: '{{ a | b }}'}", "dnssec.keys", "{{ a | b }} is taken literally"),
        ("server: {state_directory: 'null'}", "server.state_directory", "null looks like"),
        ("server: {identity: '{{ name }}'}", "server.identity", "{{ name }} is taken literally"),
        ("alerts: {mail: [root, None@example.com]}", "alerts.mail[1]", "None looks like"),
        ("alerts: {command: [~/page, now]}", "alerts.command[0]", "~ is taken literally"),
        ("alerts: {url: 'https://a.example/secret/None'}", "alerts.url", "None looks like"),
        ("server:\n  state_directory:\n", "server.state_directory", "this key has no value"),
        ("server: {http: , watch: true}", "server.http", "this key has no value"),
        ("nodes: {None: {primary: 192.0.2.1}}", "nodes.None", "None looks like"),
    ],
)
def test_a_leftover_is_a_warning(text, path, start):
    (problem,) = check("rrdns.yaml", text).problems
    assert (problem.severity, problem.path) == (Severity.WARNING, path)
    assert problem.message.startswith(start)
    assert "secret" not in problem.message


@pytest.mark.parametrize(
    "text",
    [
        "health: {check: none}",
        "server:\n  http: ~\n  state_directory:\n    null",
        "server: {state_directory: /srv/Nonesuch/a~b, identity: None of these}",
        "alerts: {command: [sh, -c, 'echo ${HOME}', ~/a]}",
        "alerts: {url: 'https://ntfy.example/a?tpl=1&m={{.text}}'}",
        "domains: [{sql: {url: 'sqlite:///a.db', query: 'select ${name}'}}]",
        "zones: {a: {records: {b: {type: TXT, value: 'v=spf1 exists:%{i}.a.example ~all'}}}}",
    ],
)
def test_an_intended_value_is_none(text):
    assert check("rrdns.yaml", text, Item).problems == []


def test_an_explicit_null_after_an_escaped_emoji_is_not_blank():
    text = r'{"server": {"identity": "\ud83d\ude00", "http": null}}'
    assert check("rrdns.json", text).problems == []


@pytest.mark.parametrize(
    "text",
    [
        "health:\n  port: {{ port }}\n",
        "{% if checks %}\n",
        "server:\n  control: {{ run }}/a.sock\n",
    ],
)
def test_an_unrendered_template_is_named_as_the_cause(text):
    (problem,) = check("rrdns.yaml", text).problems
    assert problem.message.endswith("render the template first")


@pytest.mark.parametrize(
    "text",
    ["health: {transaction: 'false'}", "health: {command: 'false'}", "monitor_delegation: 'false'"],
)
def test_a_quoted_switch_is_named_as_the_cause(text):
    (problem,) = check("rrdns.yaml", text).problems
    assert problem.message == "must be true or false: remove the quotes around false"


@pytest.mark.parametrize(
    "health",
    [
        "health: %s",
        "nodes: {a: {primary: 192.0.2.1, health: %s}}",
        "zones: {example.com: {hosts: {mx: {addresses: 192.0.2.1, health: %s}}}}",
        "delegated: {nameservers: a.test, hosts: {b.test: {addresses: 192.0.2.1, health: %s}}}",
    ],
)
@pytest.mark.parametrize(
    ("keys", "path", "advice"),
    [
        ("{transaction: {samples: %s}}", "health.transaction.samples", "write []"),
        ("{transaction: {recipient: %s}}", "health.transaction.recipient", "write null"),
        ("{recipient: %s}", "health.recipient", "write null"),
    ],
)
def test_a_health_key_without_a_value_gets_a_warning(health, keys, path, advice):
    (problem,) = check("rrdns.yaml", health % keys % "").problems
    assert problem.severity is Severity.WARNING
    assert problem.path.endswith(path)
    assert advice in problem.message
    assert check("rrdns.yaml", health % keys % "null").problems == []


@pytest.mark.parametrize(
    ("text", "severities"),
    [
        ("peers:\n  secret_file:\n", [Severity.WARNING]),
        ("peers:\n  secret_file: null\n", []),
        ("transfers:\n  keys:\n    panel:\n      secret_file:\n", [Severity.ERROR]),
    ],
)
def test_a_secret_file_without_a_value_gets_one_message(text, severities):
    assert [each.severity for each in check("rrdns.yaml", text).problems] == severities
