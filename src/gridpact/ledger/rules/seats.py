"""The validators' seats, which give the rights to vote on proposals and to receive blocks."""

from gridpact.core.codec import Wire
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Genesis, Seat
from gridpact.ledger.rules.interfaces import Rules, rules_version
from gridpact.ledger.rules.terms import StateReader, is_real_market

SEATS = "seats"
GOVERNANCE_SINCE = 6
"""First version of the rules that has proposals."""
SEPARATION_SINCE = 7
"""First version of the rules that separates duties from money."""
SIMULATION_PARTY = "simulation-marker"
"""Party by which a genesis file of version 4 declares that its ledger is simulated."""
PHASES_BEHIND_MAX = 32
"""Maximum number of barriers by which a validator may lag when it asks for its vote."""


class Seats(Wire, frozen=True):
    """All validators in the order of their admission; absent until they differ from the genesis."""

    active: list[Seat]
    """Validators that vote on proposals and, subject to the voting policy, on blocks."""
    joining: list[Seat]
    """Admitted validators that follow the chain without a vote until they have caught up."""
    former: list[Seat]
    """Removed validators, whose names and keys are never used again."""

    def list_active(self) -> list[str]:
        """Return the names of the active seats."""
        return [seat.name for seat in self.active]

    def list_connected(self) -> list[str]:
        """Return the names of the validators that receive blocks and payloads."""
        return [seat.name for seat in (*self.active, *self.joining)]


def get_seats(genesis: Genesis, state: StateReader) -> Seats:
    """Return the current seats."""
    if (stored := state.get(SEATS, Seats)) is not None:
        return stored
    return Seats(list_first_seats(genesis), [], [])


def list_first_seats(genesis: Genesis) -> list[Seat]:
    """Return the founders' seats, which have no keys if the genesis lists none."""
    named = (make_keyless_seat(validator.party) for validator in genesis.validators)
    return list(genesis.seats or named)


def make_keyless_seat(name: str) -> Seat:
    """Return a seat without keys and address, which each validator's settings then supply."""
    return Seat(name, b"", b"", "", 0, "", 0)


def compute_threshold(seats: int) -> int:
    """Return the smallest number of approvals that exceeds two thirds of `seats`.

    >>> [compute_threshold(seats) for seats in range(1, 8)]
    [1, 2, 3, 3, 4, 5, 5]
    """
    return 2 * seats // 3 + 1


def needs_proposal(rules: Rules, draft: Draft) -> bool:
    """Return whether terms, roles and rules change only by proposal, and not by an operator."""
    return (
        rules_version(rules, draft) >= GOVERNANCE_SINCE
        and len(get_seats(rules.genesis, draft).active) > 1
    )


def is_marked_simulated(genesis: Genesis) -> bool:
    """Return whether a scenario founded the ledger under rules 7 or later.

    A community's validators and a parent chain need a file of version 5, which has no such mark.
    """
    return genesis.version == 4 and any(item.party == SIMULATION_PARTY for item in genesis.parties)


def separates_duties(rules: Rules, state: StateReader) -> bool:
    """Return whether duty keys are restricted, and the office's bookings are limited."""
    if rules_version(rules, state) < SEPARATION_SINCE:
        return False
    # Terms can also come by transaction, and make a real market of a marked ledger.
    is_exempt = is_marked_simulated(rules.genesis) and not any(
        is_real_market(state, market) for market in rules.markets
    )
    return not is_exempt and len(get_seats(rules.genesis, state).active) > 1
