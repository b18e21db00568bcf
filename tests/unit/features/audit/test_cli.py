"""`rrdns audit`: what is audited, and how findings are printed."""

import io
import json
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest
from support.servers.fake_resolver import fake_resolver
from support.stages.verbs import Rrdns

from rrdns.features.audit import cli as audit

RECORDS = ("customer.test. 300 MX 10 mx1.example.com.", "shop.test. 300 MX 10 =evil.test.")


def test_findings_in_each_form(rrdns: Rrdns) -> None:
    with fake_resolver(*RECORDS) as resolver:
        asked = ("--resolver", str(resolver.endpoint), "--rate", "10000", "--recheck", "0")
        words = ("audit", "shop.test", *asked)
        table, document, lines = (rrdns(*words, *form) for form in ((), ("--json",), ("--csv",)))
    assert {table.exit_code, document.exit_code, lines.exit_code} == {1}
    assert table.stdout.startswith("shop.test\n  error: mx-none-of-ours: ")
    assert "      0  without findings (1 domain checked)" in table.stdout
    (entry,) = json.loads(document.stdout)["domains"]
    assert [finding["code"] for finding in entry["findings"]] == ["mx-none-of-ours"]
    assert lines.stdout.startswith("domain,code,severity,text,seen\nshop.test,mx-none-of-ours,")


@pytest.mark.parametrize(
    ("words", "code", "said"),
    [
        (("--resolver", "resolver.test"), 2, "resolver.test"),
        (("--file", "nowhere"), 2, "cannot read nowhere"),
        (("--file", "{}/listed"), 2, "there is no profile 'gold'; there are: "),
        (("--file", "{}/empty"), 2, "there is no domain to audit"),
    ],
)
def test_names_that_cannot_be_audited_are_reported(
    rrdns: Rrdns, tmp_path: Path, words: tuple[str, ...], code: int, said: str
) -> None:
    (tmp_path / "listed").write_text("shop.test gold\n")
    (tmp_path / "empty").write_text("# none\n")
    done = rrdns("audit", *(word.format(tmp_path) for word in words))
    assert done.exit_code == code
    assert said in done.stderr


class _Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def test_progress_is_shown_on_a_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setattr(sys, "stderr", terminal := _Terminal())
    with ExitStack() as stack:
        advance = audit._progress(stack, 4, 1)
        advance()
    assert "auditing" in terminal.getvalue()
    assert "50%" in terminal.getvalue()
    monkeypatch.setattr(sys, "stderr", quiet := io.StringIO())
    with ExitStack() as stack:
        audit._progress(stack, 4, 1)()
    assert quiet.getvalue() == ""


def test_resume_never_deletes_another_file(rrdns: Rrdns, tmp_path: Path) -> None:
    customers = tmp_path / "customers.txt"
    customers.write_text("shop.test\n")
    with fake_resolver(*RECORDS) as resolver:
        words = ("audit", "shop.test", "--resolver", str(resolver.endpoint), "--recheck", "0")
        done = rrdns(*words, "--resume", str(customers))
        unwritable = rrdns(*words, "--resume", str(tmp_path / "missing" / "progress"))
    assert (done.exit_code, unwritable.exit_code) == (2, 2)
    assert "is not the progress file of an audit" in done.stderr
    assert customers.read_text() == "shop.test\n"
    assert "cannot save the progress" in unwritable.stderr


@pytest.mark.parametrize(
    ("content", "exit_code"),
    [("", 1), ('{"dom', 1), ('{"domain": "shop.test", "findings": []}\n{"dom', 0)],
)
def test_resume_uses_the_complete_lines(
    rrdns: Rrdns, tmp_path: Path, content: str, exit_code: int
) -> None:
    progress = tmp_path / "progress"
    progress.write_text(content)
    with fake_resolver(*RECORDS) as resolver:
        asked = ("--resolver", str(resolver.endpoint), "--rate", "10000", "--recheck", "0")
        done = rrdns("audit", "shop.test", *asked, "--resume", str(progress))
    assert done.exit_code == exit_code
    assert not progress.exists()


def test_an_unreadable_policy_is_a_finding(rrdns: Rrdns) -> None:
    with fake_resolver(*RECORDS, '_mta-sts.customer.test. 60 TXT "v=STSv1; id=1"') as resolver:
        asked = ("--resolver", str(resolver.endpoint), "--rate", "10000", "--recheck", "0")
        done = rrdns("audit", "customer.test", "shop.test", *asked)
    assert "warning: mta-sts-unreadable: " in done.stdout
