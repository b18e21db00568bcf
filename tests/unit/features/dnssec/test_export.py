"""Tests key export for BIND, Knot and PowerDNS; `tests/e2e/test_signed_moves.py` runs them."""

import shlex

from support.worlds.signing import make_key

from rrdns.features.dnssec.export import state_text, steps
from rrdns.features.dnssec.keys import Timing
from rrdns.model.names import from_text

ZONE = from_text("example.com.")


def test_a_single_key_signs_everything() -> None:
    key = make_key(ZONE)
    lines = state_text(key, 86400, is_single=True).splitlines()
    assert {"KSK: yes", "ZSK: yes", "Lifetime: 0", "Active: 19700101000001"} <= set(lines)
    assert {"ZRRSIGState: omnipresent", "DSState: omnipresent"} <= set(lines)
    assert "DSChange: 19700102000000" in lines
    found = steps("example.com", "/keys", [key])
    assert f"keymgr example.com set {key.tag} ksk=yes zsk=yes" in found["Knot"]
    assert any("single-type-signing: on" in line for line in found["Knot"])


def test_two_keys_share_the_work() -> None:
    keys = [make_key(ZONE, Timing()), make_key(ZONE, flags=256)]
    of_keys, of_rest = (state_text(key, 86400, is_single=False) for key in keys)
    assert "ZSK: no" in of_keys
    assert "ZRRSIGState" not in of_keys
    assert "KSK: no" in of_rest
    assert "DSState" not in of_rest
    found = steps("example.com", "/keys", keys)
    assert [line.split()[4] for line in found["PowerDNS"]] == ["ksk", "zsk"]
    assert "single" not in " ".join(found["Knot"])
    # BIND needs a custom policy: its default would replace the KSK and ZSK with a single key.
    assert "ksk lifetime unlimited" in " ".join(found["BIND"])


def test_keys_without_a_zsk_all_sign_everything() -> None:
    keys = [make_key(ZONE, algorithm=15), make_key(ZONE, Timing(), algorithm=15)]
    found = steps("example.com", "/keys", keys)
    # BIND needs a custom policy: its default uses ECDSA, not Ed25519.
    assert " ".join(found["BIND"]).count("csk lifetime unlimited algorithm ed25519;") == 2
    assert " ".join(found["Knot"]).count("ksk=yes zsk=yes") == 2


def test_commands_quote_the_directory() -> None:
    key, directory = make_key(ZONE), "/old keys/$(it's)"
    commands = steps("example.com", directory, [key])
    assert shlex.split(commands["Knot"][0])[3:] == [f"{directory}/{key.file_stem}.key"]
    assert shlex.split(commands["PowerDNS"][0])[3] == f"{directory}/{key.file_stem}.private"
