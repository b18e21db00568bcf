"""rrdns reads the same records from a zone file as BIND does, whichever program wrote it."""

import csv
import subprocess
from collections.abc import Iterator
from pathlib import Path
from random import Random

import pytest
from support.machines.programs import require_program
from support.waiting import DEADLINE_SECONDS
from support.zones.shapes import MAKERS

from rrdns.config.document import Document
from rrdns.config.report import Report
from rrdns.features.hosted_zones.files import read_hosted_file
from rrdns.features.hosted_zones.owner_records import OF_SIGNING, read_records
from rrdns.model.canonical import canonical_rdata
from rrdns.model.names import Name, from_text, is_below, to_text
from rrdns.model.rrtypes import CNAME, DNAME, NS, SOA, type_text
from rrdns.zonefile.reader import read_zone

# An optional directory, outside this repository, with public test zone files of other projects.
PUBLIC = Path(__file__).parents[3] / "shared" / "zonefiles"
# The number of lines that rrdns may reject: its RDATA parser is stricter than BIND for some rare
# types.
MAX_REFUSED = 12
# Private-use types start here. They are not compared: some are pseudo-records such as ALIAS.
FIRST_PRIVATE = 65280
APEX = from_text("shop.test")
HEAD = """\
$ORIGIN shop.test.
$TTL 1h
@ SOA ns1.panel.test. root.panel.test. 7 7200 900 1209600 300
@ NS ns1.panel.test.
@ MX 10 mail
www A 192.0.2.80
"""

Records = dict[tuple[str, str], tuple[int, frozenset[bytes]]]


def bind(path: Path, apex: Name) -> Records | None:
    """Return the records that BIND would serve from a zone file, or None if it rejects the file."""
    command = ["named-compilezone", "-q", "-i", "none", "-k", "ignore", "-o", "-"]
    done = subprocess.run(
        [*command, to_text(apex), path],
        capture_output=True,
        cwd=path.parent,
        check=False,
        timeout=DEADLINE_SECONDS,
    )
    if done.returncode:
        return None
    sets = {
        (each.owner, each.rrset.rrtype): each.rrset
        for each in read_zone(done.stdout, "BIND", apex).rrsets
        if each.rrset.rrtype not in OF_SIGNING
    }
    delegated = {owner for owner, rrtype in sets if rrtype == NS and owner != apex}
    redirected = {owner for owner, rrtype in sets if rrtype == DNAME and owner not in delegated}
    return {
        (to_text(owner), type_text(rrtype)): (
            rrset.ttl_seconds,
            frozenset(canonical_rdata(rrtype, rdata) for rdata in rrset.rdatas),
        )
        for (owner, rrtype), rrset in sets.items()
        if rrtype != SOA
        and not any(owner != above and is_below(owner, above) for above in redirected)
        # At one name, a delegation takes precedence over a DNAME, and a CNAME over other types.
        and not (rrtype == DNAME and owner in delegated)
        and (rrtype == CNAME or (owner, CNAME) not in sets)
        and rrtype < FIRST_PRIVATE
    }


def rrdns(path: Path, apex: Name) -> tuple[Records, list[str]]:
    """Return the records that rrdns would serve from a zone file, and the errors it reports."""
    shown = str(path.with_name(f"{to_text(apex)}zone"))

    def read(file: Path) -> bytes:
        return (path if str(file) == shown else file).read_bytes()

    hosted = read_hosted_file(shown, read)
    assert (hosted.apex or hosted.named) == apex
    report = Report(Document(shown, None))
    sets, _ = read_records(report, shown, hosted.rrsets, apex, hosted.bare, is_signed=True)
    report.problems.extend(hosted.problems)
    records = {
        (to_text(owner + apex), type_text(rrtype)): (
            rrset.ttl_seconds,
            frozenset(canonical_rdata(rrtype, rdata) for rdata in rrset.rdatas),
        )
        for owner, types in sets.items()
        for rrtype, rrset in types.items()
    }
    return records, [str(each) for each in report.problems] if report.failed else []


def _made() -> Iterator[tuple[str, str]]:
    for make, maker in MAKERS.items():
        for seed in range(3):
            yield f"{make}-{seed}", maker("shop.test", Random(seed))


