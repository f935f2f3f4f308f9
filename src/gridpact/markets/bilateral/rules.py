"""Genesis parameters of the bilateral market."""

from enum import IntEnum
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.core.codec import PositiveQuantity, Quantity, Wire
from gridpact.core.model import SlotPrices, SlotTariff
from gridpact.core.units import QUANTITY_MAX, WH_PER_KWH
from gridpact.ledger.rules.genesis import PAPER_SCORING, Market

PRICE_MAX = 2000
"""Highest tariff for settling a contract file, in currency per kWh."""
NETTING_SINCE = 11
"""First version of the rules that nets the parties' shortfalls, and shares fines in one pool."""


class Split(IntEnum):
    """How a member's one reading is split among its contracts of a slot."""

    FIRST = 1
    """Earlier contracts are served first."""
    PRO_RATA = 2
    """All contracts are served in proportion to their energy."""


class FineMode(IntEnum):
    """Basis of a fine. In both modes the fine grows with the credit lost through defaults."""

    SCALED = 1
    """The fine is the counterparty's loss times the lost credit points, divided by 100."""
    POINTS = 2
    """The fine is one currency unit per lost credit point: one reading of [XIONG23], (32)."""


class JointDefault(IntEnum):
    """Payment, in addition to fines, when both parties default on a contract."""

    SHARED = 1
    """Each pays the other's loss to the members who fulfilled their contracts."""
    FREE = 2
    """The party that lacks more pays damages for the difference, and before rules 11 nothing, as
    in the paper. Two parties that collude to default lose little."""


class PenaltyRules(Wire, frozen=True):
    """Penalties that a defaulting member pays in addition to the counterparty's loss."""

    fine: FineMode
    fine_permille: Quantity
    """Factor that scales the fine, in thousandths."""
    floor_permille: Quantity
    """Minimum fine, in thousandths of the loss; it applies even with no credit left to lose."""
    joint_default: JointDefault


class BilateralRules(Wire, frozen=True):
    """Rules for accepting, settling and scoring contracts."""

    contracts_per_slot: PositiveQuantity
    """Maximum number of a member's contracts in one slot."""
    handling_fee_nano: Annotated[int, Meta(ge=0, le=2**50)]
    """Paid to the operator by each side of a contract, once."""
    split: Split
    penalties: PenaltyRules
    scored_pair_wh: PositiveQuantity
    """Maximum contracted energy of one pair of members per billing day that counts in scores."""


PENALTIES = PenaltyRules(FineMode.SCALED, 1000, 100, JointDefault.SHARED)
PAPER_PENALTIES = PenaltyRules(FineMode.POINTS, 1000, 0, JointDefault.FREE)
"""Our reading of [XIONG23], (32)-(33), in which each lost credit point costs one currency unit.

Our copy has lost all brackets, so the lost points may multiply the loss instead. That reading is
`FineMode.SCALED` with a factor of 100.
"""
DEFAULT_RULES = BilateralRules(
    contracts_per_slot=32,
    handling_fee_nano=0,
    split=Split.FIRST,
    penalties=PENALTIES,
    scored_pair_wh=100 * WH_PER_KWH,
)
"""The defaults of a scenario of version 1."""
COMMUNITY_RULES = msgspec.structs.replace(
    DEFAULT_RULES, penalties=msgspec.structs.replace(PENALTIES, joint_default=JointDefault.FREE)
)
"""The defaults elsewhere. Energy that both parties lack has harmed neither of them."""
PAPER_RULES = msgspec.structs.replace(
    DEFAULT_RULES, penalties=PAPER_PENALTIES, scored_pair_wh=QUANTITY_MAX
)
"""Our reading of the rules of [XIONG23], which has no cap per pair."""


def price_band(tariff: SlotTariff | SlotPrices) -> range:
    """Return the prices at which both parties gain and a default causes the other a loss.

    Ours: the band S < U < B - G, derived from [XIONG23], (26)-(33).
    """
    highest = tariff.retail_micro_per_kwh - tariff.network_fee_micro_per_kwh
    return range(max(0, tariff.feed_in_micro_per_kwh + 1), highest)


def bilateral_rules(market: Market) -> BilateralRules:
    """Return the rules of a bilateral market."""
    if not isinstance(market.rules, BilateralRules):
        raise TypeError(market.market)
    return market.rules


def bilateral_market(
    market: str, slot_length_s: int, rules: BilateralRules = DEFAULT_RULES
) -> Market:
    """Return the definition of a bilateral market for a genesis file."""
    return Market(market, slot_length_s, "bilateral", rules, scores=PAPER_SCORING)


def market_problems(market: Market) -> list[str]:
    """Return the inconsistencies in a market's rules."""
    if market.scores is None:
        return [f"market {market.market}: penalties depend on scores; add the scores register"]
    return []
