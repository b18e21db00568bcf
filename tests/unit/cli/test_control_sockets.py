"""Tests finding the control sockets of running servers through /proc."""

from pathlib import Path

from rrdns.cli.control_sockets import control_sockets

HEAD = "Num       RefCount Protocol Flags    Type St Inode Path\n"


def _process(place: Path, words: str, *, inode: int) -> None:
    (place / "fd").mkdir(parents=True)
    (place / "net").mkdir()
    (place / "cmdline").write_text(words.replace(" ", "\0"))
    (place / "fd/3").symlink_to("/dev/null")
    (place / "fd/4").symlink_to(f"socket:[{inode}]")
    (place / "net/unix").write_text(
        f"{HEAD}0: 00000002 00000000 00010000 0001 01 7 /run/rrdns/my control.sock\n"
        "0: 00000003 00000000 00000000 0001 03 7 /run/connected.sock\n"
        "0: 00000002 00000000 00010000 0001 01 8\n"
    )


def test_only_servers_of_rrdns_count(tmp_path: Path) -> None:
    _process(tmp_path / "1", "/sbin/init serve", inode=7)
    _process(tmp_path / "2", "python /usr/bin/rrdns serve -c x", inode=7)
    _process(tmp_path / "3", "python /usr/bin/rrdns serve", inode=9)
    (tmp_path / "4").mkdir()  # a process that has just exited
    assert list(control_sockets(tmp_path)) == ["/run/rrdns/my control.sock"]
