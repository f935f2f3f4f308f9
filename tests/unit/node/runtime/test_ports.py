"""Addresses of Unix sockets whose paths are too long for the operating system."""

import socket
import tempfile
from pathlib import Path

import pytest

from gridpact.node.runtime import ports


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
