"""Founding a network with one exchange of files, and preparing a later validator."""

import json
import shutil

import pytest
from tests.support.trading_community import init, run
from tests.unit.apps.cli.small_run import call

from gridpact.community.office import Office
from gridpact.core.model import Role
from gridpact.node.candidacy import read_candidate
from gridpact.node.duty_key import open_duty_author
from gridpact.node.replica import read_peers
from gridpact.node.rpc.messages import PeerStatus
from gridpact.node.signer import show

PARTNERS = {"stadtwerk": 7102, "gemeinde": 7103}


def apply(home, name, *options):
    """Create a candidate's folder, and return its public file."""
    path = home.with_suffix(".candidate")
    run("community", "candidate", home, "--name", name, "-o", path, *options)
    return path


def create_community(parent, *options):
    files = [
        apply(parent / name, name, "--port", port, *options) for name, port in PARTNERS.items()
    ]
    return init(parent, "auction", "--rehearsal", 60, *(f"--validator={file}" for file in files))


def read_files(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def assert_refused(folder, message, *arguments):
    before, done = read_files(folder), call(*arguments)
    assert (done.code, read_files(folder)) == (2, before)
    assert message in " ".join(done.err.split())


@pytest.fixture(scope="module")
def founded(tmp_path_factory):
    return create_community(tmp_path_factory.mktemp("founded")).parent


@pytest.fixture
def network(founded, tmp_path):
    """The office's folder `c`, beside the folders of two partners that have not joined yet."""
    return shutil.copytree(founded, tmp_path / "network")


def test_organisations_found_a_network_with_one_exchange_of_files(tmp_path):
    folder = create_community(tmp_path, "--engine", "raft")
    for name in PARTNERS:
        run("community", "join", tmp_path / name, "--genesis", folder / "genesis.json")
    office, homes = Office.open(folder), [folder, *(tmp_path / name for name in PARTNERS)]
    for home, seat in zip(homes, office.genesis.seats, strict=True):
        assert open_duty_author(home, office.entries).party == seat.name
        signer = show(home / "signer")
        assert (signer.public, signer.settings.kind) == (seat.consensus_key, "raft")
        assert {peer.port for peer in read_peers(home)} == {7101, 7102, 7103} - {seat.port}
    operators = [party.party for party in office.genesis.parties if party.roles & Role.OPERATOR]
    assert operators == ["office", "operator", "stadtwerk"]


def test_joining_again_keeps_the_sign_state_and_the_settings(network):
    home, arguments = network / "gemeinde", ("--genesis", network / "c/genesis.json")
    run("community", "join", home, *arguments)
    for name in ("signer/position", "node.json"):
        (home / name).write_bytes((home / name).read_bytes() + b" ")
    before = read_files(home)
    run("community", "join", home, *arguments)
    assert read_files(home) == before


def test_a_genesis_with_other_keys_under_the_name_is_refused(network):
    apply(network / "other", "gemeinde", "--port", 7103)
    arguments = "community", "join", network / "other", "--genesis", network / "c/genesis.json"
    assert_refused(network, "other keys under the name 'gemeinde'", *arguments)


def test_a_validator_does_not_join_a_second_network(network, tmp_path):
    run("community", "join", network / "gemeinde", "--genesis", network / "c/genesis.json")
    second = init(
        tmp_path, "auction", "--rehearsal", 60, "--validator", network / "gemeinde.candidate"
    )
    arguments = "community", "join", network / "gemeinde", "--genesis", second / "genesis.json"
    assert_refused(network, "has joined another network", *arguments)


def test_the_commands_for_networks_without_seats_explain_what_replaces_them(network):
    options = "--name", "coop", "--port", 7104, "-o", network / "coop.json"
    like = "--like", network / "c"
    assert_refused(
        network, "community candidate", "validator", "join", network / "coop", *like, *options
    )
    assert_refused(
        network, "--admit", "validator", "admit", network / "c", network / "gemeinde.candidate"
    )


def test_the_key_of_a_seat_rotates_only_while_its_validator_runs(network):
    assert_refused(network, "gridpact node", "validator", "signer", "rotate", network / "c")


def test_a_newcomer_is_told_that_it_needs_a_proposal(network):
    apply(network / "coop", "coop", "--port", 7104)
    output = run("community", "join", network / "coop", "--genesis", network / "c/genesis.json")
    assert "once a proposal has admitted it" in output
    assert len(read_peers(network / "coop")) == 3
    arguments = "--genesis", network / "c/genesis.json", "--like", network / "typo"
    assert_refused(network, "has no seats.json", "community", "join", network / "coop", *arguments)


@pytest.mark.parametrize(
    "options",
    [
        *(("--name", name) for name in ("office", "operator", "m1", "m2-meter1", "Stadt Werk")),
        *(("--host", host) for host in ("", "0.0.0.0", "::", "a b", "werk:7101", "a..b")),  # noqa: S104
        ("--engine", "embedded"),
        ("--replace",),
    ],
)
def test_a_wrong_option_creates_no_candidate(tmp_path, options):
    done = call("community", "candidate", "v", "--name", "v", "-o", "v.c", *options, cwd=tmp_path)
    assert (done.code, list(tmp_path.iterdir())) == (2, [])


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"engine": "raft"}, "is a candidate for raft"),
        ({"port": 7101}, "address"),
        ({"host": "gemeinde.invalid"}, "other machines cannot reach"),
        ({"certificate": "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----"}, "is not"),
        ({"consensus_key": "00"}, "is not a file of"),
    ],
)
def test_a_wrong_candidate_founds_nothing(network, change, message):
    path = network / "gemeinde.candidate"
    path.write_text(json.dumps(json.loads(path.read_text()) | change))
    options = "--name", "C", "--market", "auction", "--unsealed", "--engine", "pbft"
    arguments = "community", "init", network / "d", *options, "--validator", path
    assert_refused(network, message, *arguments)


