"""Tests the messages for schema errors; an invalid value is dropped, and the rest is kept."""

import pytest

from rrdns.config import validation
from rrdns.config.files.loader import load
from rrdns.config.validation import check
from rrdns.model.errors import ConfigError

ZONE = "  z: {nameservers: {ns.test.: []}}\n"
METRICS = "unknown key: the address that serves the metrics belongs in `server.http`"


@pytest.mark.parametrize(
    ("text", "path", "message"),
    [
        ("limts: {}\n", "limts", "unknown key: did you mean limits?"),
        ("listen: 127.0.0.1:53\n", "listen", "unknown key: did you mean server.listen?"),
        ("log: {level: debug}\n", "log", "unknown key: did you mean server.log?"),
        ("metrics: {port: 9353}\n", "metrics", METRICS),
        ("prometheus: true\n", "prometheus", METRICS),
        ("server: {metrics: true}\n", "server.metrics", METRICS),
        (
            "cluster: {etcd: {endpoints: 'http://a:1', user: u}}\n",
            "cluster.etcd.user",
            "unknown key: did you mean username?",
        ),
        ("server: {log: {x: 1}}\n", "server.log.x", "unknown key: the keys here are level, format"),
        (
            "profiles: {p: {nameservers: [ns.test.]}}\n",
            "profiles.p",
            "mx is missing: it is required",
        ),
        ("nodes: {one: null}\n", "nodes.one", "must be a mapping of keys and values; it is empty:"),
        ("limits: 3\n", "limits", "must be a mapping of keys and values, not a single value"),
        ("limits: [3]\n", "limits", "must be a mapping of keys and values, not a list"),
        ("domains: {a: b}\n", "domains", "must be a list, not a mapping"),
        # `alerts.url` accepts a bare URL as shorthand for a mapping, so the error is about the URL.
        ("alerts: {url: chat.example}\n", "alerts.url", "must be a URL such as"),
    ],
)
def test_a_finding_has_a_position_and_a_remedy(text: str, path: str, message: str) -> None:
    (problem,) = check("rrdns.yaml", text).problems
    assert problem.path == path
    assert problem.message.startswith(message)


def test_a_setting_in_the_place_of_a_role() -> None:
    (problem,) = check("rrdns.yaml", "nodes:\n  one: {wieght: 3}\n").problems
    assert problem.message.endswith("`health` is read as a role; did you mean weight?)")


def test_parts_without_an_error_are_kept() -> None:
    text = f"limits: {{slip: x, udp_payload: 1400}}\nzones:\n{ZONE}  bad: {{nameservers: 3}}\n"
    checked = check("rrdns.yaml", text)
    assert [problem.path for problem in checked.problems] == [
        "limits.slip",
        "zones.bad.nameservers",
    ]
    assert (checked.root.limits.slip, checked.root.limits.udp_payload) == (2, 1400)
    assert "z" in checked.root.zones
    assert checked.unsure == {"limits", "zones"}


def test_the_siblings_of_a_missing_key_are_checked() -> None:
    text = "profiles: {p: {nameservers: [ns.test.], ttl: never}}\n"
    paths = [problem.path for problem in check("rrdns.yaml", text).problems]
    assert sorted(paths) == ["profiles.p", "profiles.p.ttl"]


def test_an_unknown_key_costs_itself_and_an_item_that_is_none_its_list() -> None:
    checked = check(
        "rrdns.yaml", "domains:\n  - {names: [a.test]}\n  - {names: [b.test], odd: 1}\n"
    )
    (problem,) = checked.problems
    assert problem.path == "domains[1].odd"
    assert [len(item.names) for item in checked.root.domains] == [1, 1]
    checked = check("rrdns.yaml", "domains:\n  - {names: [a.test]}\n  - 3\n")
    assert [problem.path for problem in checked.problems] == ["domains[1]"]
    assert checked.root.domains == []


def test_an_unknown_section_may_be_any() -> None:
    checked = check("rrdns.yaml", "nods: {}\n")
    assert {"nodes", "zones", "domains"} <= checked.unsure


@pytest.mark.parametrize(
    ("with_null", "without"),
    [
        ("alerts:\ndomains: null\nother_servers: ~\nlimits: {slip: null}", "limits: {}"),
        ("health: {check: null, transaction: null, agent: null}", "health: {}"),
        ("nodes: {a: {primary: 192.0.2.1, secondary: null}}", "nodes: {a: {primary: 192.0.2.1}}"),
    ],
)
def test_null_leaves_a_key_out(with_null: str, without: str) -> None:
    checked, expected = check("rrdns.yaml", with_null), check("rrdns.yaml", without).root
    assert (checked.problems, checked.root) == ([], expected)
    assert checked.root.model_fields_set == expected.model_fields_set
    assert checked.root.health.model_fields_set == set()


