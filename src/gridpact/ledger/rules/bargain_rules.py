"""Genesis parameters of a microgrid market.

They lie below the market itself because genesis files of version 3 are converted to them.
"""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Name, PositiveQuantity, Quantity, Wire


class BargainWeight(Wire, frozen=True):
    """What share of the common gain a microgrid gets, relative to others."""

    party: Name
    weight: Quantity


class BargainRules(Wire, frozen=True):
    """Rules of a market whose microgrids bargain over a window of slots instead of ordering."""

    gap_ppb: Annotated[int, Meta(ge=1, le=10**6)]
    """How far from the best a clearing may be, in 1e-9 of gross turnover."""
    price_max_micro_per_kwh: PositiveQuantity
    """Most that a bid may state as loss or as a turbine's cost; compensation rests on it."""
    end_micro_per_kwh: Quantity
    """Price of stored energy that is missing after a window."""
    weights: list[BargainWeight]
    """Who is not named has weight 1."""
