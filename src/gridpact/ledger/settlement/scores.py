"""Participant scores for contract fulfilment, volume, consensus participation and green energy.

Pure functions update all participants' components at the moments that the paper defines: after
metering, after a settlement round, at periodic decay, and after a carbon cycle. A score ranks
participants and distributes money; voting weights are derived from it elsewhere.

Participants are processed in id order and all divisions round down, so all replicas agree exactly.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import msgspec

from gridpact.core.errors import InvariantError, invariant
from gridpact.core.units import PERMILLE, floor_divide
from gridpact.ledger.settlement.score_parts import POINT_MICRO, SCORE_MAX_MICRO, ScoreParts

Board = Mapping[str, ScoreParts]
"""Score components of every participant, by id."""


@dataclass(frozen=True, slots=True)
class ScoreRules:
    """Parameters of the score formulas. Source: [XIONG23], section 5.2."""

    smallest_permille: int = 500
    """phi in 0..999: share of the smallest volume that is subtracted before comparing volumes."""
    step_micro: int = POINT_MICRO
    """omega, in millionths of a point: the asymptotic reward for one acknowledgement."""
    decay_every: int = 30
    """l: number of settlement rounds between decays."""
    decay_micro: int = 951_229
    """exp(-delta) in millionths, for delta = 0.05."""
    tolerance_permille: int = 0
    """tau: share of the contracted energy that may be missing without a default. Ours."""

    def __post_init__(self) -> None:
        """Check that the parameters keep the formulas in range."""
        invariant(0 <= self.smallest_permille < PERMILLE, "phi is in 0..999 thousandths")
        invariant(0 <= self.step_micro <= SCORE_MAX_MICRO, "omega is in 0..100 points")
        invariant(self.decay_every >= 1, "decay comes every l >= 1 rounds")
        invariant(0 <= self.decay_micro <= POINT_MICRO, "decay keeps 0..1 of a part")
        invariant(0 <= self.tolerance_permille <= PERMILLE, "tau is in 0..1000 thousandths")


PAPER_RULES = ScoreRules()


class Delivery(NamedTuple):
    """The metered delivery of one contract on both sides. Source: [XIONG23], section 2.2."""

    seller: str
    buyer: str
    contracted_wh: int
    """Contracted energy, net of curtailment."""
    given_wh: int
    """E_a of the seller: its metered export attributed to this contract."""
    taken_wh: int
    """E_a of the buyer: its metered import attributed to this contract."""
    failed: bool = False
    """Whether a line fault affected the delivery."""
    seller_excess_wh: int = 0
    """This contract's share of the seller's metered export in excess of its announced energy."""
    buyer_excess_wh: int = 0
    """The same for the buyer's import. Only the composite score of [WANG24] counts an excess."""


def share_excess_wh(contracted_wh: int, metered_wh: int, announced_wh: int) -> int:
    """Return a contract's share of the energy that a meter counted beyond the announced energy.

    >>> share_excess_wh(200, metered_wh=1500, announced_wh=1000)
    100
    """
    return floor_divide(contracted_wh * max(0, metered_wh - announced_wh), max(1, announced_wh))


@dataclass(frozen=True, slots=True)
class CarbonPosition:
    """A participant's allowances and emissions in a closed cycle, all in one unit of mass."""

    quota: int
    bought: int
    sold: int
    emitted: int
    """Verified emissions."""

    @property
    def left(self) -> int:
        """A_ce, the remaining allowances; negative if emissions were not covered.

        Source: [XIONG23], eq. (22). Ours: sold allowances are subtracted.
        """
        return self.quota + self.bought - self.sold - self.emitted


@dataclass(slots=True)
class _Volume:
    """One participant's deals of a round."""

    contracted_wh: int = 0
    delivered_wh: int = 0
    """Sum of min(E_a, E_c), so over-delivery in one deal never offsets a shortfall in another."""

    def add(self, contracted_wh: int, metered_wh: int) -> None:
        self.contracted_wh += contracted_wh
        self.delivered_wh += min(contracted_wh, metered_wh)


