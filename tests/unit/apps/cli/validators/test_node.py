"""Validator commands: invalid input, and their effects on folders and networks."""

import asyncio
import json
import socket
import subprocess
import sys
from pathlib import Path

import pytest
import structlog
from tests.unit.apps.cli.small_run import call

from gridpact.apps.cli.output import configure_logging
from gridpact.apps.cli.validators import node as network_commands
from gridpact.lab.load import load_network
from gridpact.lab.workload import Workload
from gridpact.node.devnet import Devnet
from gridpact.node.replica import read_settings
from gridpact.node.rpc import RemoteEngine
from gridpact.node.runtime.logs import log_as_json


@pytest.fixture
def network(tmp_path: Path) -> Devnet:
    return load_network(tmp_path / "net", "raft", 1)


@pytest.mark.parametrize(
    "options",
    [
        ("--engine", "paxos"),
        ("--validators", 0),
        ("--validators", 17),
        ("--seconds", -1),
        ("--seconds", 0),
        ("--trace", "--engine", "cometbft"),
    ],
    ids=lambda options: " ".join(map(str, options)),
)
def test_devnet_names_what_is_wrong_and_makes_nothing(
    tmp_path: Path, options: tuple[object, ...]
) -> None:
    done = call("validator", "devnet", "--out", tmp_path / "net", *options)
    assert done.code == 2
    (line,) = done.err.splitlines()
    assert line.startswith(f"error: {options[0]}: ")
    assert not (tmp_path / "net").exists()


def test_devnet_never_removes_what_is_no_network(tmp_path: Path) -> None:
    (tmp_path / "letters").mkdir()
    (tmp_path / "letters" / "dear.txt").write_text("x")
    done = call("validator", "devnet", "--out", tmp_path / "letters", "--replace")
    assert done.code == 2
    assert "contains no network" in done.err
    assert (tmp_path / "letters" / "dear.txt").read_text() == "x"


@pytest.mark.parametrize("folder", ["", "sonnfeld-validators"])
def test_devnet_never_replaces_real_validators(tmp_path: Path, folder: str) -> None:
    options = ("--name", "S", "--unsealed", "--market", "auction", "--local-validators", 2)
    assert call("community", "init", tmp_path / "sonnfeld", *options).code == 0
    before = sorted(tmp_path.rglob("*"))
    assert (
        call("validator", "devnet", "--out", tmp_path / folder, "--seconds", 1, "--replace").code
        == 2
    )
    assert sorted(tmp_path.rglob("*")) == before


@pytest.mark.parametrize("chain", ["net", "community-1"])
def test_devnet_knows_test_validators_by_their_keys(tmp_path: Path, chain: str) -> None:
    """The folder has the names of a test network, and no file of a candidate."""
    real = Workload(2, 1, validators=["validator-1"], chain=chain).genesis
    Devnet.create(out := tmp_path / "net", real, "raft")
    before = sorted(tmp_path.rglob("*"))
    assert call("validator", "devnet", "--out", out, "--seconds", 1, "--replace").code == 2
    assert sorted(tmp_path.rglob("*")) == before


def test_devnet_names_what_the_network_in_the_folder_is_not(network: Devnet) -> None:
    home = network.homes["validator-1"]
    before = (home / "node.json").read_bytes()
    done = call(
        "validator",
        "devnet",
        "--out",
        home.parent,
        "--engine",
        "sdbft",
        "--validators",
        5,
        "--trace",
    )
    assert done.code == 2
    engine, validators, trace = done.err.splitlines()
    assert engine.endswith("uses the engine raft; omit --engine, or add --replace")
    assert validators.endswith("is 1; omit --validators, or add --replace")
    assert "set `trace` to true in each of its node.json files" in trace
    same = ("--engine", "raft", "--validators", 1)
    assert call("validator", "devnet", "--out", home.parent, *same, "--trace").err == f"{trace}\n"
    assert (home / "node.json").read_bytes() == before


def test_devnet_says_why_no_validator_is_left(network: Devnet) -> None:
    home = network.homes["validator-1"]
    (home / "genesis.json").write_text("{}")
    done = call("validator", "devnet", "--out", home.parent)
    assert done.code == 1
    assert "validator-1" in done.err
    assert "genesis.json" in done.err


def test_devnet_runs_a_network_which_goes_on_another_time(tmp_path: Path) -> None:
    command = (
        "validator",
        "devnet",
        "--out",
        tmp_path / "net",
        "--validators",
        1,
        "--seconds",
        1,
        "--json",
    )
    first, second = call(*command, "--trace"), call(*command, "--trace")
    assert (first.code, second.code) == (0, 0)
    assert json.loads(first.out)["validator-1"]["height"] == 0
    assert first.out == second.out
    home = tmp_path / "net" / "validator-1"
    own = read_settings(home).own
    ready = json.loads((home / "validator.log").read_text().splitlines()[0])
    assert (ready["event"], ready["address"]) == ("validator started", f"127.0.0.1:{own.port}")
    (notes := home.with_name("notes.txt")).write_text("x")
    assert call(*command, "--replace").code == 0
    assert notes.read_text() == "x"
    assert read_settings(home).own.public_key != own.public_key


