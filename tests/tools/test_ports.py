"""Tests that run in parallel never get the same port."""

import socket

import pytest
from support.machines.ports import free_port, own_ports

from bench.measure import running


@pytest.mark.parametrize("take", [free_port, running.free_port])
def test_no_port_is_given_twice_although_none_is_bound(take):
    assert len({take() for _ in range(150)}) == 150


@pytest.mark.parametrize("kind", [socket.SOCK_STREAM, socket.SOCK_DGRAM])
def test_a_port_that_either_protocol_holds_is_left_out(kind):
    with socket.socket(socket.AF_INET, kind) as owner:
        held = free_port()
        owner.bind(("127.0.0.1", held))
        assert held not in {free_port() for _ in own_ports()}


@pytest.mark.parametrize("workers", [1, 6, 48])
def test_each_process_has_ports_of_its_own(workers, monkeypatch):
    monkeypatch.setenv("PYTEST_XDIST_WORKER_COUNT", str(workers))
    ports = []
    for worker in range(workers):
        monkeypatch.setenv("PYTEST_XDIST_WORKER", f"gw{worker}")
        ports += own_ports()
    assert len(set(ports)) == len(ports)
    assert max(ports) < 32768
