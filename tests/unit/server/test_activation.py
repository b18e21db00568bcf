from pathlib import Path

from rrdns.server.activation import has_socket_unit


def test_the_first_socket_unit_counts_unless_it_is_masked(tmp_path: Path) -> None:
    own, shipped = tmp_path / "etc", tmp_path / "usr"
    own.mkdir()
    shipped.mkdir()
    assert not has_socket_unit([own, shipped])
    (shipped / "rrdns.socket").write_text("[Socket]\n")
    assert has_socket_unit([own, shipped])
    # Mask the unit as `systemctl mask` does, with a symlink to /dev/null.
    (own / "rrdns.socket").symlink_to("/dev/null")
    assert not has_socket_unit([own, shipped])
