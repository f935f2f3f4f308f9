"""The transactions of a consortium's move, with their golden cases."""

from msgspec.structs import replace
from tests.support.governance import WEEK_S, seat_of, vote
from tests.support.ledger_harness import AUDITOR, OPERATOR, VALIDATORS, Bench, genesis_with
from tests.support.timetables import TERMS, with_terms

from gridpact.ledger.policy.moves import (
    BeginMove,
    CancelMove,
    ConfirmMove,
    MoveChanges,
    MoveProposal,
    MoveProposals,
    Pause,
    ProposeMove,
)
from gridpact.ledger.policy.office import Founder
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.transactions import Barrier
from gridpact.ledger.succession.types import NOTHING
from gridpact.ledger.supply.renaming import PointNames, RenamePoints
from gridpact.node.transactions.keys import SimulatedKeys

CHANGES = MoveChanges("raft", "fixed", b"\x90", [TERMS], "", "")
CONFIRMATION = ConfirmMove(7, b"\xa5" * 32, NOTHING, "")
MOVE_BODIES = {
    Kind.PROPOSE_MOVE: (ProposeMove(CHANGES, 0, WEEK_S, ""), None),
    Kind.BEGIN_MOVE: (BeginMove(1, []), None),
    Kind.CONFIRM_MOVE: (CONFIRMATION, None),
    Kind.CANCEL_MOVE: (CancelMove(7, "the disk is full"), None),
    Kind.RENAME_POINTS: (RenamePoints("ann"), PointNames([("at1", "point-1")])),
}
MOVE_VALUES = (
    MoveProposals([MoveProposal(1, CHANGES, "")]),
    Pause(1, 7, CHANGES, [("val-1", CONFIRMATION)], 0),
    Founder("val-1"),
)


def world(changes=CHANGES, time_s=0, engine="pbft"):
    """Return three validators with one member, which have approved a move as proposal 1."""
    genesis = with_terms(genesis_with(SimulatedKeys(7)), TERMS)
    bench = Bench(replace(genesis, seats=list(map(seat_of, VALIDATORS))), engine=engine)
    bench.accept(bench.register("ann"), bench.write(OPERATOR, Kind.BARRIER, Barrier(1)))
    first, *others = VALIDATORS
    proposal = bench.write(first, Kind.PROPOSE_MOVE, ProposeMove(changes, 0, time_s + WEEK_S, ""))
    bench.accept(proposal, *(vote(bench, name, 1) for name in others), time_s=time_s)
    return bench


def list_rows(kind, make):
    sender, fault = {
        Kind.PROPOSE_MOVE: (VALIDATORS[0], ""),
        Kind.BEGIN_MOVE: (OPERATOR, ""),
        Kind.RENAME_POINTS: (OPERATOR, "several validators"),
    }.get(kind, (VALIDATORS[0], "no pause"))
    return [make("no role", AUDITOR, *MOVE_BODIES[kind]), make(fault, sender, *MOVE_BODIES[kind])]
