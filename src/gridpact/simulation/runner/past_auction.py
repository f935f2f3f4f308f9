"""A past slot as default agents with own prices would have traded it. It decides no bill."""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import Side
from gridpact.ledger.orderbook.matching import match_quotes
from gridpact.ledger.orderbook.orders import Orders
from gridpact.ledger.settlement.remainder import price_remainder
from gridpact.operations.agents.scarcity import quote_by_scarcity

if TYPE_CHECKING:
    from gridpact.core.model import Scenario
    from gridpact.core.quantize import IntArray
    from gridpact.operations.agents.scarcity import Coverage
    from gridpact.simulation.scenario.own_tariffs import OwnLimits


def replay_slot(
    scenario: Scenario,
    limits: tuple[tuple[int, int], OwnLimits],
    coverage: Coverage,
    expected_wh: IntArray,
    sides_wh: IntArray,
) -> tuple[IntArray, IntArray]:
    """Return the confirmed trades, and the rest of those members who accept the remainder's price.

    Args:
        limits: the market's price band, and the members' own ends of it.
        expected_wh: the members' orders, positive for an offer.
        sides_wh: their import and export, with the results' shape (2, members).
    """
    band, (lowest, highest) = limits
    traded_wh = np.zeros_like(sides_wh)
    if band[1] <= max(0, band[0]):
        return traded_wh, traded_wh
    buyers = np.flatnonzero((expected_wh < 0) & (highest >= max(0, band[0])))
    sellers = np.flatnonzero((expected_wh > 0) & (lowest <= band[1]))

    def order(side: Side, rows: IntArray) -> Orders:
        own_bands = zip(lowest[rows].tolist(), highest[rows].tolist(), strict=True)
        prices = np.array([quote_by_scarcity(side, band, coverage, own) for own in own_bands])
        return Orders(prices, abs(expected_wh[rows]), prices, np.zeros_like(rows), rows)

    def confirm(energy_wh: IntArray, metered_wh: IntArray, rows: IntArray) -> IntArray:
        due_wh = abs(expected_wh[rows])
        confirmed_wh: IntArray = energy_wh * np.minimum(metered_wh[rows], due_wh) // due_wh
        return confirmed_wh

    paid_nano = 0
    if len(buyers) and len(sellers):
        bids, offers = order(Side.BID, buyers), order(Side.OFFER, sellers)
        trades = match_quotes(bids, offers, scenario.tie).trades
        buyers, sellers = buyers[trades.bid], sellers[trades.offer]
        energy_wh = np.minimum(
            confirm(trades.energy_wh, sides_wh[0], buyers),
            confirm(trades.energy_wh, sides_wh[1], sellers),
        )
        np.add.at(traded_wh[0], buyers, energy_wh)
        np.add.at(traded_wh[1], sellers, energy_wh)
        paid_nano = sum((energy_wh * trades.price_sum_micro_per_kwh // 2).tolist())
    rest_wh = sides_wh - traded_wh
    price = price_remainder(
        band, int(traded_wh[0].sum()), paid_nano, int(rest_wh.sum(axis=1).min())
    )
    return traded_wh, rest_wh * np.stack([price <= highest, price >= lowest])
