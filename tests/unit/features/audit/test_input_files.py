import pytest

from rrdns.features.audit.input_files import NO_EXCEPTIONS, read_domains, read_exceptions
from rrdns.model.names import from_text

CUSTOMER, OTHER = from_text("customer.test."), from_text("xn--bcher-kva.test.")


def test_exceptions_are_a_domain_and_a_code_a_line() -> None:
    text = "\ufeffcustomer.test mx-foreign  # moves in May\n\nCustomer.test. TTL\nbücher.test *\n"
    exceptions, problems = read_exceptions(text.encode(), "exceptions.txt")
    assert problems == ()
    assert exceptions.cover(CUSTOMER, "mx-foreign")
    assert exceptions.cover(CUSTOMER, "ttl")
    assert not exceptions.cover(CUSTOMER, "gone")
    assert exceptions.cover(OTHER, "gone")
    assert not NO_EXCEPTIONS.cover(CUSTOMER, "gone")


def test_a_wrong_exception_is_reported_with_its_line() -> None:
    text = "customer.test\ncustomer.test mx-forein\na..b gone\ncustomer.test gone\n"
    exceptions, problems = read_exceptions(text.encode(), "exceptions.txt")
    assert [str(problem).split(": ", 1)[0] for problem in problems] == [
        "exceptions.txt:1:1",
        "exceptions.txt:2:1",
        "exceptions.txt:3:1",
    ]
    assert "'mx-forein' is not a finding code; use one of: mx-none-of-ours, " in problems[1].message
    assert exceptions.cover(CUSTOMER, "gone")


PROFILES = ("default", "parked")


def _read(text, encoding="utf-8"):
    found, problems = read_domains(text.encode(encoding), "list.txt", PROFILES)
    return found, [f"{each.line}: {each.message}" for each in problems]


def test_a_list_of_domains_may_name_profiles() -> None:
    found, told = _read("customer.test # x\nbücher.test parked\na b c\nshop.test other\n")
    assert found == {CUSTOMER: None, OTHER: "parked"}
    assert told == [
        "3: write one domain per line, optionally followed by its profile",
        "4: there is no profile 'other'; there are: default, parked",
    ]


def test_a_list_may_have_domains_alone():
    assert _read("customer.test\n\n# x\nbücher.test\n") == ({CUSTOMER: None, OTHER: None}, [])
    assert _read("") == ({}, [])


@pytest.mark.parametrize(
    "text",
    [
        "customer.test;-;Example GmbH\r\nbücher.test;parked\r\n",
        '"customer.test","","Example, Inc."\n"bücher.test","parked"\n',
        "customer.test\t\nbücher.test\tparked",
        "customer.test\t\\N\nbücher.test\tparked",
        "customer.test\tNULL\nbücher.test\tparked",
        "customer.test|(null)\nbücher.test|parked",
        "customer.test,n/a\nbücher.test,parked",
        f"customer.test;;{2000 * 'x'}\r\r\nbücher.test;parked\r\r\n",
        "'customer.test'\n'bücher.test' parked\n",
        "customer.test: joe\nbücher.test: parked\n",
        "customer.test||t\nbücher.test|parked\n",
        "customer.test OK\nbücher.test parked\n",
        "customer.test smtp:[192.0.2.1]\nbücher.test parked\n",
    ],
)
def test_the_first_column_of_a_table_has_the_domains(text):
    for encoding in ("utf-8", "utf-8-sig", "utf-16"):
        assert _read(text, encoding) == ({CUSTOMER: None, OTHER: "parked"}, [])


@pytest.mark.parametrize("first", ["bücher.test,parked", "Domain;Profile"])
def test_an_unknown_name_in_a_column_of_profiles_is_reported(first):
    found, told = _read(f"{first}\ncustomer.test,premium\n")
    assert CUSTOMER not in found
    assert told[-1] == "2: there is no profile 'premium'; there are: default, parked"


@pytest.mark.parametrize("heading", ["domain,profile", '"Domain name";"Profile";"Owner"'])
def test_the_heading_of_a_column_of_profiles_is_no_problem(heading):
    assert _read(f"{heading}\n") == ({}, [])
    assert _read(f"{heading}\nbücher.test,parked\n") == ({OTHER: "parked"}, [])


@pytest.mark.parametrize("rest", [",gold.", ",gold plus", "\tgöld", ",profile", " gold."])
def test_an_unknown_profile_is_reported_even_if_it_is_no_valid_name(rest):
    found, told = _read(f"bücher.test,parked\ncustomer.test{rest}\n")
    assert found == {OTHER: "parked"}
    assert told == [f"2: there is no profile {rest[1:]!r}; there are: default, parked"]


def test_a_second_column_without_any_profile_is_ignored():
    text = '"customer.test","Example, Inc."\nbücher.test|t\n'
    assert _read(text) == ({CUSTOMER: None, OTHER: None}, [])


def test_a_heading_is_reported_and_the_rest_is_read():
    found, told = _read("Domain;Name\ncustomer.test;x\nhttps://a.test/\n;x\n")
    assert (list(found), len(told)) == ([CUSTOMER], 3)
    assert told[-1] == "4: the line does not start with a domain"


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        ("1;customer.test\n2;shop.test\n", "column 2 has the domains"),
        ("- customer.test\n- shop.test\n", "column 2 has the domains"),
        ("customer.test, shop.test, mail.test\n", "all names are on one line"),
        ('["customer.test"]', "this is JSON"),
    ],
)
def test_a_file_that_is_not_a_list_is_reported_once(text, kind):
    found, (told,) = _read(text)
    assert (found, kind in told) == ({}, True)


def test_a_line_in_another_encoding_is_reported_alone():
    found, told = _read("customer.test\nbücher.test\n", "latin-1")
    assert (found, told[0][:17]) == ({CUSTOMER: None}, "2: not UTF-8 text")


def test_a_comma_or_colon_may_stand_in_an_exception() -> None:
    exceptions, problems = read_exceptions("customer.test, gone\nbücher.test: *\n".encode(), "")
    assert problems == ()
    assert exceptions.cover(CUSTOMER, "gone")
    assert exceptions.cover(OTHER, "ttl")


def test_a_first_column_is_not_said_to_lack_domains():
    found, told = _read("customer.test 3600 MX 10 a\nshop.test 3600 MX 10 a\n")
    assert (found, told) == (
        {},
        [f"{n}: write one domain per line, optionally followed by its profile" for n in (1, 2)],
    )
