from rrdns.features.audit.codes import Code, Finding, listed, names, shown
from rrdns.features.audit.expected import Exchange
from rrdns.model.errors import Severity
from rrdns.model.names import ROOT, from_text

A, B = from_text("a.test."), from_text("b.test.")


def test_names_are_written_as_customers_write_them():
    assert (shown(A), shown(ROOT), names([B, A])) == ("a.test", ".", "a.test, b.test")
    assert listed([Exchange(20, A), Exchange(10, B)]) == "10 b.test, 20 a.test"


def test_a_finding_may_be_milder_than_its_code():
    assert Finding(Code.MTA_STS, "", "").severity is Severity.ERROR
    assert Finding(Code.MTA_STS, "", "", is_harmless_yet=True).severity is Severity.WARNING
