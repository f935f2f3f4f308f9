"""Rolling-horizon market: clear the rest of the day before each period, and execute the first.

With perfect forecasts, the executed plan costs the same as one clearing of the whole day. A
period's transfers are computed in two ways: from the first periods of both plans, as we read (18),
and from the remaining value of trade before and after. Only the second sums to the day's shares.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.microgrids import Column, MicrogridBid, MicrogridTerms
from gridpact.core.quantize import round_half_even
from gridpact.core.units import UWH_PER_KWH
from gridpact.markets.microgrid.demand_steps import advance_bid
from gridpact.markets.microgrid.solver.bargain import MicrogridClearing, clear_microgrids

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray

FLOAT_EXACT_MAX = 2**53


@dataclass(frozen=True, slots=True, eq=False)
class RollingDay:
    """Executed periods of a day with M microgrids and T periods; money is in currency."""

    costs: FloatArray
    """Shape (M, T): costs of the executed periods, before transfers."""
    transfers: FloatArray
    """Transfers as we read (18), shape (M, T): each clearing shares its first period's surplus.

    Source: [AEPS22], after eq. (18).
    """
    worth_transfers: FloatArray
    """Shape (M, T): transfers from the remaining value of trade before and after each period.

    With perfect forecasts they give the same net costs as one clearing of the day. Ours.
    """
    surpluses: FloatArray
    """Shape (T,): first-period surplus of each clearing; negative if trade stores for later."""
    net_sales_kwh: FloatArray
    """Net energy sold to the other microgrids, shape (M, T); negative for purchases."""


def roll(
    terms: MicrogridTerms, bids: Sequence[MicrogridBid], weights: Sequence[float] | None = None
) -> RollingDay:
    """Clear a window period by period, each time from the actual storage contents.

    Raises:
        InputError: as `clear_microgrids`.
        SolveError: no solver reaches the tolerances.

    Source: [AEPS22], section 3: the window shrinks from 24 h to 1 h.
    """
    now = list(bids)
    cleared: list[MicrogridClearing] = []
    for period in range(len(terms.retail_micro_per_kwh)):
        clearing = clear_microgrids(terms.since(period), now, weights)
        contents = clearing.together.plan_kwh[:, 0, Column.CONTENT] * UWH_PER_KWH
        contents_uwh = round_half_even(
            contents, name="content", low=0, high=FLOAT_EXACT_MAX
        ).tolist()
        now = [advance_bid(bid, content) for bid, content in zip(now, contents_uwh, strict=True)]
        cleared.append(clearing)
    costs = np.array([result.together.costs[:, 0] for result in cleared]).T
    alone = np.array([result.disagreement_costs for result in cleared]).T
    ahead = np.append(alone[:, 1:], np.zeros((len(now), 1)), axis=1)
    saved = alone - ahead - costs
    shares = cleared[0].weights
    return RollingDay(
        costs=costs,
        transfers=np.array([result.transfers[:, 0] for result in cleared]).T,
        worth_transfers=shares[:, None] * saved.sum(axis=0) - saved,
        surpluses=np.array([result.period_surpluses[0] for result in cleared]),
        net_sales_kwh=np.array([result.together.net_sales_kwh[:, 0] for result in cleared]).T,
    )
