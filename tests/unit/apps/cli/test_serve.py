"""Input that `gridpact serve` rejects before it starts."""

from __future__ import annotations

import socket
from collections.abc import Iterator

import pytest
from tests.unit.apps.cli.small_run import call


@pytest.fixture
def taken_port() -> Iterator[int]:
    """A port on which this test listens."""
    with socket.create_server(("127.0.0.1", 0)) as other:
        yield other.getsockname()[1]


@pytest.mark.parametrize("what", ["--demo", "."])
def test_a_port_that_is_taken_is_refused_before_an_address_is_shown(what, taken_port, tmp_path):
    done = call("serve", what, "--port", taken_port, cwd=tmp_path)
    assert (done.code, done.out) == (2, "")
    assert f"{taken_port} cannot be used on 127.0.0.1" in done.err
    assert "choose another one with --port" in done.err
    assert not list(tmp_path.iterdir())
