"""Founding a network on CometBFT from candidate files. No CometBFT is started."""

import pytest
from tests.support.trading_community import init, run
from tests.unit.community.trading.test_validators import apply, assert_refused

from gridpact.community.office import Office
from gridpact.node.candidacy import read_candidate
from gridpact.node.cometbft.config import read_founder_keys, read_node_id
from gridpact.node.signer import show

COMETBFT = ("--engine", "cometbft")


@pytest.fixture
def office(tmp_path):
    file = apply(tmp_path / "werk", "werk", "--port", 7103, *COMETBFT)
    return init(tmp_path, "auction", "--rehearsal", 60, "--validator", file, *COMETBFT)


def test_each_founder_derives_the_same_cometbft_genesis_from_its_own_keys(office, tmp_path):
    homes = [office, tmp_path / "werk"]
    run("community", "join", homes[1], "--genesis", office / "genesis.json")
    assert len({(home / "cometbft/config/genesis.json").read_bytes() for home in homes}) == 1
    for home, seat in zip(homes, Office.open(office).genesis.seats, strict=True):
        assert show(home / "signer").public == read_founder_keys(home)[seat.name]
        assert (read_node_id(home), seat.port + 1) == (seat.node_id, seat.node_port)

    old_id = read_node_id(office)
    file = apply(office, "office-2", "--replace", *COMETBFT)
    run("community", "join", office, "--genesis", office / "genesis.json")
    assert read_candidate(file).node_id == read_node_id(office) != old_id


def test_a_candidate_of_another_engine_is_refused_until_it_changes_its_engine(office, tmp_path):
    home, genesis = tmp_path / "coop", ("--genesis", office / "genesis.json")
    apply(home, "coop", "--port", 7105)
    assert_refused(home, "has no seats for that engine", "community", "join", home, *genesis)
    assert read_candidate(apply(home, "coop", *COMETBFT)).node_id == read_node_id(home)
    assert read_candidate(apply(home, "coop")).node_id == ""
    assert not (home / "cometbft").exists()


def test_the_last_port_leaves_none_for_cometbft(tmp_path):
    options = ("--name", "werk", "--port", 65_535, "-o", tmp_path / "file", *COMETBFT)
    assert_refused(tmp_path, "the next port", "community", "candidate", tmp_path / "werk", *options)
