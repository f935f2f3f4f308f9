"""Components of a participant's score and their weights.

Values are integers in millionths of a point, from 0 to 100 points, so all replicas round alike.
"""

from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.core.codec import Natural, Wire
from gridpact.core.errors import InvariantError
from gridpact.core.units import PERMILLE, floor_divide

POINT_MICRO = 1_000_000
"""Millionths in a point."""
SCORE_MAX_MICRO = 100 * POINT_MICRO

PartMicro = Annotated[int, Meta(ge=0, le=SCORE_MAX_MICRO)]
"""A score component in millionths of a point."""
Permille = Annotated[int, Meta(ge=0, le=PERMILLE)]


class ScoreParts(Wire, frozen=True):
    """The stored components of one participant's score.

    Source: [XIONG23], eq. (2), (8)-(13); the field descriptions give the paper's symbols.
    """

    credit_micro: PartMicro
    """W_a: credit for fulfilling contracts."""
    volume_micro: PartMicro
    """W_d: traded volume of the last round."""
    participation_micro: PartMicro
    """W_g: consensus participation, from acknowledgements that were part of a quorum."""
    certificates_micro: PartMicro
    """W_gc: share of all green certificates."""
    carbon_micro: PartMicro | None
    """W_ce: allowances left in the last closed cycle; None without a quota."""
    transmissions: Natural
    """C_t: deliveries of a generator so far."""
    line_faults: Natural
    """C_b: number of those deliveries that had a line fault."""

    @property
    def lines_micro(self) -> int:
        """W_b = 100 (C_t - C_b) / C_t. Source: [XIONG23], eq. (23). Ours: 0 when C_t = 0."""
        if not self.transmissions:
            return 0
        successful = self.transmissions - self.line_faults
        return floor_divide(SCORE_MAX_MICRO * successful, self.transmissions)


def first_parts(*, has_quota: bool) -> ScoreParts:
    """Return a new participant's reputation score: all components 0, carbon only with a quota."""
    return ScoreParts(0, 0, 0, 0, 0 if has_quota else None, 0, 0)


class Factors(Wire, frozen=True):
    """Weights of the score components in permille, which sum to at most 1000."""

    credit_permille: Permille
    """Weight alpha of W_a."""
    volume_permille: Permille
    """Weight beta of W_d."""
    participation_permille: Permille
    """Weight gamma of W_g."""
    certificates_permille: Permille
    """Weight eta of W_gc."""
    carbon_permille: Permille
    """Weight mu of W_ce."""
    lines_permille: Permille
    """Weight lambda of W_b; 0 for consumers."""

    @property
    def sum_permille(self) -> int:
        """Sum of all six weights."""
        return sum(msgspec.structs.astuple(self))


GENERATOR_FACTORS = Factors(200, 200, 300, 100, 100, 100)
CONSUMER_FACTORS = Factors(200, 200, 300, 100, 200, 0)
"""Source: [XIONG23], section 5.2, with gamma = 0.3 as in its timing study; both sum to 1."""


def score_micro(parts: ScoreParts, factors: Factors) -> int:
    """Compute the score W in millionths of a point, from 0 to 100 points.

    Without a quota, the other weights are scaled up proportionally to keep the same total.

    >>> full = ScoreParts(*[SCORE_MAX_MICRO] * 4, None, 1, 0)
    >>> score_micro(full, GENERATOR_FACTORS)
    100000000

    Source: [XIONG23], eq. (8)-(13). Ours: participants without a quota, which the paper omits.
    """
    total_permille = factors.sum_permille
    if total_permille > PERMILLE:
        raise InvariantError(f"factors sum to {total_permille} thousandths; at most {PERMILLE}")
    counted = total_permille - (factors.carbon_permille if parts.carbon_micro is None else 0)
    if counted == 0:
        return 0
    weighted = (
        factors.credit_permille * parts.credit_micro
        + factors.volume_permille * parts.volume_micro
        + factors.participation_permille * parts.participation_micro
        + factors.certificates_permille * parts.certificates_micro
        + factors.carbon_permille * (parts.carbon_micro or 0)
        + factors.lines_permille * parts.lines_micro
    )
    # A single floor division at the end keeps the rounding error below one millionth of a point.
    return floor_divide(weighted * total_permille, counted * PERMILLE)


def member_score_micro(parts: ScoreParts, participation_permille: int = 0) -> int:
    """Return a member's score, as a generator if it has ever delivered, else as a consumer.

    Args:
        participation_permille: weight gamma; 0 if participation is not reported.

    Ours: the classification of prosumers.
    """
    factors = GENERATOR_FACTORS if parts.transmissions else CONSUMER_FACTORS
    counted = msgspec.structs.replace(factors, participation_permille=participation_permille)
    return score_micro(parts, counted)
