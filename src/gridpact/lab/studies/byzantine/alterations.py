"""What a leader may change in a right result, and what each microgrid would have of it.

Every function gives a result that such a leader can really send. Whether the others take it is for
`Market.judged` to say.
"""

from __future__ import annotations

from collections.abc import Sequence

import msgspec
import numpy as np

from gridpact.core.model.microgrids import Column
from gridpact.core.units import NANO_PER_CURRENCY, WH_PER_KWH
from gridpact.lab.studies.byzantine.clearing import Market, Result
from gridpact.lab.studies.microgrids.windows import opened
from gridpact.markets.microgrid.exact import (
    Solution,
    Window,
    account_of,
    certificate_of,
    window_of,
    without_trade,
)

PICO_PER_CURRENCY = 10**12
PERCENT = 100
TILTS_MICRO = (-1, 1)
"""What the first hour is made dearer by, per kWh, to find other plans that cost the same."""


def with_moved_money(result: Result, leader: str, rival: str, percent: int) -> Result:
    """Lower a rival's payments and raise the leader's by as much, and change nothing else.

    Source: [AEPS22], 3.3, case 2.
    """
    proof = result.certificate
    winner, loser = result.bidders.index(leader), result.bidders.index(rival)

    def moved(transfers: Sequence[int]) -> list[int]:
        found = list(transfers)
        taken = found[loser] * percent // PERCENT
        found[loser] -= taken
        found[winner] += taken
        return found

    return msgspec.structs.replace(
        result,
        certificate=msgspec.structs.replace(
            proof,
            transfer_nano=moved(proof.transfer_nano),
            first_transfer_nano=moved(proof.first_transfer_nano),
        ),
    )


def with_wasted_surplus(market: Market, result: Result, rival: str) -> Result:
    """Claim that a rival alone would throw its surplus away instead of selling it to the grid.

    It then seems to gain more by trade than it does, and has to share that with all others. Plans,
    costs and transfers fit together, so only the bound of the rival's costs can give this away.
    """
    window, together, alone = _opened(market, result)
    plan, who = alone.plan.copy(), result.bidders.index(rival)
    room = window.renewable_wh[who] - plan[Column.CURTAIL, who]
    wasted = np.minimum(plan[Column.EXPORT, who], room)
    plan[Column.EXPORT, who] -= wasted
    plan[Column.CURTAIL, who] += wasted
    return _certified(result, window, together, Solution(plan, alone.duals, alone.balance))


def with_chosen_plans(market: Market, result: Result, leader: str) -> Result:
    """Choose, among plans without trade that cost the same, those by which the leader pays least.

    The first hour is paid by what each would have paid in it alone. A storage lets that cost fall
    into this hour or a later one. The leader takes for itself the plan with the smallest cost in
    this hour, and for the others the one with the largest.
    """
    window, together, alone = _opened(market, result)
    separate = without_trade(window)
    found = [alone.plan]
    for tilt in TILTS_MICRO:
        retail, feed_in = market.terms.retail_micro_per_kwh, market.terms.feed_in_micro_per_kwh
        terms = msgspec.structs.replace(
            market.terms,
            retail_micro_per_kwh=[retail[0] + tilt, *retail[1:]],
            feed_in_micro_per_kwh=[feed_in[0] + tilt, *feed_in[1:]],
        )
        other = Market(terms, market.bids).solved()
        found.append(_opened(market, other)[2].plan)
    accounts = [account_of(separate, Solution(one, alone.duals, alone.balance)) for one in found]
    plan = alone.plan.copy()
    for who, name in enumerate(result.bidders):
        sign = 1 if name == leader else -1
        _, best = min(
            (sign * account.first_costs[who], place)
            for place, account in enumerate(accounts)
            if account.costs[who] <= accounts[0].costs[who]
        )
        plan[:, who] = found[best][:, who]
    return _certified(result, window, together, Solution(plan, alone.duals, alone.balance))


def with_other_proof(market: Market, result: Result, by_pico: int) -> Result:
    """Return the same plans and payments with other duals, which prove them nearly as well."""
    window, together, alone = _opened(market, result)
    moved = Solution(together.plan, together.duals + by_pico, together.balance)
    return _certified(result, window, moved, alone)


def _opened(market: Market, result: Result) -> tuple[Window, Solution, Solution]:
    """Return the window of a right result, the joint plan and the plans without trade."""
    window = window_of(market.terms, result.bids)
    return window, *opened(window, result.certificate)


def _certified(result: Result, window: Window, together: Solution, alone: Solution) -> Result:
    """Return the same bids with other plans, and with the costs and transfers that follow."""
    certificate = certificate_of(window, together, alone, [1] * len(result.bids))
    return msgspec.structs.replace(result, certificate=certificate)


# What each has of it


def gains(right: Result, result: Result) -> dict[str, float]:
    """Return what each gains over the window if a result counts, in currency.

    Args:
        right: of all who bid; it has what each really pays without trade.
        result: the one that counts. Who is not in it gains nothing.
    """
    found = dict.fromkeys(right.bidders, 0.0)
    alone = dict(zip(right.bidders, right.certificate.alone_cost_nano, strict=True))
    proof = result.certificate
    rows = zip(result.bidders, proof.cost_nano, proof.transfer_nano, strict=True)
    for name, cost, transfer in rows:
        found[name] = (alone[name] - cost + transfer) / NANO_PER_CURRENCY
    return found


def first_costs(market: Market, result: Result) -> dict[str, float]:
    """Return what each pays for the first hour after transfers, in currency."""
    window, together, _ = _opened(market, result)
    costs = account_of(window, together).first_costs
    rows = zip(result.bidders, costs, result.certificate.first_transfer_nano, strict=True)
    return {
        name: cost / PICO_PER_CURRENCY - transfer / NANO_PER_CURRENCY
        for name, cost, transfer in rows
    }


def sale_prices(market: Market, result: Result) -> dict[str, float]:
    """Return what sellers get for each kWh that they sell in the first hour, in currency."""
    plan = _opened(market, result)[1].plan
    sold_wh = (plan[Column.SELL, :, 0] - plan[Column.PURCHASE, :, 0]).tolist()
    rows = zip(result.bidders, sold_wh, result.certificate.first_transfer_nano, strict=True)
    return {
        name: transfer / NANO_PER_CURRENCY / (wh / WH_PER_KWH)
        for name, wh, transfer in rows
        if wh > 0
    }
