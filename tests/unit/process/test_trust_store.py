"""Tests the choice of the file with the trusted CAs."""

from rrdns.process.trust_store import use_trust_store


def test_the_first_store_that_exists_is_used(tmp_path) -> None:
    (tmp_path / "there").touch()
    environment: dict[str, str] = {}
    use_trust_store(environment, [str(tmp_path / "absent"), str(tmp_path / "there")])
    assert environment == {"SSL_CERT_FILE": str(tmp_path / "there")}


def test_the_operator_s_store_stays() -> None:
    environment = {"SSL_CERT_FILE": "own.pem"}
    use_trust_store(environment, [__file__])
    assert environment == {"SSL_CERT_FILE": "own.pem"}


def test_without_a_store_openssl_keeps_its_default(tmp_path) -> None:
    environment: dict[str, str] = {}
    use_trust_store(environment, [str(tmp_path / "absent")])
    assert not environment
