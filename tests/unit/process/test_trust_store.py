"""Tests the choice of the file and the directory with the trusted CAs."""

from rrdns.process.trust_store import use_trust_store

DIRECTORY = {"SSL_CERT_DIR": "/etc/ssl/certs"}


def test_the_first_store_that_exists_is_used(tmp_path) -> None:
    (tmp_path / "there").touch()
    environment: dict[str, str] = {}
    use_trust_store(environment, [str(tmp_path / "absent"), str(tmp_path / "there")])
    assert environment == {"SSL_CERT_FILE": str(tmp_path / "there"), **DIRECTORY}


def test_the_operator_s_store_stays() -> None:
    environment = {"SSL_CERT_FILE": "own.pem", "SSL_CERT_DIR": "own"}
    use_trust_store(environment, [__file__])
    assert environment == {"SSL_CERT_FILE": "own.pem", "SSL_CERT_DIR": "own"}


def test_the_directory_stays_beside_the_operator_s_file() -> None:
    environment = {"SSL_CERT_FILE": "own.pem"}
    use_trust_store(environment, [__file__])
    assert environment == {"SSL_CERT_FILE": "own.pem", **DIRECTORY}


def test_without_a_store_openssl_keeps_its_default_file(tmp_path) -> None:
    environment: dict[str, str] = {}
    use_trust_store(environment, [str(tmp_path / "absent")])
    assert environment == DIRECTORY
