"""Tests the messages for files that are not domain lists, such as archives or JSON."""

import gzip
import json

import pytest

from rrdns.config.lists.wrong_file import what_else

NAMES = [f"customer{number}.test" for number in range(3000)]


@pytest.mark.parametrize(
    ("data", "said"),
    [
        (gzip.compress(b"a.test\n", mtime=0), "compressed with gzip"),
        (b"PK\x03\x04 xl/workbook.xml", "a spreadsheet"),
        (b"SQLite format 3\0", "read it with an `sql` source"),
        (json.dumps(NAMES).encode(), "this is JSON"),
        (b'{"data": []}', "this is JSON"),
        (b"<!DOCTYPE html>", "this is HTML"),
        (",".join(NAMES).encode(), "all names are on one line"),
        (b"a.test, b.test\nc.test, d.test\n", "several names on a line, with commas"),
        (b"list[]=a.test&list[]=b.test", "form data"),
        (b"domains.txt" + bytes(246) + b"ustar", "an archive"),
        (b"\x01a\0\0", "not a text file"),
        (b" name \n--------\n a.test\n", "formatted table"),
        (b"**** 1. row ****\ndomain: a.test\n", "formatted table"),
        (b"Name  Domain\n----  ------\nmail  a.test\nshop  b.test\n", "formatted table"),
        (b"-[ RECORD 1 ]--\ndomain | a.test\n", "formatted table"),
        ("┌────────┐\n│ a.test │\n└────────┘\n".encode(), "formatted table"),
        (b"'a.test',\n'b.test',\n", """[awk, "-F'", '{print $2}', FILE]"""),
        (b"Domain;Active\r\na.test;yes\r\n", "a table with semicolons"),
        (b"# customers\n\na.test\tyes # good\nb.test\tno", "a table with tabs"),
        (
            b"a.test OK\nb.test OK\n",
            "column 1 has the domains: extract them with `command: {run: [awk, '{pr",
        ),
        (b"a.test: joe\nb.test: ann\n", "[awk, '-F:', '{print $1}', FILE]"),
        (b"Nr;Name\n1;a.test\n2;b.test\n", "[awk, '-F;', 'NR > 1 {print $2}', FILE]"),
        (b'"1","a.test"\n"2","b.test"\n', """[awk, '-F"', '{print $4}', FILE]"""),
        (b'"id","name"\n1,"a.test"\n2,"b.test"\n', """[awk, '-F"', 'NR > 1 {print $2}', FILE]"""),
        (b'zone "a.test" {\nzone "b.test" {\n', """[awk, '-F"', '{print $2}', FILE]"""),
        (b"name;owner\na b;c d\n", "a table with semicolons between its columns: a list"),
        ("\n".join(f"{name},1" for name in NAMES).encode(), "a table with commas"),
        (b'"a.test"\n"b.test"\n', "in quotes"),
    ],
)
def test_file_type_detection(data: bytes, said: str) -> None:
    assert said in (what_else(data) or "")


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"a.test\nb test\nc.test\n",
        b"single\n",
        b"# a, b\n",
        b"Access denied\n",
        b"no route from a.test to b.test, so it failed\n",
        b"https://a.test/\nhttps://b.test/\n",
    ],
)
def test_a_list_with_a_bad_line_is_a_list(data: bytes) -> None:
    assert what_else(data) is None