LINES = {
    "a name server's address": "ns1.panel.test. A 192.0.2.53\n",
    "below a DNAME": "old DNAME new.test.\nwww.old A 192.0.2.1\n",
    "a DNAME that is delegated": "old DNAME new.test.\nold NS ns.old\nns.old A 192.0.2.1\n",
    "a delegation": "sub NS ns.sub\nns.sub A 192.0.2.1\nx.sub TXT x\n",
    "two TTLs": "a 60 A 192.0.2.1\na 50 A 192.0.2.2\nb 9 A 192.0.2.3\na 70 AAAA 2001:db8::1\n",
    "two TTLs apart": "a 60 A 192.0.2.1\nb 9 A 192.0.2.3\na 50 A 192.0.2.2\n",
    "too long a TTL": "a 2147483648 A 192.0.2.1\nb 4294967295 A 192.0.2.1\n",
    "digests that are cut off": "a TLSA 3 1 1 abcd\nb SMIMEA 3 1 2 ab\n",
    "the same SOA": "@ SOA ns1.panel.test. root.panel.test. 7 7200 900 1209600 300\n",
    "$GENERATE": '$GENERATE 9-11 h${0,3,x} MX "10 m${1,4,n}"\n$GENERATE 1-2 t$ TXT "a $"\n',
    "no name after $GENERATE": "$GENERATE 1-2 h$ A 192.0.2.$\n MX 10 mail\n",
    "texts": 'a TXT v=DKIM1; k=rsa\nb TXT one two "three four"\nc TXT "a\\"b\\;c\\065"\n',
    "an old type": "a MB b\n*.c SRV 0 0 1 d\n",
    "$DATE": "$DATE 20261224163000\na A 192.0.2.1\n",
    "names": '"q" A 192.0.2.1\na\\.b CNAME C\\.D\nxn--bcher-kva CNAME www\nWWW A 192.0.2.81\n',
    "signatures": "www RRSIG A 13 3 3600 21220222132804 21220208115804 1 shop.test. AAAA\n",
}


@pytest.mark.parametrize(
    "text",
    [
        *(pytest.param(text, id=name) for name, text in _made()),
        *(pytest.param(HEAD + lines, id=name) for name, lines in LINES.items()),
        # A Windows DNS export: no $TTL, so the SOA minimum is the default TTL.
        pytest.param(
            "@ SOA ns. root. (7 900 600 86400 3600 )\n@ NS ns.\na 600 A 192.0.2.1\nb A 192.0.2.2\n",
            id="without TTL",
        ),
    ],
)
def test_a_file_has_the_records_that_bind_reads(tmp_path: Path, text: str) -> None:
    require_program("named-compilezone")
    path = tmp_path / "zone"
    path.write_text(text, newline="")
    theirs = bind(path, APEX)
    # BIND may reject Windows exports, which have [AGE:n] fields and names without the final dot.
    assert theirs is not None or text.startswith((";;", ";\r\n"))
    found, errors = rrdns(path, APEX)
    assert errors == []
    assert theirs in (None, found)


@pytest.mark.parametrize(
    ("lines", "kept"),
    [
        # If a name has a CNAME and other records, the CNAME is served, as in PowerDNS.
        ("a CNAME www\na TXT x\n", {"CNAME"}),
        ("a CNAME www\na CNAME b\n", {"CNAME"}),
        ("a ALIAS www.panel.test.\na TXT x\n", {"TXT"}),
        ("@ CNAME www.panel.test.\na A 192.0.2.1\n", {"A"}),
        ("a SOA ns1 root 1 2 3 4 5\na A 192.0.2.1\n", {"A"}),
    ],
)
def test_only_the_bad_record_is_dropped_where_bind_rejects_the_zone(
    tmp_path: Path, lines: str, kept: set[str]
) -> None:
    require_program("named-compilezone")
    path = tmp_path / "zone"
    path.write_text(HEAD + lines)
    assert bind(path, APEX) is None
    found, errors = rrdns(path, APEX)
    assert errors == []
    assert {rrtype for owner, rrtype in found if owner == "a.shop.test."} == kept
    assert ("www.shop.test.", "A") in found


def test_the_files_of_other_projects_have_the_records_that_bind_reads() -> None:
    if not PUBLIC.is_dir():
        return
    require_program("named-compilezone")
    different, refused = [], 0
    with (PUBLIC / "index.tsv").open() as index:
        for row in csv.DictReader(index, delimiter="\t"):
            apex = from_text(row["origin"])
            theirs = bind(PUBLIC / row["file"], apex)
            ours, errors = rrdns(PUBLIC / row["file"], apex)
            refused += bool(errors)
            if theirs is not None and not errors and theirs != ours:
                different.append((row["file"], sorted(theirs.items() ^ ours.items())))
    assert different == []
    assert refused <= MAX_REFUSED
