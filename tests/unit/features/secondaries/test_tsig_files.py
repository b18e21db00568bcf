"""The secret of TSIG is read from the files of other name servers."""

from pathlib import Path

import pytest

from rrdns.config.files.loader import load
from rrdns.features.secondaries.tsig_files import read_secrets
from rrdns.model.errors import RrdnsError

SECRET, BASE64 = b"0123456789abcdef", "MDEyMzQ1Njc4OWFiY2RlZg=="
BIND = 'key "{}" {{\n\talgorithm {};\n\tsecret "MDEyMzQ1Njc4OWFiY2RlZg==";\n}};\n'
NSD = f'key:\n    name: "fleet"\n    algorithm: hmac-sha256\n    secret: "{BASE64}"'
KNOT = f"""\
# hmac-sha512:fleet:{BASE64}
key:
  - id: fleet
    algorithm: hmac-sha512
    secret: {BASE64}
"""
CONFIGURATION = """\
nodes: {{a: {{primary: 192.0.2.11}}}}
zones: {{example.com: {{nameservers: {{ns1: 198.51.100.53}}, hosts: {{mx1: {{role: primary}}}}}}}}
transfers: {{keys: {{Fleet: {{secret_file: key{more}}}}}, secondaries: []}}
"""


@pytest.mark.parametrize(
    ("text", "algorithm"),
    [
        (BASE64[:9] + "\n" + BASE64[9:], "hmac-sha256"),
        (BIND.format("fleet", "hmac-sha512"), "hmac-sha512"),
        (
            BIND.format("other", "hmac-sha512") + BIND.format("Fleet.", "HMAC-SHA384"),
            "hmac-sha384",
        ),
        (KNOT, "hmac-sha512"),
        (
            f'key:\n    name: "fleet"\n    algorithm: hmac-sha256\n    secret: "{BASE64}"',
            "hmac-sha256",
        ),
        (f"Create new TSIG key fleet hmac-sha512 {BASE64}", "hmac-sha512"),
        (f"fleet. hmac-sha512. {BASE64}\n", "hmac-sha512"),
        (f"hmac-sha512:fleet:{BASE64}", "hmac-sha512"),
        (
            f"Private-key-format: v1.3\nAlgorithm: 165 (HMAC_SHA512)\nKey: {BASE64}\nBits: AAA=",
            "hmac-sha512",
        ),
    ],
)
def test_files_of_other_servers_are_read(tmp_path: Path, text: str, algorithm: str) -> None:
    (tmp_path / "key").write_text(text)
    (tmp_path / "rrdns.yaml").write_text(CONFIGURATION.format(more=""))
    transfers = load(tmp_path / "rrdns.yaml").config.transfers
    assert transfers is not None
    (key,) = transfers.keys.values()
    assert (key.secret, key.algorithm) == (SECRET, algorithm)


@pytest.mark.parametrize(
    ("text", "more", "message"),
    [
        (BIND.format("other", "hmac-sha256"), "", "has no key of this name"),
        (BIND.format("fleet", "hmac-md5"), "", "is for hmac-md5, which is too weak"),
        (
            BIND.format("fleet", "hmac-sha512"),
            ", algorithm: hmac-sha256",
            "is for hmac-sha512, and",
        ),
        ("secret", "", "does not contain a Base64 secret"),
    ],
)
def test_unusable_keys_are_named(tmp_path: Path, text: str, more: str, message: str) -> None:
    (tmp_path / "key").write_text(text)
    (tmp_path / "rrdns.yaml").write_text(CONFIGURATION.format(more=more))
    with pytest.raises(RrdnsError, match=message) as raised:
        load(tmp_path / "rrdns.yaml")
    assert BASE64 not in str(raised.value)


def test_a_name_may_look_like_a_secret() -> None:
    name = "transferkeysofthiscompany123"
    (found,) = read_secrets(f"{name}:{BASE64}".encode(), name)
    assert found == (SECRET, {name}, None)