def after_trades(
    board: Board,
    deals: Sequence[Delivery],
    line_faults: Mapping[str, int],
    rules: ScoreRules = PAPER_RULES,
) -> dict[str, ScoreParts]:
    """Update the credit, volume and line scores (W_a, W_d, W_b) from a round's metered deals.

    Args:
        board: current components; it must contain every party to the deals.
        deals: all deals of the round, in any order. Deals of 0 Wh are skipped.
        line_faults: number of deliveries with a line fault in this round, by generator.

    Source: [XIONG23], eq. (14)-(18), (23). Ours: a participant with several deals is scored once on
    their sums; E_c,tot counts each deal once, so the sellers' shares and the buyers' shares each
    sum to 1; a participant without trades keeps its credit and has no volume.
    """
    volumes: dict[str, _Volume] = {}
    counts: dict[str, int] = {}
    for deal in deals:
        metered = (deal.given_wh, deal.taken_wh)
        # `invariant` would format its message for every deal, which costs more than the scores.
        if min(deal.contracted_wh, *metered) < 0:
            raise InvariantError(f"energy below 0 in {deal}")
        if deal.seller not in board or deal.buyer not in board:
            raise InvariantError(f"no score for a party of {deal}")
        if deal.seller == deal.buyer:
            raise InvariantError(f"one party on both sides of {deal}")
        if deal.contracted_wh == 0:
            continue
        counts[deal.seller] = counts.get(deal.seller, 0) + 1
        for name, metered_wh in zip((deal.seller, deal.buyer), metered, strict=True):
            volumes.setdefault(name, _Volume()).add(deal.contracted_wh, metered_wh)
    total_wh = sum(deal.contracted_wh for deal in deals)
    largest_wh = max((volume.contracted_wh for volume in volumes.values()), default=0)
    smallest_wh = min((volume.delivered_wh for volume in volumes.values()), default=0)
    after = {}
    for name in sorted(board):
        parts, volume = board[name], volumes.get(name, _Volume())
        sent = counts.get(name, 0)
        failed = min(sent, _natural(line_faults.get(name, 0), name))
        after[name] = msgspec.structs.replace(
            parts,
            credit_micro=_credit_micro(parts.credit_micro, volume, total_wh, rules),
            volume_micro=_volume_micro(volume, largest_wh, smallest_wh, rules),
            transmissions=parts.transmissions + sent,
            line_faults=parts.line_faults + failed,
        )
    return after


def is_default(contracted_wh: int, delivered_wh: int, rules: ScoreRules = PAPER_RULES) -> bool:
    """Return whether a participant's shortfall in a round exceeds the tolerance."""
    shortfall_wh = contracted_wh - delivered_wh
    return PERMILLE * shortfall_wh > rules.tolerance_permille * contracted_wh


def _credit_micro(before_micro: int, volume: _Volume, total_wh: int, rules: ScoreRules) -> int:
    """Return a participant's contract fulfilment score W_a after a settlement round.

    Source: [XIONG23], eq. (14)-(17). Ours: the upper limit is 100, where our copy of section 5.2
    reads zero; over-delivery is not a default.
    """
    contracted_wh = volume.contracted_wh
    if contracted_wh == 0:
        return before_micro
    if not is_default(contracted_wh, volume.delivered_wh, rules):
        headroom_micro = SCORE_MAX_MICRO - before_micro
        return before_micro + floor_divide(headroom_micro * contracted_wh, total_wh)
    return floor_divide(before_micro * volume.delivered_wh, contracted_wh)


