"""TLSA records must describe a key as OpenSSL sees it, because Postfix verifies them with it."""

import subprocess
from hashlib import sha256

import pytest

from rrdns.features.dane.matching import fitting
from rrdns.smtp.certificates import key_digest


@pytest.mark.parametrize(
    "generate",
    [
        "genpkey -algorithm RSA",
        "genpkey -algorithm RSA-PSS",
        "genpkey -algorithm RSA-PSS -pkeyopt rsa_pss_keygen_md:sha256",
        "genpkey -algorithm ED25519",
        "ecparam -genkey -noout -name prime256v1",
        "ecparam -genkey -noout -name prime256v1 -conv_form compressed",
        "ecparam -genkey -noout -name prime256v1 -param_enc explicit",
    ],
)
def test_tlsa_records_hash_the_key_as_openssl_does(tmp_path, require_program, generate):
    def openssl(words):
        command = [require_program("openssl"), *words.split()]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, check=True).stdout

    openssl(f"{generate} -out key.pem")
    der = openssl("req -x509 -key key.pem -subj /CN=mx1.example.com -outform DER")
    key = openssl("pkey -in key.pem -pubout -outform DER")
    assert key in der
    assert key_digest(der) == sha256(key).digest()
    record = b"\3\1\1" + sha256(key).digest()
    assert fitting([record], [der], "mx1.example.com", 0) == (record,)
