"""The checks that keep a peer from choosing the validators."""

from types import SimpleNamespace

import msgspec
import pytest
from msgspec.structs import replace
from tests.support import governance
from tests.support.ledger_harness import Bench, genesis_with

from gridpact.consensus.state_machine import Judge
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.rules.seats import list_first_seats
from gridpact.node import SimulatedKeys
from gridpact.node.membership.known_seats import KnownSeats, read_known_seats
from gridpact.node.membership.roster import Roster
from gridpact.node.replica import read_settings, write_homes
from gridpact.node.replica.proposal_checks import ProposalChecks
from gridpact.node.replica.seat_gossip import receive_seats, send_seats

GENESIS = genesis_with(SimulatedKeys(7))
GROWN = KnownSeats(
    genesis_hash(GENESIS).hex(), 5, [*list_first_seats(GENESIS), governance.seat_of("coop")], []
)


@pytest.mark.parametrize(
    ("engine", "message", "is_adopted"),
    [
        ("raft", GROWN, True),
        ("raft", replace(GROWN, height=4), False),
        ("raft", replace(GROWN, chain="00"), False),
        ("raft", "no seats", False),
        ("pbft", GROWN, False),
        ("sdbft", GROWN, False),
    ],
)
def test_only_raft_adopts_and_passes_on_a_peers_newer_seats(tmp_path, engine, message, is_adopted):
    home = write_homes(tmp_path / "net", GENESIS, engine=engine)[0]
    roster, sent = Roster(home, read_settings(home), GENESIS), []
    receive_seats(roster, 4, "val-2", msgspec.json.encode(message))
    send_seats(roster, lambda *frame: sent.append(frame), "val-3")
    assert read_known_seats(home, GENESIS) == (GROWN if is_adopted else None)
    assert ("coop" in roster.others) == bool(sent) == is_adopted


@pytest.mark.parametrize("engine", ["improved-pbft", "ea-dpos"])
def test_a_leader_cannot_request_other_seats_under_rules_8(engine):
    fed = []
    checks = ProposalChecks(Bench(engine=engine, rules=8), SimpleNamespace(feed=fed.append), tuple)
    checks.ask(Judge(1, b"", (("val-1", 1),)))
    assert [response.subject for response in fed] == [b""]
