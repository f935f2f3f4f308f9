"""Payment rules of a rolling market: per slot or by remaining savings, on contract or delivery.

Source: [AEPS22], eqs. (18), (19). Ours: the second option of each pair, and all pairwise prices.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import msgspec
import numpy as np

from gridpact.core.errors import invariant
from gridpact.core.model import MicrogridBid
from gridpact.core.units import MICRO_PER_CURRENCY, NANO_PER_CURRENCY, PICO_PER_NANO, WH_PER_KWH
from gridpact.markets.microgrid.exact.bargain import savings_pico, transfers_nano
from gridpact.markets.microgrid.io.window import MicrogridWindow
from gridpact.markets.microgrid.simulated.sites import PERFECT, MicrogridSites
from gridpact.markets.microgrid.solver import pair_prices, programme_of, solve_alone
from gridpact.papers.aeps22.microgrids.rolling_day import Day, Slot, settle

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray

TILT = 1e-5
"""Relative cost perturbation; it selects only among plans whose costs differ by less than this."""
DELIVERED_PERCENT = tuple(range(0, 101, 10))


def day_transfers_nano(day: Day) -> list[list[int]]:
    """Return transfers by slot and microgrid, from the drop in remaining savings between windows.

    The transfers depend only on optimal costs, which are unique. With perfect forecasts they sum to
    the transfers of the whole-day bargain. A slot without a clearing pays nothing.
    """
    return [transfers_nano(savings, [1] * len(savings)) for savings in _slot_savings_pico(day)]


def day_surpluses_nano(day: Day) -> list[int]:
    """Return the surplus that `day_transfers_nano` distributes in each slot."""
    return [sum(savings) // PICO_PER_NANO for savings in _slot_savings_pico(day)]


def _slot_savings_pico(day: Day) -> list[list[int]]:
    left = [0] * len(day.end_nano)
    by_slot = []
    # Walk backwards: a slot's share is its window's savings minus those of the next window.
    for window in reversed(day.windows):
        now = left
        if window is not None:
            proof = window.certificate
            saved = savings_pico(proof.alone_cost_nano, proof.cost_nano)
            now = [nano * PICO_PER_NANO for nano in saved]
        by_slot.append(savings_pico(now, left))
        left = now
    return by_slot[::-1]


@dataclass(frozen=True, slots=True)
class Pairs:
    """Pairwise prices that realise the transfers of a slot, in currency per kWh."""

    prices: FloatArray
    """Price of each seller (row) and buyer (column), shape (M, M); NaN where nothing is sold."""
    side: FloatArray
    """Side payments in currency that no price per kWh can express, shape (M,)."""


def pairs_of(window: MicrogridWindow, slot: Slot, period: int) -> Pairs:
    """Return the prices closest to the midpoint of feed-in and retail; they are not unique."""
    count = len(window.ids)
    flows = np.zeros((count, count))
    for seller, agreement in enumerate(slot.agreements):
        for flow in agreement.sales:
            flows[seller, window.ids.index(flow.counterparty)] = flow.energy_wh / WH_PER_KWH
    terms = window.terms
    tariffs = terms.retail_micro_per_kwh[period] + terms.feed_in_micro_per_kwh[period]
    transfers = np.array([party.transfer_nano / NANO_PER_CURRENCY for party in slot.agreements])
    return Pairs(*pair_prices(flows, transfers, tariffs / 2 / MICRO_PER_CURRENCY))


def outside_tariffs(window: MicrogridWindow, day: Day) -> tuple[int, int]:
    """Count prices below feed-in or above the buyer's shortfall cost; also return the total."""
    shortage = np.array([bid.shortage_micro_per_kwh for bid in window.bids])
    outside = total = 0
    for period, slot in enumerate(day.slots):
        prices = pairs_of(window, slot, period).prices
        low = window.terms.feed_in_micro_per_kwh[period] / MICRO_PER_CURRENCY
        high = (window.terms.retail_micro_per_kwh[period] + shortage) / MICRO_PER_CURRENCY
        total += int(np.isfinite(prices).sum())
        outside += int(((prices < low) | (prices > high)).sum())
    return outside, total


@dataclass(frozen=True, slots=True)
class Compensation:
    """Compensation of one buyer for undelivered energy, in currency."""

    who: str
    missing_kwh: float
    compensation: float
    """Green-shortage cost plus replacement cost, which makes the buyer exactly whole."""
    over: float
    """Overcompensation if the buyer paid only for delivered energy."""


