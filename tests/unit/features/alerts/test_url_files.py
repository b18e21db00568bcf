"""Tests the files with secret URLs, and that error messages do not quote them."""

import pytest

from rrdns.features.alerts.model import AlertSettings
from rrdns.features.alerts.url_files import file_problems, read_urls, without_secrets

RELAY = "mailto://smtp.example.net?from=a@example.org&to=b@example.org"


@pytest.mark.parametrize(
    ("key", "text", "problem"),
    [
        ("apprise_file", f"{RELAY}  # the relay\n", None),
        ("apprise_file", "# later\n", ": holds no URL"),
        ("apprise_file", f"{RELAY}\ns3cret\n", ", line 2: Apprise does not accept this URL"),
        (
            "apprise_file",
            "mailto://me:abc/s3cret@127.0.0.1:25?from=a@example.org",
            ", line 1: Apprise ignores a part of this URL: percent-encode its special characters",
        ),
        ("url_file", "https://chat.example/s3cret\n", None),
        ("url_file", "https:///s3cret\n", ": must contain one https:// or http:// URL"),
        ("headers_file", "s3cret\n", ", line 1: write one header per line, as NAME: VALUE"),
    ],
)
def test_a_problem_names_the_file_and_line(tmp_path, key, text, problem):
    file = tmp_path / "secret"
    settings = AlertSettings(**{key: str(file)})
    assert file_problems(settings) == [f"cannot read {file}: No such file or directory"]
    file.write_text(text)
    assert file_problems(settings) == ([] if problem is None else [f"{file}{problem}"])


def test_a_chat_channel_is_no_comment(tmp_path):
    (tmp_path / "urls").write_text("  # chat\nslack://a/b/c/#ops #mail # both\n")
    assert read_urls(str(tmp_path / "urls")) == {2: "slack://a/b/c/#ops #mail"}


@pytest.mark.parametrize(
    ("secret", "text", "shown"),
    [
        ("https://chat.example/hook/t0ken", r"path \/hook\/T0KEN", r"path \/***\/***"),
        ("mailto://me:abc/rest@relay?to=b@a.test", "rest@relay, b@a.test", "***@***, b@a.test"),
        ("mailto://relay?pass=pa%24sw%C3%B6rd", "pass pa$swörd", "pass ***$***"),
        ("Bearer t0ken", "token_t0ken is wrong", "token_*** is wrong"),
    ],
)
def test_each_part_of_a_secret_is_hidden(secret, text, shown):
    assert without_secrets(text, [secret]) == shown