def test_null_still_turns_off_http_and_the_state_directory() -> None:
    server = check("rrdns.yaml", "server: {http: null, state_directory: null}").root.server
    assert (server.http, server.state_directory) == (None, None)


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ('health: {verify: "true"}', "remove the quotes around true"),
        ('zones: {a: {hosts: {b: {min_healthy: "2"}}}}', "remove the quotes around 2"),
        ("health: {dane: false}", 'write "off" in quotes'),
    ],
)
def test_a_message_names_missing_or_surplus_quotes(text: str, advice: str) -> None:
    (problem,) = check("rrdns.yaml", text).problems
    assert advice in problem.message


def test_json_may_escape_a_character_as_a_surrogate_pair() -> None:
    checked = check("rrdns.json", r'{"server": {"identity": "\ud83d\udce7 \\ud83d\\udce7"}}')
    assert checked.problems == []
    assert checked.root.server.identity == "\N{E-MAIL SYMBOL} \\ud83d\\udce7"


def test_only_100_errors_are_reported_but_all_invalid_values_are_dropped() -> None:
    text = "".join(f"key{number}: 1\n" for number in range(300)) + "limits: {udp_payload: 1400}\n"
    checked = check("rrdns.yaml", text)
    assert [problem.line for problem in checked.problems] == [*range(1, 101), 100]
    assert checked.problems[-1].message == "300 invalid settings in total; only 100 are shown"
    assert checked.root.limits.udp_payload == 1400
    assert len(checked.document.tree) == 301


def test_a_value_is_dropped_only_where_its_alias_is_invalid() -> None:
    checked = check("rrdns.yaml", "limits: &both {udp_payload: 1400}\nserver: *both\n")
    assert [problem.path for problem in checked.problems] == ["server.udp_payload"]
    assert checked.root.limits.udp_payload == 1400


def test_an_error_inside_a_dropped_list_is_reported_too() -> None:
    checked = check("rrdns.yaml", "domains: [3, {x: 1}]\n")
    assert [problem.path for problem in checked.problems] == ["domains[0]", "domains[1].x"]
    assert not checked.root.domains


def test_a_single_mapping_counts_as_the_first_item_of_a_list() -> None:
    tree = {"items": {"good": 1, "bad": 2}}
    validation._drop(tree, ("items", 0, "bad"))
    assert tree == {"items": {"good": 1}}


@pytest.mark.parametrize(
    ("written", "example"),
    [
        ("hosts: [mx1, mx2]", "`hosts: {mx1: {role: primary}"),
        ("hosts: mx1", "`hosts: {mx1: {role: primary}"),
        ("hosts: {mx3: }", "`mx3: {role: primary}`"),
        ("nameservers: [ns1, ns2]", "`nameservers: {ns1: 192.0.2.53"),
    ],
)
def test_a_short_form_under_zones_gets_an_example(written, example):
    (problem,) = check("rrdns.yaml", f"zones:\n  example.com:\n    {written}\n").problems
    assert example in problem.message


@pytest.mark.parametrize(
    ("text", "key"),
    [
        ("nodes: {f1: '192.0.2.11:2525'}", "port"),
        ("nodes: {f1: {primary: ['[2001:db8::11]:2525']}}", "port"),
        ("nodes: {f1: {primary: 192.0.2.11, port: 2525}}", "port"),
        ("nodes: {f1: {primary: 192.0.2.11, interval: 5s}}", "interval"),
        ("zones: {a.test: {hosts: {mx: {addresses: '192.0.2.11:2525'}}}}", "port"),
        ("zones: {a.test: {hosts: {mx: {port: 2525}}}}", "port"),
    ],
)
def test_a_misplaced_health_setting_is_named(text, key):
    (problem,) = check("rrdns.yaml", text).problems
    assert f"`health.{key}`" in problem.message


def test_a_bare_name_under_domains_is_shown_the_right_form():
    problems = check("rrdns.yaml", "domains: [customer.test]\n").problems
    assert [each.message for each in problems if each.path == "domains[0]"] == [
        "must be a mapping of keys and values, not a single value: write for example"
        " `- names: [customer.test]`, or `- file: domains.txt`"
    ]


def test_an_sql_source_gets_no_hint_about_metrics(tmp_path):
    path = tmp_path / "rrdns.yaml"
    path.write_text("domains: [{sql: {url: 'sqlite:///a.db', query: select 1, metrics: true}}]\n")
    with pytest.raises(ConfigError, match=r"sql\.metrics: unknown key: the keys here are"):
        load(path)
