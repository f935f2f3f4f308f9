"""Optimality certificates of a clearing, built by the solver and verified by every replica.

Verification solves nothing: it checks feasibility, sums the cost, and bounds the optimality gap
with the duals. The stand-alone plans, which determine the shares of the surplus, are certified in
the same way, so a leader can manipulate neither.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, InvariantError, invariant
from gridpact.core.model.microgrids import Certificate, Column, MicrogridBid, MicrogridTerms, Row
from gridpact.core.units import INT64_MAX, INT64_MIN, PICO_PER_NANO, PPB, QUANTITY_MAX
from gridpact.markets.microgrid.exact.account import Account, Solution, account_of
from gridpact.markets.microgrid.exact.array_codec import pack, unpack
from gridpact.markets.microgrid.exact.bargain import bargain_of
from gridpact.markets.microgrid.exact.bound import dual_limit, lower_bounds_pico
from gridpact.markets.microgrid.exact.plan import check_feasibility
from gridpact.markets.microgrid.exact.verdicts import ALONE, ClearingVerdict
from gridpact.markets.microgrid.exact.window import Window, window_of, without_trade

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

GAP_PPB_DEFAULT = 1000
"""Duality gap that a market accepts, in 1e-9 of gross turnover.

The cost of rounding to integer Wh is always accepted; see `rounding_pico`. Above half a MWh per
hour, this gap is the wider of the two tolerances.
"""
GAP_PPB_MAX = PPB
COLUMNS_ALONE = tuple(column for column in Column if column not in {Column.SELL, Column.PURCHASE})


def certificate_of(
    window: Window, together: Solution, alone: Solution, weights: Sequence[int]
) -> Certificate:
    """Build the certificate of a feasible joint plan and feasible stand-alone plans.

    If trade saves nothing, the stand-alone plans become the joint plan. Duals too large for a
    64-bit check are clipped, which is safe because any duals give a valid bound.
    """
    separate = without_trade(window)
    alone = _idle_at_zero(separate, within_limit(window, alone))
    together = within_limit(window, together)
    alone_account, account = account_of(separate, alone), account_of(window, together)
    if sum(alone_account.costs) <= sum(account.costs):
        together = Solution(alone.plan, together.duals, together.balance)
        account = account_of(window, together)
    bargain = bargain_of(alone_account, account, weights)
    return Certificate(
        plan=pack(together.plan),
        duals=pack(together.duals),
        balance_duals=pack(together.balance[np.newaxis]),
        alone_plan=pack(alone.plan[list(COLUMNS_ALONE)]),
        alone_duals=pack(alone.duals),
        cost_nano=_nano(account.costs),
        alone_cost_nano=_nano(alone_account.costs),
        transfer_nano=bargain.transfer_nano,
        first_transfer_nano=bargain.first_transfer_nano,
    )


def within_limit(window: Window, solution: Solution) -> Solution:
    """Clip the duals to the range that can be checked in 64 bits."""
    limit = dual_limit(window)
    duals = solution.duals.copy()
    # Without green energy, a solver's POWER and GREEN duals drift apart, to 40 times the price.
    # Clipping both would lose their difference. A POWER dual above retail never raises the bound.
    is_clipped = (abs(duals) > limit).any(axis=0)
    power = duals[Row.POWER]
    duals[Row.POWER] = np.where(is_clipped, np.minimum(power, window.retail_pico), power)
    return Solution(solution.plan, duals.clip(-limit, limit), solution.balance.clip(-limit, limit))


def _idle_at_zero(window: Window, solution: Solution) -> Solution:
    """Set a microgrid's duals to zero if that raises the lower bound on its cost.

    A microgrid without load or generation has zero turnover, so its gap must be zero too. The
    numerical noise in a solver's duals would exceed that.
    """
    bounds = lower_bounds_pico(window, solution.duals, solution.balance)
    zero = np.zeros_like(solution.duals)
    idle = lower_bounds_pico(window, zero, solution.balance)
    better = np.array([with_zero > now for with_zero, now in zip(idle, bounds, strict=True)])
    duals = np.where(better[np.newaxis, :, np.newaxis], zero, solution.duals)
    return Solution(solution.plan, duals, solution.balance)


def verify(
    terms: MicrogridTerms,
    bids: Sequence[MicrogridBid],
    weights: Sequence[int],
    certificate: Certificate,
    gap_ppb: int,
) -> ClearingVerdict:
    """Verify a certificate; return `ACCEPTED` or the first check that fails.

    Args:
        weights: each microgrid's bargaining weight, 0..2^31-1, not all 0.
        certificate: decoded, but otherwise unchecked.
        gap_ppb: the duality gap that the market allows, 0..10^9.
    """
    if not _rules_hold(len(bids), weights, gap_ppb):
        return ClearingVerdict.BIDS_WRONG
    try:
        window = window_of(terms, bids)
    except InputError:
        return ClearingVerdict.BIDS_WRONG
    solutions = solutions_of(window, certificate)
    if solutions is None:
        return ClearingVerdict.SHAPE_WRONG
    together, alone = solutions
    limit = dual_limit(window)
    duals = (together.duals, together.balance, alone.duals)
    if any(int(part.min()) < -limit or int(part.max()) > limit for part in duals):
        return ClearingVerdict.OVERFLOW
    if violation := check_feasibility(window, together.plan):
        return violation
    account = account_of(window, together)
    if certificate.cost_nano != _nano(account.costs):
        return ClearingVerdict.COST_WRONG
    rounding = rounding_pico(window)
    joint = (sum(account.costs), sum(account.bounds), sum(account.turnovers))
    if not is_within_gap(gap_ppb, *joint, window.microgrids * rounding):
        return ClearingVerdict.GAP_TOO_WIDE
    separate = without_trade(window)
    if violation := check_feasibility(separate, alone.plan):
        return ALONE[violation]
    alone_account = account_of(separate, alone)
    if certificate.alone_cost_nano != _nano(alone_account.costs):
        return ClearingVerdict.ALONE_COST_WRONG
    parts = zip(alone_account.costs, alone_account.bounds, alone_account.turnovers, strict=True)
    if not all(is_within_gap(gap_ppb, *part, rounding) for part in parts):
        return ClearingVerdict.ALONE_GAP_TOO_WIDE
    trades = bool(together.plan[Column.SELL].any())
    return _bargain_fault(account, alone_account, weights, certificate, trades=trades)


def plan_of(certificate: Certificate, microgrids: int, periods: int) -> IntArray:
    """Return the plan of a certificate that passes `verify`: (columns, M, T)."""
    plan = unpack(certificate.plan, (len(Column), microgrids, periods))
    if plan is None:
        raise InvariantError("a verified certificate has a plan that cannot be decoded")
    return plan


def _rules_hold(count: int, weights: Sequence[int], gap_ppb: int) -> bool:
    """Return whether the weights and the gap are in their valid ranges."""
    in_range = all(0 <= weight <= QUANTITY_MAX for weight in weights)
    return len(weights) == count and in_range and sum(weights) > 0 and 0 <= gap_ppb <= GAP_PPB_MAX


def solutions_of(window: Window, certificate: Certificate) -> tuple[Solution, Solution] | None:
    """Decode the joint and the stand-alone solution; return None if either is malformed."""
    shape = (window.microgrids, window.periods)
    plan = unpack(certificate.plan, (len(Column), *shape))
    duals = unpack(certificate.duals, (len(Row), *shape))
    balance = unpack(certificate.balance_duals, (1, window.periods))
    packed = unpack(certificate.alone_plan, (len(COLUMNS_ALONE), *shape))
    alone_duals = unpack(certificate.alone_duals, (len(Row), *shape))
    if plan is None or duals is None or balance is None or packed is None or alone_duals is None:
        return None
    lists = (
        certificate.cost_nano,
        certificate.alone_cost_nano,
        certificate.transfer_nano,
        certificate.first_transfer_nano,
    )
    if any(len(numbers) != window.microgrids for numbers in lists):
        return None
    alone_plan = np.zeros_like(plan)
    alone_plan[list(COLUMNS_ALONE)] = packed
    alone = Solution(alone_plan, alone_duals, np.zeros(window.periods, np.int64))
    return Solution(plan, duals, balance[0]), alone


def rounding_pico(window: Window) -> int:
    """Return a bound on the extra cost of rounding one microgrid's plan to integer Wh.

    It allows one Wh per period at the highest possible cost (retail price, shortage and both fees),
    and one Wh of missing final storage content.
    """
    max_price = max(0, int(window.retail_pico.max())) + int(window.shortage_pico.max())
    return window.periods * (max_price + 2 * window.fee_pico) + window.end_pico


def is_within_gap(gap_ppb: int, cost: int, bound: int, turnover: int, rounding: int) -> bool:
    """Return whether a lower bound proves a cost, up to the market's gap or to rounding."""
    return (cost - bound) * PPB <= max(gap_ppb * turnover, PPB * rounding)


def _bargain_fault(
    account: Account,
    alone: Account,
    weights: Sequence[int],
    certificate: Certificate,
    *,
    trades: bool,
) -> ClearingVerdict:
    """Check that the surplus is valid and that the transfers follow the bargaining rule."""
    bargain = bargain_of(alone, account, weights)
    if bargain.surplus_pico < 0:
        return ClearingVerdict.SURPLUS_NEGATIVE
    if bargain.surplus_pico == 0 and trades:
        return ClearingVerdict.TRADE_WITHOUT_SURPLUS
    if certificate.transfer_nano != bargain.transfer_nano:
        return ClearingVerdict.TRANSFERS_WRONG
    if certificate.first_transfer_nano != bargain.first_transfer_nano:
        return ClearingVerdict.FIRST_TRANSFERS_WRONG
    return ClearingVerdict.ACCEPTED


def _nano(costs: Sequence[int]) -> list[int]:
    nano = [cost // PICO_PER_NANO for cost in costs]
    invariant(all(INT64_MIN <= cost <= INT64_MAX for cost in nano), "a cost exceeds its bound")
    return nano
