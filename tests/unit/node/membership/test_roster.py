"""A validator's peers follow the seats of its ledger, and never go back to older ones."""

import shutil

import pytest
from msgspec.structs import replace
from structlog.testing import capture_logs
from tests.support.governance import adopt, changes
from tests.support.ledger_harness import OPERATOR, VALIDATORS, Bench, decided_by, genesis_with
from tests.support.lifecycle_cases import apply

from gridpact.core.errors import InputError
from gridpact.ledger.app.genesis_files import genesis_to_json
from gridpact.ledger.governance.types import Admission
from gridpact.ledger.rules.transactions import Kind, RaiseRules
from gridpact.node import SimulatedKeys
from gridpact.node.candidacy import ValidatorKeys, join_network
from gridpact.node.guard.validators import RosterValidators
from gridpact.node.membership.known_seats import KNOWN_SEATS, is_removal_recorded
from gridpact.node.membership.layout import GENESIS
from gridpact.node.membership.roster import Roster, to_member
from gridpact.node.replica import admit, read_peers, read_settings, write_homes, write_settings

KEYS = ValidatorKeys.generate("coop", "pbft", "127.0.0.1", 7105)
COOP = to_member(KEYS.candidate.to_seat())


class Chain:
    """A ledger in memory, and the folder of its validator `val-1`."""

    def __init__(self, folder, rules=6):
        self.bench = Bench(genesis_with(SimulatedKeys(7)), rules=rules, engine="pbft")
        self.home = write_homes(folder / "net", self.bench.genesis, engine="pbft")[0]

    def start(self, home=None):
        home = home or self.home
        return Roster(home, read_settings(home), self.bench.genesis)

    def follow(self, roster, *voters):
        roster.follow(self.bench.application, voters)
        return roster.others

    def admit_coop(self):
        candidate = KEYS.candidate
        admission = Admission(candidate.to_seat(), bytes.fromhex(candidate.duty_key))
        adopt(self.bench, changes(admit=[admission]))


@pytest.fixture
def chain(tmp_path):
    return Chain(tmp_path)


def test_an_admitted_seat_becomes_a_peer_with_the_keys_of_the_proposal(chain):
    roster, published = chain.start(), []
    roster.changed = published.append
    assert chain.follow(roster, *VALIDATORS) == ["val-2", "val-3"]
    chain.admit_coop()
    assert chain.follow(roster, *VALIDATORS) == ["val-2", "val-3", "coop"]
    assert [peers.live[-1] for peers in published] == [COOP]


def test_a_removed_seat_stays_only_until_its_vote_ends(chain):
    roster = chain.start()
    adopt(chain.bench, changes(remove=["val-3"]))
    assert chain.follow(roster, *VALIDATORS) == ["val-2", "val-3"]
    assert chain.follow(chain.start()) == ["val-2", "val-3"]
    assert chain.follow(roster, "val-1", "val-2") == ["val-2"]
    # A replica whose log was lost starts from the founders again.
    assert chain.follow(chain.start(), *VALIDATORS) == ["val-2"]
    assert "val-3" in roster.list_keys()


def test_a_ledger_that_is_behind_does_not_bring_old_seats_back(chain):
    chain.admit_coop()
    adopt(chain.bench, changes(remove=["val-3"]))
    chain.follow(chain.start(), "val-1", "val-2")
    chain.bench, roster = Bench(chain.bench.genesis, engine="pbft"), chain.start()
    assert chain.follow(roster, *VALIDATORS) == ["val-2", "coop"]
    chain.admit_coop()
    assert chain.follow(roster, *VALIDATORS) == ["val-2", "coop"]
    assert [peer.name for peer in roster.peers.former] == ["val-3"]


def test_a_member_that_only_the_settings_list_is_no_peer(chain):
    with pytest.raises(InputError, match="admits validators by proposal"):
        admit(chain.home, COOP)
    settings = read_settings(chain.home)
    write_settings(chain.home, replace(settings, members=[*settings.members, COOP]))
    with capture_logs() as logs:
        (roster := chain.start()).log_start()
    assert chain.follow(roster) == ["val-2", "val-3"]
    assert [(line["event"], line["peer"]) for line in logs] == [("peer is ignored", "coop")]


