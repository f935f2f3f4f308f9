"""Input that `gridpact serve` rejects before it starts."""

import socket
from collections.abc import Iterator

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.apps.web.server import Place
from gridpact.core.errors import InputError
from gridpact.node.runtime.ports import free_ports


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


@pytest.mark.parametrize(("what", "paper"), [("--demo", "WANG23"), ("sonnfeld", "WANG24")])
def test_a_paper_must_be_known_and_needs_the_demo(what, paper, tmp_path):
    (port,) = free_ports("127.0.0.1", 1)
    done = call("serve", what, "--paper", paper, "--port", port, cwd=tmp_path)
    assert (done.code, "WANG24" in done.err, list(tmp_path.iterdir())) == (2, True, [])


def test_only_the_demo_can_do_without_validators(tmp_path):
    (port,) = free_ports("127.0.0.1", 1)
    done = call("serve", "sonnfeld", "--no-validators", "--port", port, cwd=tmp_path)
    assert (done.code, "--no-validators" in done.err, list(tmp_path.iterdir())) == (2, True, [])


@pytest.mark.parametrize(
    ("what", "message"),
    [
        ("vilage.toml", "vilage.toml"),
        ("village", "did you mean village.toml"),
        ("out/new", "check the path"),
    ],
)
def test_a_mistyped_name_starts_no_setup(what, message, tmp_path):
    (tmp_path / "village.toml").touch()
    (port,) = free_ports("127.0.0.1", 1)
    done = call("serve", what, "--port", port, cwd=tmp_path)
    assert (done.code, done.out, message in done.err) == (2, "", True)
    assert [path.name for path in tmp_path.iterdir()] == ["village.toml"]


def test_a_host_name_with_an_umlaut_is_allowed_as_browsers_send_it():
    assert "xn--grnstrom-75a.example" in Place(url="https://Grünstrom.example").hosts


@pytest.mark.parametrize("url", ["https://straße.example", "https://a..example", "https://[::1"])
def test_a_host_name_that_cannot_be_encoded_is_rejected(url):
    with pytest.raises(InputError, match="--url"):
        Place(url=url).check()
