"""Three different resolvers validate every kind of answer from signed zones, from the root down.

The zone checkers that registries and operators use must also find no error.
"""

import json
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import pytest
from support.machines.netns import Namespace, namespace
from support.machines.programs import require_program
from support.servers.serving import rrdns, serving
from support.servers.signed_root import ADDRESS, signed_root
from support.servers.validators import VALIDATORS, validator
from support.worlds.signing import make_key

from rrdns.features.dnssec.key_directory import KeyDirectory
from rrdns.model.names import from_text

pytestmark = pytest.mark.slow

SERVER, OTHER = "198.18.1.1", "198.18.1.2"
# The zones are not under "test.", because resolvers answer for that TLD themselves.
CONFIGURATION = f"""\
server:
  listen: ["{SERVER}:53", "{OTHER}:53"]
  http: null
  control: control.sock
  state_directory: .
health: {{check: none}}
nodes:
  server1: {{primary: [192.0.2.11, "2001:db8::1"]}}
  server2: {{primary: 192.0.2.21}}
zones:
  example.de:
    dnssec: true
    nameservers: {{ns1: {SERVER}, ns2: {OTHER}}}
    hosts: {{mx1: {{role: primary}}, mx2: {{role: primary, max_answers: 1}}}}
    records:
      "*.wild": {{type: A, value: 192.0.2.3}}
      "*.alias": {{type: CNAME, value: mx1}}
      a.b: {{type: TXT, value: x}}
      www: {{type: CNAME, value: mx1}}
      out: {{type: CNAME, value: absent.customer.de.}}
      old: {{type: DNAME, value: wild}}
      away: {{type: NS, value: ns1}}
  sub.example.de:
    dnssec: true
    nameservers: {{ns1.example.de.: [], ns2.example.de.: []}}
    hosts: {{"": {{role: primary}}}}
  open.example.de:
    nameservers: {{ns1.example.de.: [], ns2.example.de.: []}}
    hosts: {{"": {{role: primary}}}}
profiles:
  default:
    dnssec: true
    nameservers: &nameservers [ns1.example.de., ns2.example.de.]
    mx: &mx ["10 mx1.example.de."]
  plain: {{nameservers: *nameservers, mx: *mx}}
domains:
  - {{profile: default, names: [customer.de, branch.customer.de, single.de]}}
  - {{profile: plain, names: [plain.customer.de, plain.de]}}
"""
SIGNED = ("example.de", "customer.de", "single.de")
DELEGATED = (*SIGNED, "plain.de")
YES, NODATA, NXDOMAIN = "answer", "no data", "NXDOMAIN"
# One query per kind of answer: + must validate as secure, - is below an unsigned delegation.
ANSWERS = f"""
example.de                SOA    + {YES}
example.de                NS     + {YES}
example.de                DNSKEY + {YES}
example.de                CDS    + {YES}
example.de                MX     + {NODATA}
mx1.example.de            A      + {YES}
mx1.example.de            AAAA   + {YES}
mx2.example.de            A      + {YES}
mx1.example.de            MX     + {NODATA}
MX1.Example.DE            TXT    + {NODATA}
absent.example.de         A      + {NXDOMAIN}
a.absent.mx1.example.de   A      + {NXDOMAIN}
b.example.de              A      + {NODATA}
x.wild.example.de         A      + {YES}
y.x.wild.example.de       A      + {YES}
x.wild.example.de         MX     + {NODATA}
wild.example.de           A      + {NODATA}
x.alias.example.de        A      + {YES}
www.example.de            AAAA   + {YES}
www.example.de            MX     + {YES}
out.example.de            A      + {NXDOMAIN}
x.old.example.de          A      + {YES}
away.example.de           DS     + {NODATA}
sub.example.de            DS     + {YES}
sub.example.de            A      + {YES}
sub.example.de            MX     + {NODATA}
absent.sub.example.de     A      + {NXDOMAIN}
open.example.de           DS     + {NODATA}
open.example.de           A      - {YES}
absent.open.example.de    A      - {NXDOMAIN}
customer.de               MX     + {YES}
customer.de               A      + {NODATA}
absent.customer.de        A      + {NXDOMAIN}
branch.customer.de        DS     + {YES}
branch.customer.de        MX     + {YES}
absent.branch.customer.de MX     + {NXDOMAIN}
plain.customer.de         DS     + {NODATA}
plain.customer.de         MX     - {YES}
single.de                 MX     + {YES}
single.de                 TXT    + {NODATA}
a.b.single.de             MX     + {NXDOMAIN}
plain.de                  MX     - {YES}
"""