def test_a_candidate_keeps_its_keys_and_may_change_its_address_until_it_joins(network):
    home, before = network / "gemeinde", read_candidate(network / "gemeinde.candidate")
    assert read_candidate(apply(home, "gemeinde", "--port", 7200)).port == 7200
    assert read_candidate(apply(home, "gemeinde", "--port", 7103)) == before
    run("community", "join", home, "--genesis", network / "c/genesis.json")
    arguments = "community", "candidate", home, "-o", network / "x", "--name", "gemeinde"
    assert_refused(network, "has the keys of gemeinde at 127.0.0.1:7103", *arguments)


def test_the_office_replaces_its_lost_node_and_keeps_its_records(network):
    folder = network / "c"
    shutil.rmtree(folder / "signer")
    new = read_candidate(apply(folder, "operator-2", "--replace", "--port", 7110))
    run("community", "join", folder, "--genesis", folder / "genesis.json")
    assert show(folder / "signer").public.hex() == new.consensus_key
    assert read_candidate(folder / "retired-operator/candidate.json").duty_key != new.duty_key
    assert Office.open(folder).settings.name == "Sonnfeld"


@pytest.mark.parametrize(
    "command",
    [
        "node {}",
        "validator proposal list {}",
        "validator proposal approve {} 1",
        "community invite {} a@b.at",
    ],
)
def test_commands_name_the_next_step_of_a_candidate(network, command):
    arguments = command.format(network / "gemeinde").split()
    assert_refused(network, "has not joined a network yet", *arguments)


def test_a_duty_key_alone_starts_no_node(network):
    (network / "gemeinde/candidate.json").unlink()
    assert_refused(network, "holds no ledger", "node", network / "gemeinde")


def test_mixed_up_files_and_folders_are_named(network):
    home, file = network / "gemeinde", network / "gemeinde.candidate"
    join = "community", "join", "--genesis", network / "c/genesis.json"
    assert_refused(network, "name the candidate's folder, such as", *join, network)
    assert_refused(network, "is a candidate file", "community", "join", home, "--genesis", file)
    options = "--name", "D", "--market", "auction", "--unsealed", *["--validator", file] * 2
    assert_refused(network, "is given twice", "community", "init", network / "d", *options)
    run(*join, home)
    assert_refused(network, "start its validator first", "validator", "proposal", "list", home)
    assert_refused(network, "only the office's validator", "community", "status", home)


def test_an_office_on_validators_invites_people_like_any_other(network):
    assert "/invitation/" in run("community", "invite", network / "c", "anna", "--role", "office")


def test_the_status_names_validators_that_cannot_be_reached(network, monkeypatch):
    peers = PeerStatus(0, "operator", "operator", is_well=True, connected=["stadtwerk"])
    monkeypatch.setattr("gridpact.community.modes.market_status.is_listening", lambda _: True)
    monkeypatch.setattr("gridpact.community.modes.market_status.read_peer_status", lambda _: peers)
    assert "cannot be reached: gemeinde;" in run("community", "status", network / "c")
