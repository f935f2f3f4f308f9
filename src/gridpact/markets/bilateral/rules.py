"""What a genesis file fixes about a market of contracts between two members."""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.core.codec import PositiveQuantity, Quantity, Wire
from gridpact.core.model import SlotPrices, SlotTariff
from gridpact.core.units import QUANTITY_MAX, WH_PER_KWH
from gridpact.ledger.rules.genesis import PAPER_SCORING, Market


class Split(IntEnum):
    """How a member's one reading is split among its contracts of a slot."""

    FIRST = 1
    """Those contracted first are served first."""
    PRO_RATA = 2
    """All in proportion to what was contracted."""


class FineMode(IntEnum):
    """What a fine is reckoned from. In both it grows with the credit that a default costs."""

    SCALED = 1
    """The other side's loss: all of it for 100 points."""
    POINTS = 2
    """The points alone, one of the currency for each, as the paper's formula has it."""


class JointDefault(IntEnum):
    """What two sides pay that both did not keep a contract, beside their fines."""

    SHARED = 1
    """The other's loss, to the members who kept theirs."""
    FREE = 2
    """Nothing, as in the paper: two who agree on a contract that neither keeps lose little."""


class PenaltyRules(Wire, frozen=True):
    """What a member pays who does not keep a contract, beside the other side's loss."""

    fine: FineMode
    fine_permille: Quantity
    """kappa, in thousandths."""
    floor_permille: Quantity
    """Least fine, in thousandths of the loss: who has no credit left pays it all the same."""
    joint_default: JointDefault


class BilateralRules(Wire, frozen=True):
    """How contracts are taken and what becomes of them."""

    contracts_per_slot: PositiveQuantity
    """Most contracts of a member in one slot."""
    handling_fee_nano: Annotated[int, Meta(ge=0, le=2**50)]
    """Paid to the operator by each side of a contract, once."""
    split: Split
    penalties: PenaltyRules
    scored_pair_wh: PositiveQuantity
    """Most energy that counts in scores of what two members contract with each other in a billing
    day."""


PENALTIES = PenaltyRules(FineMode.SCALED, 1000, 100, JointDefault.SHARED)
PAPER_PENALTIES = PenaltyRules(FineMode.POINTS, 1000, 0, JointDefault.FREE)
"""Source: [XIONG23], (32)-(33)."""
DEFAULT_RULES = BilateralRules(
    contracts_per_slot=32,
    handling_fee_nano=0,
    split=Split.FIRST,
    penalties=PENALTIES,
    scored_pair_wh=100 * WH_PER_KWH,
)
PAPER_RULES = msgspec.structs.replace(
    DEFAULT_RULES, penalties=PAPER_PENALTIES, scored_pair_wh=QUANTITY_MAX
)
"""As [XIONG23] has them, which bounds no pair."""


def price_band(tariff: SlotTariff | SlotPrices) -> range:
    """Return the prices at which both sides gain and a default costs the other something.

    Source: [XIONG23], (26)-(31) hold for S < U < B - G.
    """
    highest = tariff.retail_micro_per_kwh - tariff.network_fee_micro_per_kwh
    return range(max(0, tariff.feed_in_micro_per_kwh + 1), highest)


def bilateral_rules(market: Market) -> BilateralRules:
    """Return the market's rules of contracts."""
    if not isinstance(market.rules, BilateralRules):
        raise TypeError(market.market)
    return market.rules


def bilateral_market(
    market: str, slot_length_s: int, rules: BilateralRules = DEFAULT_RULES
) -> Market:
    """Return a market of contracts between two members, for a genesis file."""
    return Market(market, slot_length_s, "bilateral", rules, scores=PAPER_SCORING)


def market_problems(market: Market) -> list[str]:
    """Return what does not fit together in a market's rules."""
    if market.scores is None:
        return [f"market {market.market}: penalties follow scores; add the register scores"]
    return []