@dataclass(frozen=True)
class Tree:
    """The signed DNS hierarchy in a namespace; see `signed_root` for anchor and directory."""

    space: Namespace
    directory: Path
    anchor: str


@pytest.fixture(scope="module")
def tree(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Tree]:
    directory = tmp_path_factory.mktemp("signed")
    path = directory / "rrdns.yaml"
    path.write_text(CONFIGURATION)
    # Start with an existing key, because a new key gets its CDS record only after all caches know
    # it.
    KeyDirectory(directory / "keys").write(make_key(from_text("example.de.")))
    with ExitStack() as stack:
        space = stack.enter_context(namespace(ADDRESS, SERVER, OTHER))
        stack.enter_context(serving(path, prefix=space.command()))
        below = f"ns1.example A {SERVER}\nns2.example A {OTHER}\n"
        below += "".join(f"{name}. NS ns{n}.example\n" for name in DELEGATED for n in (1, 2))
        for name in SIGNED:
            below += rrdns("-c", str(path), "dnssec", "ds", name).stdout
        anchor = stack.enter_context(signed_root(space, directory, "de.", below))
        yield Tree(space, directory, anchor)


@pytest.mark.parametrize("name", VALIDATORS)
def test_a_resolver_validates_every_kind_of_answer(tree: Tree, name: str) -> None:
    rrsets = []
    with validator(name, tree.space, tree.directory, tree.anchor) as ask:
        for line in ANSWERS.split("\n")[1:-1]:
            question, rrtype, *_ = line.split()
            reply = ask("+adflag", "+time=10", question, rrtype)
            kind = {"NOERROR": YES if reply.answers else NODATA}.get(reply.status, reply.status)
            proved = "+" if "ad" in reply.flags else "-"
            rrsets.append(f"{question:25} {rrtype:6} {proved} {kind}")
    assert "\n".join(rrsets) == ANSWERS.strip()


def test_dnsviz_finds_no_fault(tree: Tree) -> None:
    dnsviz = require_program("dnsviz")
    lines = ANSWERS.split("\n")[1:-1]
    # Skip away.example.de, a delegated zone that no server serves.
    names = [line.split()[0] for line in lines if " + " in line and "away" not in line]
    probe = tree.directory / "probe.json"
    tree.space.run(
        dnsviz, "probe", "-d", "1", "-4", "-A", "-a", ".", "-x", f".+:a.rootserver.={ADDRESS}",
        "-R", "SOA,A,MX,CDS", "-o", str(probe), *dict.fromkeys(names),
    )  # fmt: skip
    words = (dnsviz, "grok", "-r", str(probe))
    # dnsviz prints nothing at the warning level if it finds no problem.
    assert not tree.space.run(*words, "-l", "warning"), tree.space.run(*words)
    document = json.loads(tree.space.run(*words))
    assert {document[f"{name}."]["delegation"]["status"] for name in SIGNED} == {"SECURE"}


@pytest.mark.parametrize("zone", ["example.de", "customer.de"])
def test_zonemaster_finds_no_fault(tree: Tree, zone: str) -> None:
    said = tree.space.run(
        require_program("zonemaster-cli"), "--hints", str(tree.directory / "root.hints"),
        "--no-ipv6", "--no-time", "--level=WARNING", "--test=dnssec", "--test=delegation",
        "--test=nameserver", "--test=consistency", zone,
    )  # fmt: skip
    assert "Looks OK" in said, said
