"""The transactions of governance, and the proposals that they leave in the state."""

from enum import IntEnum
from typing import Annotated, Literal

from msgspec import Meta

from gridpact.core.codec import Name, Natural, PositiveQuantity, PublicKey, Wire, encode, sha256
from gridpact.ledger.rules.genesis import Seat
from gridpact.ledger.rules.terms import MarketTerms, StateReader, TermsHistory, terms_key

PROPOSALS = "proposals"


class RoleChange(Wire, frozen=True):
    """Grants or revokes a role. Validators, members and meters get theirs by admission."""

    party: Name
    role: Literal[1, 2, 8, 64, 128, 256, 512, 1024, 2048]
    granted: Literal[0, 1]


class KeyChange(Wire, frozen=True):
    """Replaces the lost or stolen key of a validator or of another party that is no member."""

    party: Name
    public_key: PublicKey


class Admission(Wire, frozen=True):
    """Admits a validator as a new party."""

    seat: Seat
    public_key: PublicKey
    """Public key with which the new validator's party signs votes on proposals and duties."""

    def compute_fingerprint(self) -> str:
        """Return a short hash of all keys and the address, which people compare by telephone."""
        digits = sha256(encode(self)).hex()
        return " ".join(digits[start : start + 4] for start in range(0, 24, 4))


class Changes(Wire, frozen=True):
    """The changes of a proposal, which are applied atomically."""

    terms: list[MarketTerms]
    """New terms in chronological order; each replaces those that start on its day or later."""
    roles: list[RoleChange]
    keys: list[KeyChange]
    admit: list[Admission]
    remove: list[Name]
    rules: Natural
    """The next version of the rules, or 0 to keep the current one."""

    @property
    def changes_seats(self) -> bool:
        """Whether validators are admitted or removed."""
        return bool(self.admit or self.remove)


NO_CHANGES = Changes([], [], [], [], [], 0)


class Propose(Wire, frozen=True):
    """Opens a proposal with the sender's approval."""

    changes: Changes
    effective_s: Natural
    """Header time from which the proposal may be enacted."""
    expires_s: Natural
    """Header time from which it can be neither approved nor enacted."""
    reason: Annotated[str, Meta(max_length=200)]
    """The proposer's explanation, which is public and permanent."""


class Vote(Wire, frozen=True):
    """Approves or rejects an open proposal, replacing the sender's earlier vote."""

    number: PositiveQuantity
    approves: Literal[0, 1]


class Enact(Wire, frozen=True):
    """Puts an approved proposal into effect."""

    number: PositiveQuantity
    changes: Changes
    """A copy of the proposed changes, so that an audit without payloads can follow them."""


class TakeSeat(Wire, frozen=True):
    """Declares that an admitted validator has caught up, which gives it its vote."""

    phase: Natural
    """Number of the last barrier in the sender's own ledger."""


class ProposalStatus(IntEnum):
    """The status of a proposal. One that expires keeps the status OPEN."""

    OPEN = 0
    ENACTED = 1
    REJECTED = 2
    WITHDRAWN = 3
    SUPERSEDED = 4
    """Another proposal changed the market terms or the fees first, and this one would undo that."""


class ChangeProposal(Wire, frozen=True):
    """A proposal with its votes."""

    number: PositiveQuantity
    proposer: Name
    request: Propose
    approvals: list[Name]
    rejections: list[Name]
    """Validators that have rejected the proposal, sorted by name like `approvals`."""
    outcome: ProposalStatus
    replaced_terms: list[MarketTerms]
    """The terms that the proposal would replace, as they were when it was made."""

    def is_open(self, time_s: int) -> bool:
        """Return whether the proposal can still be approved or enacted."""
        return self.outcome == ProposalStatus.OPEN and time_s < self.request.expires_s


class Proposals(Wire, frozen=True):
    """The open and the recent proposals in the order of their numbers, which start at 1."""

    proposals: list[ChangeProposal]


def list_proposals(state: StateReader) -> list[ChangeProposal]:
    """Return the open and the recent proposals, oldest first."""
    stored = state.get(PROPOSALS, Proposals)
    return [] if stored is None else stored.proposals


def find_proposal(state: StateReader, number: int) -> ChangeProposal | None:
    """Return an open or recent proposal, or None."""
    return next((item for item in list_proposals(state) if item.number == number), None)


def list_replaced_terms(state: StateReader, changes: Changes) -> list[MarketTerms]:
    """Return the terms in force on the first day of the proposed ones, and all later terms."""
    if not changes.terms:
        return []
    first = changes.terms[0]
    if (history := state.get(terms_key(first.market), TermsHistory)) is None:
        return []
    return history.terms[history.terms.index(history.at(first.start_s)) :]
