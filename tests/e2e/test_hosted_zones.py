"""A hosted zone from its owner's zone file, with its MX records pointed at the filter."""

from pathlib import Path

import dns.message
import dns.query
from support.servers.serving import configuration, rrdns, serving
from support.waiting import wait_until

DEADLINE_SECONDS = 20
ZONE = """\
$TTL 1h
@       IN SOA ns1.panel.test. hostmaster.panel.test. 2026010101 7200 900 1209600 300
        IN NS  ns1.panel.test.
        IN MX  10 mail
        IN A   192.0.2.80
www     IN CNAME @
mail    IN A   192.0.2.25
$GENERATE 1-3 host$ A 192.0.2.$
$INCLUDE more.txt
"""


def test_the_website_is_the_owners_and_the_mail_the_profiles(tmp_path: Path, port: int) -> None:
    path, zones = tmp_path / "rrdns.yaml", tmp_path / "zones"
    zones.mkdir()
    text = configuration(
        listen=[f"127.0.0.1:{port}"], nodes={"server1": "127.0.28.1"}, directory=tmp_path
    )
    text = text.replace("server:\n", "server:\n  watch: true\n", 1)
    path.write_text(text + '  - {profile: default, zone_files: "zones/*.zone"}\n')
    (zones / "more.txt").write_text("ftp A 192.0.2.21\n")
    shop = zones / "shop.test.zone"
    shop.write_text(ZONE)

    def answer(name: str, rrtype: str) -> list[str]:
        query = dns.message.make_query(name, rrtype)
        reply = dns.query.udp(query, "127.0.0.1", timeout=60, port=port)
        return sorted(str(rdata) for rrset in reply.answer for rdata in rrset)

    filtered = ["10 mx1.example.com.", "20 mx2.example.com."]
    with serving(path) as server:
        assert answer("www.shop.test", "A") == ["192.0.2.80", "shop.test."]
        assert answer("shop.test", "NS") == ["ns1.panel.test."]
        assert answer("host3.shop.test", "A") == ["192.0.2.3"]
        assert answer("ftp.shop.test", "A") == ["192.0.2.21"]
        assert answer("shop.test", "MX") == filtered
        first = answer("shop.test", "SOA")
        assert first == ["ns1.panel.test. hostmaster.panel.test. 2026010101 7200 900 1209600 300"]
        explained = rrdns("-c", str(path), "explain", "shop.test", "MX").stdout
        assert "shop.test. 3600 IN MX 10 mail.shop.test." in explained
        shown = rrdns("-c", str(path), "domain", "show", "shop.test").stdout
        assert f"current, from {shop}, written " in shown

        # Changes to the zone file, and to a file that it includes, are picked up.
        shop.write_text(ZONE.replace("192.0.2.80", "192.0.2.81"))
        wait_until(
            lambda: answer("shop.test", "A") == ["192.0.2.81"], DEADLINE_SECONDS, "the new address"
        )
        assert answer("shop.test", "SOA") != first
        (zones / "more.txt").write_text("ftp A 192.0.2.22\n")
        wait_until(
            lambda: answer("ftp.shop.test", "A") == ["192.0.2.22"], DEADLINE_SECONDS, "the include"
        )
        # A broken zone file leaves its zone unchanged, and does not block a new zone.
        shop.write_text(ZONE.replace("192.0.2.25", "192.0.2.256"))
        (zones / "new.test.zone").write_text(ZONE)
        wait_until(lambda: answer("new.test", "MX") == filtered, DEADLINE_SECONDS, "a new zone")
        assert answer("shop.test", "A") == ["192.0.2.81"]
        assert answer("mail.shop.test", "A") == ["192.0.2.25"]
        server.wait_for_output(f"{shop}:7:1:")
        shown = rrdns("-c", str(path), "domain", "show", "shop.test").stdout
        assert f"broken, from {shop}\n  {shop}:7:1:" in shown

    # At start-up the server serves the zones that it can read, and the profile's MX for all of
    # them.
    shop.write_text("")
    with serving(path):
        assert answer("shop.test", "MX") == filtered
        assert answer("www.new.test", "A") == ["192.0.2.80", "new.test."]
