"""Ways in which a leader can tamper with a correct result, and the effect on each microgrid.

Every `with_` function returns a result that a Byzantine leader could really send. `Market.validate`
determines whether the other delegates accept it.
"""

from collections.abc import Sequence

import msgspec
import numpy as np

from gridpact.core.model.microgrids import Column
from gridpact.core.units import NANO_PER_CURRENCY, PICO_PER_CURRENCY, WH_PER_KWH
from gridpact.lab.microgrid_windows import unpack_certificate
from gridpact.markets.microgrid.exact import (
    Solution,
    Window,
    account_of,
    certificate_of,
    window_of,
    without_trade,
)
from gridpact.papers.aeps22.byzantine.clearing import Market, Result

PERCENT = 100
TILTS_MICRO = (-1, 1)
"""Perturbations of the first hour's price per kWh, used to find other plans of equal cost."""


def with_moved_money(result: Result, leader: str, rival: str, percent: int) -> Result:
    """Move a percentage of a rival's transfers to the leader and change nothing else.

    Source: [AEPS22], 3.3, case 2.
    """
    proof = result.certificate
    winner, loser = result.bidders.index(leader), result.bidders.index(rival)

    def move(transfers: Sequence[int]) -> list[int]:
        altered = list(transfers)
        amount = altered[loser] * percent // PERCENT
        altered[loser] -= amount
        altered[winner] += amount
        return altered

    return msgspec.structs.replace(
        result,
        certificate=msgspec.structs.replace(
            proof,
            transfer_nano=move(proof.transfer_nano),
            first_transfer_nano=move(proof.first_transfer_nano),
        ),
    )


def with_wasted_surplus(market: Market, result: Result, rival: str) -> Result:
    """Claim that, without trade, a rival would curtail its surplus instead of exporting it.

    The rival then appears to gain more from trade than it does, and must share that gain with the
    others. Plans, costs and transfers are consistent, so only the dual bound on the rival's cost
    reveals the manipulation.
    """
    window, together, alone = _unpack(market, result)
    plan, index = alone.plan.copy(), result.bidders.index(rival)
    headroom = window.renewable_wh[index] - plan[Column.CURTAIL, index]
    wasted = np.minimum(plan[Column.EXPORT, index], headroom)
    plan[Column.EXPORT, index] -= wasted
    plan[Column.CURTAIL, index] += wasted
    return _recertify(result, window, together, Solution(plan, alone.duals, alone.balance))


def with_chosen_plans(market: Market, result: Result, leader: str) -> Result:
    """Among no-trade plans of equal cost, choose those that minimise the leader's payment.

    The first hour is settled by each microgrid's no-trade cost in that hour, and storage can shift
    that cost to a later hour. The leader picks the plan with the lowest first-hour cost for itself
    and the plan with the highest for the others.
    """
    window, together, alone = _unpack(market, result)
    separate = without_trade(window)
    plans = [alone.plan]
    for tilt in TILTS_MICRO:
        retail, feed_in = market.terms.retail_micro_per_kwh, market.terms.feed_in_micro_per_kwh
        terms = msgspec.structs.replace(
            market.terms,
            retail_micro_per_kwh=[retail[0] + tilt, *retail[1:]],
            feed_in_micro_per_kwh=[feed_in[0] + tilt, *feed_in[1:]],
        )
        other = Market(terms, market.bids).solve()
        plans.append(_unpack(market, other)[2].plan)
    accounts = [
        account_of(separate, Solution(candidate, alone.duals, alone.balance)) for candidate in plans
    ]
    plan = alone.plan.copy()
    for index, name in enumerate(result.bidders):
        sign = 1 if name == leader else -1
        _, best = min(
            (sign * account.first_costs[index], option)
            for option, account in enumerate(accounts)
            if account.costs[index] <= accounts[0].costs[index]
        )
        plan[:, index] = plans[best][:, index]
    return _recertify(result, window, together, Solution(plan, alone.duals, alone.balance))


def with_other_proof(market: Market, result: Result, by_pico: int) -> Result:
    """Return the same plans and payments with perturbed duals that still certify them."""
    window, together, alone = _unpack(market, result)
    moved = Solution(together.plan, together.duals + by_pico, together.balance)
    return _recertify(result, window, moved, alone)


def _unpack(market: Market, result: Result) -> tuple[Window, Solution, Solution]:
    """Return a valid clearing's window of bids, its joint solution and its no-trade solution."""
    window = window_of(market.terms, result.bids)
    return window, *unpack_certificate(window, result.certificate)


def _recertify(result: Result, window: Window, together: Solution, alone: Solution) -> Result:
    """Return a clearing with its plans replaced, and its costs and transfers recomputed."""
    certificate = certificate_of(window, together, alone, [1] * len(result.bids))
    return msgspec.structs.replace(result, certificate=certificate)


# Effect on each microgrid


def gains(correct: Result, result: Result) -> dict[str, float]:
    """Return each microgrid's gain over the window if a result is accepted, in currency.

    Args:
        correct: the result for all bidders, which holds their true no-trade costs.
        result: the accepted result. A microgrid that it omits gains nothing.
    """
    by_microgrid = dict.fromkeys(correct.bidders, 0.0)
    alone = dict(zip(correct.bidders, correct.certificate.alone_cost_nano, strict=True))
    proof = result.certificate
    rows = zip(result.bidders, proof.cost_nano, proof.transfer_nano, strict=True)
    for name, cost, transfer in rows:
        by_microgrid[name] = (alone[name] - cost + transfer) / NANO_PER_CURRENCY
    return by_microgrid


def first_costs(market: Market, result: Result) -> dict[str, float]:
    """Return each microgrid's cost in the first hour after transfers, in currency."""
    window, together, _ = _unpack(market, result)
    costs = account_of(window, together).first_costs
    rows = zip(result.bidders, costs, result.certificate.first_transfer_nano, strict=True)
    return {
        name: cost / PICO_PER_CURRENCY - transfer / NANO_PER_CURRENCY
        for name, cost, transfer in rows
    }


def sale_prices(market: Market, result: Result) -> dict[str, float]:
    """Return each seller's income per kWh sold in the first hour, in currency."""
    plan = _unpack(market, result)[1].plan
    sold_wh = (plan[Column.SELL, :, 0] - plan[Column.PURCHASE, :, 0]).tolist()
    rows = zip(result.bidders, sold_wh, result.certificate.first_transfer_nano, strict=True)
    return {
        name: transfer / NANO_PER_CURRENCY / (wh / WH_PER_KWH)
        for name, wh, transfer in rows
        if wh > 0
    }
