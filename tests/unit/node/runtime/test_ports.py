"""Free TCP ports, and Unix sockets whose paths are too long for the operating system."""

import errno
import socket
import tempfile
from pathlib import Path
from unittest.mock import Mock

import pytest

from gridpact.node.runtime import ports

HOST = "127.0.0.1"


@pytest.fixture
def long_path(tmp_path, monkeypatch):
    folder = tmp_path / ("long" * 30)
    folder.mkdir()
    with tempfile.TemporaryDirectory() as short:
        monkeypatch.setattr(tempfile, "tempdir", short)
        yield folder / "node.sock"


@pytest.mark.parametrize("is_linux", [True, False])
def test_a_socket_with_a_long_path_is_reached(long_path, monkeypatch, is_linux):
    if not is_linux:
        monkeypatch.setattr(ports, "_OPEN_FILES", long_path.with_name("missing"))
    with socket.socket(socket.AF_UNIX) as listener, socket.socket(socket.AF_UNIX) as client:
        with ports.unix_address(long_path) as address:
            listener.bind(address)
        listener.listen()
        with ports.unix_address(long_path) as address:
            assert client.connect_ex(address) == 0
    assert long_path.is_socket()


def test_a_long_path_needs_no_temporary_file_that_a_kill_would_leave(long_path):
    with ports.unix_address(long_path):
        assert list(Path(tempfile.gettempdir()).iterdir()) == []


def test_a_chosen_port_is_not_chosen_again_before_its_server_starts(monkeypatch):
    (chosen,) = ports.free_ports(HOST, 1)
    draws = iter([chosen, *ports._RANGE])
    monkeypatch.setattr(ports, "SystemRandom", lambda: Mock(choice=lambda _: next(draws)))
    assert ports.free_ports(HOST, 1) != [chosen]
    with socket.create_server((HOST, chosen)), socket.create_connection((HOST, chosen)):
        assert not ports.reserve_port(HOST, chosen)


def test_an_address_that_cannot_be_bound_ends_the_search(monkeypatch):
    error = OSError(errno.EADDRNOTAVAIL, "Cannot assign requested address")
    monkeypatch.setattr(socket.socket, "bind", Mock(side_effect=[error]))
    with pytest.raises(OSError, match="Cannot assign"):
        ports.free_ports(HOST, 1)
