"""The transactions of a real market's elections, with their golden cases."""

from tests.support.ledger_harness import AUDITOR

from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.scores.elections import Backing, BackValidator, ConfirmElection, Election
from gridpact.ledger.scores.tallies import Tally

BACKING, CONFIRMATION = (BackValidator(), Backing("val-1")), ConfirmElection(2, 7)
ELECTION_BODIES = {Kind.BACK_VALIDATOR: BACKING, Kind.CONFIRM_ELECTION: (CONFIRMATION, None)}
ELECTION_VALUES = (
    Election(
        2, "2026-11-02", 1, 3, [Tally("val-1", 2, 90, 3, 140)], [("val-1", 1)], [("val-1", 9)]
    ),
    Backing("val-2"),
)
ROWS = {
    Kind.BACK_VALIDATOR: lambda make: [
        make("no role", AUDITOR, *BACKING),
        make("no real market", "ann", *BACKING),
    ],
    Kind.CONFIRM_ELECTION: lambda make: [
        make("no seat", AUDITOR, CONFIRMATION),
        make("no election", "val-1", CONFIRMATION),
    ],
}