def test_a_devnet_that_is_killed_politely_stops_its_validators(network: Devnet) -> None:
    home = network.homes["validator-1"]
    command = "from gridpact.apps.cli import main; main()"
    process = subprocess.Popen(
        [sys.executable, "-c", command, "validator", "devnet", "--out", home.parent]
    )

    async def until_it_answers() -> None:
        await (await RemoteEngine.connect(network.sockets)).close()

    asyncio.run(until_it_answers())
    process.terminate()
    process.wait()
    (last,) = network.log_end("validator-1")
    assert json.loads(last)["event"] == "validator stopped"


def test_load_says_how_fast_orders_became_durable(network: Devnet) -> None:
    network.start()
    try:
        folder = next(iter(network.homes.values())).parent
        done = call("lab", "load-test", folder, "--orders", 50, "--batch", 10, "--json")
        again = call("lab", "load-test", folder, "--orders", 50, "--json")
    finally:
        network.stop()
    assert json.loads(done.out)["accepted"] == json.loads(again.out)["accepted"] == 50
    assert json.loads(done.out)["refused"] == 0


def test_load_needs_a_network_that_runs(
    network: Devnet, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(network_commands, "CONNECT_TIMEOUT_S", 0.01)
    folder = next(iter(network.homes.values())).parent
    assert "gridpact validator devnet" in call("lab", "load-test", folder).err
    done = call("lab", "load-test", tmp_path, "--orders", 0)
    assert done.code == 2
    assert "--orders" in done.err
    assert "contains no network" in call("lab", "load-test", tmp_path).err


def test_node_wants_the_folder_of_a_validator(tmp_path: Path) -> None:
    done = call("node", tmp_path)
    assert done.code == 2
    assert "node.json" in done.err


def test_node_names_the_address_that_is_taken(network: Devnet) -> None:
    home = network.homes["validator-1"]
    port = read_settings(home).own.port
    with socket.create_server(("127.0.0.1", port)):
        done = call("node", home)
    assert done.code == 1
    (line,) = [line for line in done.err.splitlines() if not line.startswith("{")]
    assert line.startswith(f"error: {home / 'node.json'}: cannot listen on 127.0.0.1:{port}: Addr")


def test_node_names_all_keys_that_a_copy_left_readable(network: Devnet) -> None:
    home = network.homes["validator-1"]
    keys = [home / "link.key", home / "signer" / "key-1.json"]
    for key in keys:
        key.chmod(0o644)
    done = call("node", home)
    assert done.code == 2
    (line,) = done.err.splitlines()
    assert line.endswith(f"chmod 600 {keys[0]} {keys[1]}")


def test_the_log_of_a_node_has_more_than_warnings_whatever_commands_show(
    capsys: pytest.CaptureFixture[str],
) -> None:
    configure_logging(verbose=False)
    log_as_json()
    structlog.get_logger().info("validator started", address="127.0.0.1:1")
    assert json.loads(capsys.readouterr().err)["address"] == "127.0.0.1:1"


def test_signer_shows_its_key_and_how_far_it_has_signed(network: Devnet) -> None:
    home = network.homes["validator-1"]
    shown = json.loads(call("validator", "signer", "show", home, "--json").out)
    assert shown["public_key"] == read_settings(home).own.public_key
    assert shown["position"]["term"] == 0
    assert shown["behind"] is None
    done = call("validator", "signer", "allow", home)
    assert done.code == 2
    assert "nothing to allow" in done.err


def test_a_new_key_is_known_once_everybody_has_accepted_it(tmp_path: Path) -> None:
    network = load_network(tmp_path / "net", "raft", 2)
    one, two = network.homes.values()
    statement = tmp_path / "rotation.json"
    before = read_settings(two).own.public_key
    assert call("validator", "signer", "rotate", two, "-o", statement).code == 0
    assert (
        json.loads(call("validator", "signer", "show", two, "--json").out)["public_key"] == before
    )
    for home in (one, two):
        assert call("validator", "signer", "accept", home, statement).code == 0
    now = json.loads(call("validator", "signer", "show", two, "--json").out)["public_key"]
    assert now != before
    for home in (one, two):
        assert {m.name: m.public_key for m in read_settings(home).members}["validator-2"] == now


def test_a_statement_that_no_member_has_signed_changes_nothing(
    network: Devnet, tmp_path: Path
) -> None:
    home = network.homes["validator-1"]
    other = load_network(tmp_path / "other", "raft", 1).homes["validator-1"]
    statement = tmp_path / "rotation.json"
    call("validator", "signer", "rotate", other, "-o", statement)
    before = (home / "node.json").read_bytes()
    done = call("validator", "signer", "accept", home, statement)
    assert done.code == 2
    assert "belongs to no validator" in done.err
    statement.write_text("{")
    assert (
        "not a key rotation statement" in call("validator", "signer", "accept", home, statement).err
    )
    assert (home / "node.json").read_bytes() == before
