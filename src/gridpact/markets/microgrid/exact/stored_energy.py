"""The value of the stored energy that a joint plan's first period adds or takes away.

A microgrid's saving in a slot is its cheapest cost alone from now, less the slot's joint cost, less
its cheapest cost alone from the content that the slot leaves. If the stand-alone plan leaves the
same content, the rest of that plan is the last of these. Otherwise a *later plan* proves it.

Ours: as we read [AEPS22], eq. (18), it compares only the first periods' costs.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, cast

import numpy as np
from msgspec.structs import asdict

from gridpact.core.model.microgrids import (
    Certificate,
    Column,
    MicrogridBid,
    MicrogridTerms,
    Row,
    StorageCertificate,
)
from gridpact.core.units import UWH_PER_WH
from gridpact.markets.microgrid.demand_steps import advance_bid
from gridpact.markets.microgrid.exact.account import Solution, account_of
from gridpact.markets.microgrid.exact.array_codec import pack, unpack
from gridpact.markets.microgrid.exact.bargain import savings_pico
from gridpact.markets.microgrid.exact.bound import dual_limit, storage_bounds_pico
from gridpact.markets.microgrid.exact.certificate import is_within_gap, rounding_pico, solutions_of
from gridpact.markets.microgrid.exact.dispatch import build_dispatch_problem
from gridpact.markets.microgrid.exact.plan import exact_sums
from gridpact.markets.microgrid.exact.verdicts import ClearingVerdict
from gridpact.markets.microgrid.exact.window import Window, unbounded_window, without_trade

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray


class LaterPlans:
    """The later plans that a certificate needs, which must have passed `verify`."""

    def __init__(
        self, terms: MicrogridTerms, bids: Sequence[MicrogridBid], certificate: Certificate
    ) -> None:
        self._certificate = certificate
        self._whole = unbounded_window(terms, bids)
        solutions = cast("tuple[Solution, Solution]", solutions_of(self._whole, certificate))
        self._together, self._alone = solutions
        left_uwh, alone_uwh = (solution.plan[Column.CONTENT, :, 0] for solution in solutions)
        has_later_periods = self._whole.periods > 1
        self._rows = np.flatnonzero(left_uwh != alone_uwh).tolist() if has_later_periods else []
        self.window: Window | None = None
        """The later periods of the microgrids that need a plan, if there are any."""
        if self._rows:
            later = [advance_bid(bids[row], int(left_uwh[row])) for row in self._rows]
            self.window = without_trade(unbounded_window(terms.since(1), later))

    def certify(self, solution: Solution) -> StorageCertificate:
        """Return the certificate with a solution of `window`."""
        charge_wh = solution.plan[Column.CHARGE] - solution.plan[Column.DISCHARGE]
        duals = solution.duals[Row.STORED].clip(-dual_limit(self._whole), 0)
        return StorageCertificate(
            **asdict(self._certificate),
            later_plan=pack(charge_wh[np.newaxis]),
            later_duals=pack(duals[np.newaxis]),
        )

    def verify(self, gap_ppb: int) -> list[int] | ClearingVerdict:
        """Return each microgrid's saving of the first period in pico, or the failed check."""
        later_pico = self._verify_costs(gap_ppb)
        if isinstance(later_pico, ClearingVerdict):
            return later_pico
        alone = account_of(without_trade(self._whole), self._alone)
        before_pico = list(alone.first_costs)
        for row, cost_pico in zip(self._rows, later_pico, strict=True):
            before_pico[row] = alone.costs[row] - cost_pico
        return savings_pico(before_pico, account_of(self._whole, self._together).first_costs)

    def _verify_costs(self, gap_ppb: int) -> list[int] | ClearingVerdict:
        window, proof = self.window, self._certificate
        if not isinstance(proof, StorageCertificate):
            return [] if window is None else ClearingVerdict.SHAPE_WRONG
        if window is None:
            return ClearingVerdict.SHAPE_WRONG
        shape = (1, window.microgrids, window.periods)
        plan, duals = unpack(proof.later_plan, shape), unpack(proof.later_duals, shape)
        if plan is None or duals is None:
            return ClearingVerdict.SHAPE_WRONG
        if int(duals.min()) < -dual_limit(self._whole) or int(duals.max()) > 0:
            return ClearingVerdict.OVERFLOW
        terms = compute_cost_terms(window, plan[0])
        if terms is None:
            return ClearingVerdict.ALONE_LIMIT_BROKEN
        costs = exact_sums(terms)
        bounds = storage_bounds_pico(window, duals[0])
        rounding = rounding_pico(self._whole)
        parts = zip(costs, bounds, exact_sums(np.abs(terms)), strict=True)
        if not all(is_within_gap(gap_ppb, *part, rounding) for part in parts):
            return ClearingVerdict.ALONE_GAP_TOO_WIDE
        return costs


def compute_cost_terms(window: Window, charge_wh: IntArray) -> IntArray | None:
    """Return the costs of the best dispatch and of missing final content, in pico, as (2, M, T).

    Args:
        charge_wh: each storage's charge in each period; negative for a discharge.

    Returns:
        None if a storage breaks its limits, or charges more than is generated.
    """
    power_wh = window.upper[Column.CHARGE]
    if ((charge_wh < -power_wh) | (charge_wh > np.minimum(power_wh, window.renewable_wh))).any():
        return None
    gain_uwh = charge_wh * np.where(charge_wh > 0, window.efficiency_ppm, UWH_PER_WH)
    content_uwh = window.content_start_uwh[:, np.newaxis] + gain_uwh.cumsum(axis=1)
    lower_uwh, upper_uwh = window.lower[Column.CONTENT], window.upper[Column.CONTENT]
    missing_wh = np.maximum(0, -((content_uwh - lower_uwh) // UWH_PER_WH))
    if ((missing_wh > window.upper[Column.MISSING]) | (content_uwh > upper_uwh)).any():
        return None
    dispatch_pico = build_dispatch_problem(window).cost(window.renewable_wh - charge_wh)
    return np.array([dispatch_pico, missing_wh * window.end_pico])
