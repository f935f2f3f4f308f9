"""The components of a member's scores, with their weights and an explanation of each."""

from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.core.text.translation import Message
from gridpact.core.units import PERMILLE
from gridpact.ledger.rules.keys import composite_key, score_key
from gridpact.ledger.scores.scoring import NEW_MEMBER
from gridpact.ledger.settlement.composite_score import (
    REPUTATION_PERMILLE,
    CompositeParts,
    composite_micro,
)
from gridpact.ledger.settlement.score_parts import SCORE_MAX_MICRO, ScoreParts, member_score_micro

if TYPE_CHECKING:
    from gridpact.operations.view import LedgerView

_TEXTS = {
    "credit": (
        Message("Reliability"),
        Message("Rises on each day with fulfilled contracts, and falls with the missing share."),
    ),
    "volume": (
        Message("Trading volume"),
        Message("Fulfilled energy of the last final day, compared with the largest trader's."),
    ),
    "participation": (
        Message("Confirmed blocks"),
        Message("Counts only for members that run a validator."),
    ),
    "certificates": (
        Message("Green certificates"),
        Message("Share of all valid certificates in the community."),
    ),
    "carbon": (
        Message("Remaining allowances"),
        Message("Allowances left in the last cycle, compared with the other members'."),
    ),
    "lines": (
        Message("Deliveries without a line fault"),
        Message("Counts only for members that have sold energy."),
    ),
    "reputation": (
        Message("Accuracy"),
        Message("How closely the meter matched the contracts on the last day with trades."),
    ),
    "amount": (
        Message("Trading volume"),
        Message("Fulfilled energy of that day, between the smallest and the largest trader's."),
    ),
}


class ScorePart(NamedTuple):
    """A component of a score. All points are in millionths."""

    name: str
    label: Message
    explanation: Message
    value_micro: int
    """The component's own value, from 0 to 100 points."""
    max_micro: int
    """Points that it adds to the score at a value of 100."""

    @property
    def points_micro(self) -> int:
        """Points that it adds to the score."""
        return self.value_micro * self.max_micro // SCORE_MAX_MICRO


class Score(NamedTuple):
    """A score in millionths of a point, with the components that count for the member."""

    points_micro: int
    parts: list[ScorePart]

    @property
    def max_micro(self) -> int:
        """The score of a member with a value of 100 in every component."""
        return sum(part.max_micro for part in self.parts)


def read_score(view: LedgerView, member: str) -> Score:
    """Return a member's score by [XIONG23], which is 0 until it has traded."""
    market = view.genesis.markets[0]
    stored = view.get(score_key(member, market.market), ScoreParts) or NEW_MEMBER
    participation = market.scores.participation_permille if market.scores else 0
    values = {
        "credit": stored.credit_micro,
        "volume": stored.volume_micro,
        "participation": stored.participation_micro,
        "certificates": stored.certificates_micro,
        "carbon": stored.carbon_micro,
        "lines": stored.lines_micro,
    }
    # The ledger's own formula gives each weight, as the score of that component alone.
    carbon_micro = None if stored.carbon_micro is None else 0
    nothing = ScoreParts(0, 0, 0, 0, carbon_micro, stored.transmissions, stored.transmissions)
    parts = []
    for name, value_micro in values.items():
        if value_micro is not None:
            change = {"line_faults": 0} if name == "lines" else {f"{name}_micro": SCORE_MAX_MICRO}
            if max_micro := member_score_micro(replace(nothing, **change), participation):
                parts.append(ScorePart(name, *_TEXTS[name], value_micro, max_micro))
    return Score(member_score_micro(stored, participation), parts)


def read_composite_score(view: LedgerView, member: str) -> Score | None:
    """Return a member's score by [WANG24], if delegates are elected and it had contracts."""
    stored = view.get(composite_key(member, view.genesis.markets[0].market), CompositeParts)
    if stored is None:
        return None
    max_micro = SCORE_MAX_MICRO * REPUTATION_PERMILLE // PERMILLE
    parts = [
        ScorePart("reputation", *_TEXTS["reputation"], stored.reputation_micro, max_micro),
        ScorePart("amount", *_TEXTS["amount"], stored.amount_micro, SCORE_MAX_MICRO - max_micro),
    ]
    return Score(composite_micro(stored), parts)
