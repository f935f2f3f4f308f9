"""Genesis parameters of a microgrid market.

They are defined here, in a lower layer than the market, because version 3 genesis files are
converted to them.
"""

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Name, PositiveQuantity, Quantity, Wire


class BargainWeight(Wire, frozen=True):
    """A microgrid's bargaining power: its relative share of the joint surplus."""

    party: Name
    weight: Quantity


class BargainRules(Wire, frozen=True):
    """Rules of a market that clears by bargaining between microgrids over a window of slots."""

    gap_ppb: Annotated[int, Meta(ge=1, le=10**6)]
    """Maximum optimality gap of a clearing, in parts per billion of gross turnover."""
    price_max_micro_per_kwh: PositiveQuantity
    """Maximum loss or turbine cost that a bid may state; compensation is based on it."""
    end_micro_per_kwh: Quantity
    """Price of a shortfall in stored energy at the end of a window."""
    weights: list[BargainWeight]
    """Bargaining weights; unlisted microgrids have weight 1."""
