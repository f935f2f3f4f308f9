"""Proposals that move a consortium to a successor chain, and the record of a move under way."""

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Hash, Name, Natural, PositiveQuantity, Text, Wire
from gridpact.core.model.certificates import Flag
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.terms import Date, MarketTerms, StateReader

MOVES_SINCE = 9
"""First version of the rules in which a consortium can move."""
MOVE_PROPOSALS = "move-proposals"
PAUSE = "pause"
"""State key of the `Pause`, which stays when the chain is frozen."""
AGREED_CHAIN = "moved-consortium"
"""Name of a successor chain whose genesis each validator has derived from its own ledger."""
PROBLEM_MAX = 200


class MoveChanges(Wire, frozen=True):
    """The choices for a successor chain. Everything else follows from the frozen chain."""

    engine: Name
    voting: Name
    market: bytes
    """The market as a genesis file encodes it. Each validator checks it before it confirms."""
    terms: Annotated[list[MarketTerms], Meta(max_length=1)]
    """The first terms of a new market; none if the market continues with its open slots."""
    network: Text
    """Reference of the grid model; empty without one."""
    certificates: Text
    """Scheme of green certificates that the office starts with the move; empty for none."""

    @property
    def keeps_market(self) -> bool:
        """Whether only the engine or the voting changes."""
        return not self.terms


class ProposeMove(Wire, frozen=True):
    """Opens a proposal to move. The other fields are those of `Propose`."""

    changes: MoveChanges
    effective_s: Natural
    expires_s: Natural
    reason: Annotated[str, Meta(max_length=200)]


class BeginMove(Wire, frozen=True):
    """Pauses the chain for an approved move, so that all validators prepare the same state."""

    number: PositiveQuantity
    postponed: Annotated[list[tuple[Date, Natural]], Meta(max_length=1)]
    """A later first day for a new market and its start, if the proposed day has begun."""


class ConfirmMove(Wire, frozen=True):
    """States that a validator has stored all that it needs to start the successor."""

    height: Natural
    """Block that began the pause, so that a confirmation cannot count for a later attempt."""
    root: Hash
    """Root of all carried entries."""
    archived: Hash
    """Root of the archived ones among them, which the state machine cannot read."""
    node_id: Annotated[str, Meta(pattern=r"^([0-9a-f]{40})?\Z")]
    """CometBFT's id of the validator's new node; empty on other engines."""


class CancelMove(Wire, frozen=True):
    """Ends the pause without a move. The proposal stays open for another attempt."""

    height: Natural
    problem: Annotated[str, Meta(max_length=PROBLEM_MAX)]


class MoveProposal(Wire, frozen=True):
    """The move of the proposal with this number."""

    number: PositiveQuantity
    changes: MoveChanges
    failure: str
    """The validator that cancelled the last attempt, with its reason; empty if none did."""


class MoveProposals(Wire, frozen=True):
    """The moves of the open and the recent proposals."""

    proposals: list[MoveProposal]


class Pause(Wire, frozen=True):
    """A move that waits for the validators' confirmations."""

    number: PositiveQuantity
    height: Natural
    changes: MoveChanges
    """The approved changes, with any postponed first day."""
    confirmations: list[tuple[Name, ConfirmMove]]
    is_complete: Flag
    """1 once all validators have confirmed, which freezes the chain."""


def list_move_proposals(state: StateReader) -> list[MoveProposal]:
    """Return the moves of the open and the recent proposals, oldest first."""
    stored = state.get(MOVE_PROPOSALS, MoveProposals)
    return [] if stored is None else stored.proposals


def find_move_proposal(state: StateReader, number: int) -> MoveProposal | None:
    """Return the move of a proposal, or None if it has none."""
    return next((item for item in list_move_proposals(state) if item.number == number), None)


def is_agreed_successor(genesis: Genesis) -> bool:
    """Return whether a chain continues a consortium's chain, and so may import its decisions."""
    return (
        genesis.chain == AGREED_CHAIN
        and genesis.app_version >= MOVES_SINCE
        and genesis.succession is not None
    )