def test_a_follower_under_rules_5_is_a_peer_until_the_rules_are_raised(tmp_path):
    chain = Chain(tmp_path, rules=5)
    roster = chain.start()
    with capture_logs() as logs:
        roster.add_member(COOP)
    assert [line["event"] for line in logs] == ["peer has no seat"]
    assert chain.follow(roster, *VALIDATORS) == ["val-2", "val-3", "coop"]
    apply(chain.bench, chain.bench.write(OPERATOR, Kind.RAISE_RULES, RaiseRules(6, 0)))
    assert chain.follow(roster, *VALIDATORS) == ["val-2", "val-3"]


def test_one_peer_cannot_make_a_validator_among_four_stop(chain):
    chain.admit_coop()
    chain.follow(roster := chain.start(), *VALIDATORS)
    roster.check_dismissals({"val-2", "stranger"})
    assert not is_removal_recorded(chain.home, chain.bench.genesis, "val-1")
    with pytest.raises(InputError, match="val-1 was removed from the network"):
        roster.check_dismissals({"val-2", "coop"})
    assert is_removal_recorded(chain.home, chain.bench.genesis, "val-1")


def test_the_settings_give_a_seat_another_address(chain):
    chain.admit_coop()
    chain.follow(chain.start(), *VALIDATORS)
    settings = read_settings(chain.home)
    write_settings(chain.home, replace(settings, addresses={"coop": "[::1]:7200"}))
    assert read_peers(chain.home)[-1] == replace(COOP, host="::1", port=7200)
    write_settings(chain.home, replace(settings, addresses={"coop": "localhost"}))
    with pytest.raises(InputError, match="'localhost' is not HOST:PORT"):
        read_peers(chain.home)


def test_a_newcomer_starts_from_the_seats_of_a_copy(chain, tmp_path):
    adopt(chain.bench, changes(remove=["val-3"]))
    chain.follow(chain.start(), "val-1", "val-2")
    KEYS.write(home := tmp_path / "coop")
    with pytest.raises(InputError, match="add --like"):
        join_network(home, chain.home / GENESIS)
    join_network(home, chain.home / GENESIS, chain.home)
    roster = chain.start(home)
    assert (roster.others, roster.is_waiting) == (["val-1", "val-2"], True)
    chain.admit_coop()
    chain.follow(roster, "val-1", "val-2")
    assert not roster.is_waiting


def test_the_name_of_a_later_seat_is_not_taken_again(chain, tmp_path):
    chain.admit_coop()
    chain.follow(chain.start(), *VALIDATORS)
    ValidatorKeys.generate("coop", "pbft", "127.0.0.1", 7200).write(tmp_path / "coop")
    with pytest.raises(InputError, match="names are never reused"):
        join_network(tmp_path / "coop", chain.home / GENESIS, chain.home)


def test_damaged_or_foreign_seats_are_refused(chain, tmp_path):
    chain.admit_coop()
    chain.follow(chain.start(), *VALIDATORS)
    other = shutil.copytree(chain.home, tmp_path / "other")
    (other / GENESIS).write_bytes(genesis_to_json(replace(chain.bench.genesis, chain="other")))
    with pytest.raises(InputError, match="belongs to another network"):
        read_peers(other)
    (chain.home / KNOWN_SEATS).write_bytes(b"{")
    with pytest.raises(InputError, match="copy of another validator"):
        chain.start()


@pytest.mark.parametrize(("engine", "seats"), [("pbft", "abcdef"), ("sdbft", "abcde")])
def test_the_guard_does_not_take_unelected_validators_for_witnesses(tmp_path, engine, seats):
    """A quorum needs c or d, because they may have committed a block with a's forgotten vote."""
    genesis = replace(decided_by(seats, SimulatedKeys(7)), voting="elected")
    home = write_homes(tmp_path / "net", genesis, engine=engine)[0]
    roster, weights = Roster(home, read_settings(home), genesis), dict.fromkeys("abcd", 1)
    validators = RosterValidators("a", engine, home, roster, lambda: weights)
    assert not validators.is_quorum(set(seats) - {"c", "d"})
    assert validators.is_quorum("abc")
    weights = dict.fromkeys("wxyz", 1)  # A newcomer knows only founders, who may have left.
    assert validators.is_quorum(seats[:-1])


def test_a_synchronous_engine_tolerates_any_minority_of_false_dismissals(chain):
    write_settings(chain.home, replace(read_settings(chain.home), engine="sdbft"))
    roster = chain.start()
    roster.check_dismissals({"val-2"})
    with pytest.raises(InputError, match="removed"):
        roster.check_dismissals({"val-2", "val-3"})
