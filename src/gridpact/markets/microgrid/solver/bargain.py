"""The weighted Nash bargaining solution for the gains from trade, in closed form.

The weighted product of the gains (C_alone - C_together + y), subject to sum y = 0, is maximal when
each gain is its weight's share of the surplus, so the transfers need no solver. Only transfers and
net costs are unique; plans, pairwise flows and pairwise prices are not.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.model.microgrids import MicrogridBid, MicrogridTerms
from gridpact.markets.microgrid.solver.model import forbid_waste, programme_of
from gridpact.markets.microgrid.solver.prices import pair_prices, proportional_flows
from gridpact.markets.microgrid.solver.solution import Solution, scales
from gridpact.markets.microgrid.solver.solve import (
    minimise_trade,
    solve_alone,
    solve_together,
    solve_without_fee,
)

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from gridpact.core.quantize import FloatArray

SURPLUS_MIN = 1e-10
"""Smallest surplus that solvers can tell from 0, relative to highest price x largest energy."""
IDLE_KWH = 1e-6
"""Net trade below this, a thousandth of a Wh per period, counts as no trade."""


@dataclass(frozen=True, slots=True, eq=False)
class MicrogridClearing:
    """Clearing result of a window with M microgrids and T periods; money is in currency."""

    alone: Solution
    """Stand-alone solution, the disagreement point."""
    together: Solution
    """Joint solution; equal to `alone` if trade gains nothing."""
    weights: FloatArray
    """Each microgrid's share of the surplus, shape (M,); the shares sum to 1."""
    surplus: float
    """Total savings from trade; 0 if they are within the solvers' tolerance."""
    transfers: FloatArray
    """Payments between the microgrids, shape (M, T); positive if received.

    They sum to 0 in each period, and leave each microgrid with its share of the window's surplus.
    """
    prices_middle: FloatArray
    """Shape (T,): midpoint of feed-in and retail, to which pair prices are fitted."""

    @property
    def disagreement_costs(self) -> FloatArray:
        """Shape (M,): cost of the window without trade."""
        costs: FloatArray = self.alone.costs.sum(axis=1)
        return costs

    @property
    def net_costs(self) -> FloatArray:
        """Shape (M,): cost of the window after transfers."""
        costs: FloatArray = (self.together.costs - self.transfers).sum(axis=1)
        return costs

    @property
    def gains(self) -> FloatArray:
        """Each microgrid's gain from trade (its weight times the surplus), shape (M,)."""
        return self.disagreement_costs - self.net_costs

    @property
    def period_surpluses(self) -> FloatArray:
        """Shape (T,): savings from trade in each period.

        Storage shifts savings between periods, so a value can be negative. All microgrids then
        share that period's loss by their weights.
        """
        saved: FloatArray = (self.alone.costs - self.together.costs).sum(axis=0)
        return saved

    @property
    def paid_without_trade(self) -> NDArray[np.bool_]:
        """Whether a microgrid has a transfer in a period without trading, shape (M, T)."""
        idle = np.abs(self.together.net_sales_kwh) <= IDLE_KWH
        limit = 1e-9 * max(float(np.abs(self.transfers).max()), 1e-9)
        flags: NDArray[np.bool_] = idle & (np.abs(self.transfers) > limit)
        return flags

    def flows_kwh(self, period: int) -> FloatArray:
        """Pro-rata energy flows from each seller (row) to each buyer (column), shape (M, M)."""
        return proportional_flows(self.together.net_sales_kwh[:, period])

    def pair_prices(self, period: int) -> tuple[FloatArray, FloatArray]:
        """Return prices (M, M), NaN without flow, and the remaining side payments (M,).

        They are for reporting only, because many prices give the same transfers; see
        `prices.pair_prices`.
        """
        return pair_prices(
            self.flows_kwh(period), self.transfers[:, period], float(self.prices_middle[period])
        )


def clear_microgrids(
    terms: MicrogridTerms,
    bids: Sequence[MicrogridBid],
    weights: Sequence[float] | None = None,
) -> MicrogridClearing:
    """Clear a window: find the least-cost plan and the transfers between the microgrids.

    Args:
        weights: bargaining power, one positive number for each; equal by default.

    Raises:
        InputError: the terms, bids or weights are invalid; all problems are listed.
        SolveError: no solver reaches the tolerances.

    Source: [AEPS22], eqs. (13)-(18). Ours: the closed form of (18); weights; transfers of periods
    by the same rule, which (18), as we read it, does not define where a period's part of the
    surplus is negative.
    """
    shares = _shares(weights, len(bids))
    programme = programme_of(terms, bids)
    has_fee = terms.fee_per_side_micro_per_kwh != 0
    if not has_fee:
        # This pays for the second solve. With a fee, it would only pick another of the best plans.
        programme = forbid_waste(programme)
    apart = solve_alone(programme)
    together = solve_together(programme) if has_fee else solve_without_fee(programme)
    surplus = apart.cost - together.cost
    price, energy = scales(programme)
    if surplus <= apart.slack + together.slack + SURPLUS_MIN * price * energy:
        surplus, together = 0.0, apart
    elif not has_fee:  # A fee already rules out trade that saves nothing.
        together = minimise_trade(programme, together)
    saved = apart.costs - together.costs
    return MicrogridClearing(
        alone=apart,
        together=together,
        weights=shares,
        surplus=surplus,
        transfers=shares[:, None] * saved.sum(axis=0) - saved,
        prices_middle=np.array(
            [
                (retail + feed_in) / 2e6
                for retail, feed_in in zip(
                    terms.retail_micro_per_kwh, terms.feed_in_micro_per_kwh, strict=True
                )
            ]
        ),
    )


def _shares(weights: Sequence[float] | None, microgrids: int) -> FloatArray:
    """Normalise the weights so that they sum to 1.

    Raises:
        InputError: there is not exactly one positive weight per microgrid.
    """
    if weights is None:
        return np.full(microgrids, 1.0 / max(microgrids, 1))
    given = np.array(weights, np.float64)
    if given.shape != (microgrids,):
        message = f"has {given.size} numbers for {microgrids} microgrids; give one for each"
        raise InputError([Problem("weights", message)])
    problems = [
        Problem(f"weights[{number}]", f"{weight!r} is not a positive number; correct it")
        for number, weight in enumerate(given.tolist())
        if not 0.0 < weight < np.inf
    ]
    if problems:
        raise InputError(problems)
    shares: FloatArray = given / given.sum()
    return shares