def _volume_micro(volume: _Volume, largest_wh: int, smallest_wh: int, rules: ScoreRules) -> int:
    """Return a participant's traded volume score W_d for a settlement round.

    Source: [XIONG23], eq. (18). Ours: 0 for a participant without trades, and for all participants
    if nothing was traded.
    """
    offset = rules.smallest_permille * smallest_wh
    span = PERMILLE * largest_wh - offset
    if volume.contracted_wh == 0 or span == 0:
        return 0
    return floor_divide(SCORE_MAX_MICRO * (PERMILLE * volume.delivered_wh - offset), span)


def after_round(
    board: Board,
    *,
    round_number: int,
    leader: str,
    acknowledged: Collection[str],
    rules: ScoreRules = PAPER_RULES,
) -> dict[str, ScoreParts]:
    """Raise the participation score W_g of a round's quorum, then apply any decay that is due.

    Args:
        round_number: settlement round k >= 1, not a block height.
        leader: leader of the round, which is not credited.
        acknowledged: validators whose acknowledgements completed the quorum or came earlier, as
            reported in a signed transaction. Those without a score are ignored.

    Source: [XIONG23], eq. (19), (24), (25). Ours: the increment omega (k + 1) / k, where our copy
    reads "wk+1k"; decay is applied after the increment of the same round.
    """
    invariant(round_number >= 1, f"settlement rounds count from 1, not {round_number}")
    step_micro = floor_divide(rules.step_micro * (round_number + 1), round_number)
    due = round_number % rules.decay_every == 0
    retention_micro = rules.decay_micro if due else POINT_MICRO
    credited = set(acknowledged) - {leader}
    after = {}
    for name in sorted(board):
        parts = board[name]
        gained_micro = step_micro if name in credited else 0
        participation_micro = min(SCORE_MAX_MICRO, parts.participation_micro + gained_micro)
        after[name] = msgspec.structs.replace(
            parts,
            credit_micro=floor_divide(parts.credit_micro * retention_micro, POINT_MICRO),
            participation_micro=floor_divide(participation_micro * retention_micro, POINT_MICRO),
        )
    return after


def after_certificates(board: Board, held: Mapping[str, int]) -> dict[str, ScoreParts]:
    """Update the certificate score W_gc after certificates were issued, traded or retired.

    Args:
        held: unexpired certificates by owner, either active or retired for its own use. Sold
            certificates count only for the buyer.

    Source: [XIONG23], eq. (20). Ours: 0 for all if there are none. Shares are rounded down, so
    their sum may fall short of 100 points by up to one millionth per participant.
    """
    total = sum(_natural(held[name], name) for name in held if name in board)
    after = {}
    for name in sorted(board):
        share_micro = floor_divide(SCORE_MAX_MICRO * held.get(name, 0), total) if total else 0
        after[name] = msgspec.structs.replace(board[name], certificates_micro=share_micro)
    return after


def after_cycle(board: Board, positions: Mapping[str, CarbonPosition]) -> dict[str, ScoreParts]:
    """Update each participant's carbon score W_ce after a carbon cycle has closed.

    Args:
        positions: positions of all participants with a quota.

    Source: [XIONG23], eq. (21), (22). Ours: 0 for all if all positions are equal; without a quota
    the component is absent and its weight goes to the others (`score_micro`).
    """
    left = {name: positions[name].left for name in sorted(board) if name in positions}
    minimum, span = _range(left.values())
    after = {}
    for name in sorted(board):
        carbon_micro = None
        if name in left:
            above = left[name] - minimum
            carbon_micro = floor_divide(SCORE_MAX_MICRO * above, span) if span else 0
        after[name] = msgspec.structs.replace(board[name], carbon_micro=carbon_micro)
    return after


def _range(values: Iterable[int]) -> tuple[int, int]:
    """Return the minimum and the spread (maximum minus minimum)."""
    ordered = sorted(values)
    return (ordered[0], ordered[-1] - ordered[0]) if ordered else (0, 0)


def _natural(count: int, name: str) -> int:
    invariant(count >= 0, f"a count of {count} for {name}")
    return count