def compute_compensation(window: MicrogridWindow, day: Day) -> list[Compensation]:
    """Return each microgrid's compensation over a day."""
    count = len(window.ids)
    missing, paid, over = (np.zeros(count) for _ in range(3))
    for period, slot in enumerate(day.slots):
        prices = pairs_of(window, slot, period).prices
        for seller, agreement in enumerate(slot.agreements):
            for flow, sent_wh in zip(agreement.sales, slot.sent_wh[seller], strict=True):
                buyer = window.ids.index(flow.counterparty)
                kwh = (flow.energy_wh - sent_wh) / WH_PER_KWH
                missing[buyer] += kwh
                paid[buyer] += kwh * flow.compensation_micro_per_kwh / MICRO_PER_CURRENCY
                over[buyer] += kwh * prices[seller, buyer] if kwh else 0.0
    rows = zip(window.ids, missing.tolist(), paid.tolist(), over.tolist(), strict=True)
    return [Compensation(*row) for row in rows]


@dataclass(frozen=True, slots=True)
class DeliveryCost:
    """A buyer's cost in a slot in which its sellers generate only part of their forecast."""

    generated_percent: int
    delivered_share: float
    """Delivered fraction of the buyer's purchases."""
    paid_by_contract: float
    """Cost in currency if the buyer pays for contracted energy and is compensated."""
    paid_by_delivery: float
    """Cost in currency if the buyer pays for delivered energy and gets the same compensation."""


def delivery_costs(
    window: MicrogridWindow, day: Day, period: int, buyer: int
) -> list[DeliveryCost]:
    """Compute one buyer's cost in one slot as a function of its sellers' generation.

    Args:
        window: the actual loads and generation without a shortfall.
        day: the day that holds the slot's agreements, cleared with perfect forecasts.
    """
    slot = day.slots[period]
    bought_wh = sum(flow.energy_wh for flow in slot.agreements[buyer].purchases)
    invariant(bought_wh > 0, f"microgrid {buyer} buys nothing in period {period}")
    prices = pairs_of(window, slot, period).prices
    costs = []
    for percent in DELIVERED_PERCENT:
        real = MicrogridWindow(
            window.ids, window.terms, _scale_generation(window, slot, period, percent)
        )
        sites = MicrogridSites(real.bids, PERFECT, 0)
        if period:
            sites.content_uwh = list(day.slots[period - 1].content_uwh)
        outcome = settle(real, sites, period, slot.agreements)
        missing_kwh = [
            sum(
                (flow.energy_wh - sent) / WH_PER_KWH
                for flow, sent in zip(agreement.sales, sent_wh, strict=True)
                if flow.counterparty == window.ids[buyer]
            )
            for agreement, sent_wh in zip(slot.agreements, outcome.sent_wh, strict=True)
        ]
        over = sum(kwh * prices[seller, buyer] for seller, kwh in enumerate(missing_kwh) if kwh)
        cost = outcome.cost_nano[buyer] / NANO_PER_CURRENCY
        share = 1 - sum(missing_kwh) * WH_PER_KWH / bought_wh
        costs.append(DeliveryCost(percent, share, cost, cost - over))
    return costs


def _scale_generation(
    window: MicrogridWindow, slot: Slot, period: int, percent: int
) -> tuple[MicrogridBid, ...]:
    """Return the bids with the generation of a slot's sellers scaled to `percent`."""
    bids = []
    for bid, agreement in zip(window.bids, slot.agreements, strict=True):
        if not agreement.sales:
            bids.append(bid)
            continue
        renewable = list(bid.renewable_wh)
        renewable[period] = renewable[period] * percent // 100
        bids.append(msgspec.structs.replace(bid, renewable_wh=renewable))
    return tuple(bids)


@dataclass(frozen=True, slots=True)
class Choice:
    """The range of first-slot costs among optimal plans, from which a proposer can choose."""

    period: int
    who: str
    least: float
    """Lowest no-trade cost in that slot, in currency."""
    most: float


def widest_choice(window: MicrogridWindow, day: Day, number: int) -> Choice:
    """Find the slot in which the first-period rule leaves a microgrid's cost least determined.

    No-trade plans of equal cost over the window can have different costs in the first slot. The
    extremes are found by perturbing that slot's costs up and down and valuing the resulting plans
    at true prices.

    Args:
        window: the actual loads and generation.
        day: a rolling day with perfect forecasts; each window starts from its storage levels.
    """
    sites = MicrogridSites(window.bids, PERFECT, 0)
    choices = []
    for period, slot in enumerate(day.slots):
        programme = programme_of(window.terms.since(period), sites.bids(period))
        first = []
        for factor in (1 + TILT, 1 - TILT):
            cost, curvature = programme.cost.copy(), programme.curvature.copy()
            cost[:, 0] *= factor
            curvature[:, 0] *= factor
            tilted = replace(programme, cost=cost, curvature=curvature)
            first.append(float(programme.costs(solve_alone(tilted).plan_kwh)[number, 0]))
        choices.append(Choice(period, window.ids[number], *first))
        sites.content_uwh = list(slot.content_uwh)
    return max(choices, key=lambda choice: choice.most - choice.least)


def totals(rows: Sequence[Sequence[int]]) -> list[float]:
    """Sum the slots of each microgrid and convert from nano to currency."""
    return [sum(amounts) / NANO_PER_CURRENCY for amounts in zip(*rows, strict=True)]
