"""Tests the demo's SMTP node, run as a separate process."""

import contextlib
import signal
import smtplib
import socket
from functools import partial

import pytest
from support.machines.ports import free_port
from support.stages.verbs import NODE_ADDRESSES, SmtpNode, start_node
from support.waiting import wait_until


def _listens(address: str, port: int) -> bool:
    try:
        socket.create_connection((address, port), 60).close()
    except ConnectionResetError:
        # The node closed its socket while this connection was waiting to be accepted.
        return True
    except ConnectionRefusedError:
        return False
    return True


def _refuses(address: str, port: int) -> bool:
    return not _listens(address, port)


@pytest.mark.parametrize("address", NODE_ADDRESSES)
def test_it_speaks_smtp_and_takes_no_mail(smtp_node: SmtpNode, address: str) -> None:
    with smtplib.SMTP(address, smtp_node.port, timeout=60) as client:
        assert client.ehlo("test")[0] == 250
        assert client.helo("test")[0] == 250
        assert client.mail("")[0] == 250
        assert client.rcpt("someone@customer.test")[0] == 550
        assert client.docmd("VRFY")[0] == 502


def test_signals_stop_it_and_start_it_again(smtp_node: SmtpNode) -> None:
    process, port = smtp_node
    with socket.create_connection((NODE_ADDRESSES[0], port), 60) as talk:
        talk.recv(100)
        process.send_signal(signal.SIGUSR1)
        for address in NODE_ADDRESSES:
            wait_until(partial(_refuses, address, port), 60, f"{address} closed")
        with contextlib.suppress(ConnectionResetError):
            assert talk.recv(100) == b""
    process.send_signal(signal.SIGUSR2)
    for address in NODE_ADDRESSES:
        wait_until(partial(_listens, address, port), 60, f"{address} open")


def _final_reply(port: int, body: str) -> int:
    with smtplib.SMTP(NODE_ADDRESSES[0], port, "test", timeout=60) as client:
        try:
            client.sendmail("", ["probe@customer.test"], f"Subject: test\n\n{body}\n")
        except smtplib.SMTPResponseException as refusal:
            return refusal.smtp_code
    return 250


def test_signals_break_and_repair_its_filter(smtp_node: SmtpNode) -> None:
    process, port = smtp_node
    spam = "GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL"
    assert (_final_reply(port, "hello"), _final_reply(port, spam)) == (250, 554)
    for number, code in ((signal.SIGALRM, 451), (signal.SIGURG, 250), (signal.SIGUSR2, 554)):
        process.send_signal(number)
        wait_until(lambda code=code: _final_reply(port, spam) == code, 60, f"reply {code}")


def test_it_ends_with_its_standard_input(smtp_node: SmtpNode) -> None:
    process, _ = smtp_node
    process.send_signal(signal.SIGINT)
    assert process.stdin is not None
    process.stdin.close()
    assert process.wait(60) == 0


def test_a_busy_port_is_reported_in_one_line() -> None:
    with socket.create_server((NODE_ADDRESSES[0], free_port(NODE_ADDRESSES[0]))) as owner:
        port = owner.getsockname()[1]
        with start_node("server1", str(port), *NODE_ADDRESSES) as process:
            output, _ = process.communicate(timeout=60)
            assert process.returncode == 1
    assert "address already in use" in output.lower()
    assert len(output.splitlines()) == 1
