"""Tests detecting www.DOMAIN names that are listed instead of the mail domain."""

from rrdns.config.lists.websites import about_websites, websites
from rrdns.model.names import from_text


def test_a_website_without_its_domain_is_reported() -> None:
    listed = [from_text(name) for name in ("www.a.test", "www.b.test", "b.test", "www.test", "x.y")]
    found = websites(listed, dict.fromkeys(listed, 1).get)
    assert found == listed[:1]
    said = "www.a.test looks like a website; its mail domain a.test is not listed"
    assert about_websites(found) == said
    assert about_websites(found * 3) == f"{said} (3 such names in all)"
