"""A year of three buyers and four sellers, cleared hourly by the production auction code."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import TieRule
from gridpact.core.units import SECONDS_PER_HOUR, money_nano
from gridpact.ledger.orderbook.matching import Trades, match_quotes
from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.auction.matching import SECOND_STAGE, match
from gridpact.simulation.scenario.simbench import INTERVAL_S, read_profiles

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray, IntArray

FEED_IN, RETAIL = 450_000, 670_000
"""Feed-in and retail prices of 0.45 and 0.67 yuan per kWh. Source: [WANG24], 4.1."""
BUYERS = ("H0-A", "G1-B", "G3-A")
"""Profiles of [SIMBENCH20]: a household and two businesses."""
SELLERS = ("PV1", "PV3", "PV4", "PV7")
HOURS = 24
DAY_WH = 100_000
"""Mean daily load of each buyer."""
SUN_SHARE = 0.68
"""Generation-to-load ratio; fitted, so that both published gains can hold at the midpoint price."""

Quoting = Callable[[int], "FloatArray"]
"""Maps the index of an hour to each trader's markup (buyers first), as a fraction of the spread
between the two grid prices. A markup of 0 is a truthful quote.
"""
Requoting = Callable[["IntArray", int], "IntArray"]
"""Maps the first quotes of one side's remaining traders, and the first stage's mean price, to their
new quotes. All are in micro-yuan per kWh.
"""


@dataclass(frozen=True, slots=True)
class Days:
    """Energy in Wh by trader, day and hour."""

    load_wh: IntArray
    """Load of the three buyers, shape (3, days, 24)."""
    sun_wh: IntArray
    """PV generation of the four sellers, shape (4, days, 24)."""

    def take_every(self, stride: int) -> Days:
        """Return a sample of the days."""
        return Days(self.load_wh[:, ::stride], self.sun_wh[:, ::stride])


@dataclass(frozen=True, slots=True)
class AuctionResults:
    """Payments of the cleared days, in nano-yuan by trader and day."""

    paid_nano: IntArray
    """Buyers' payments to sellers and to the grid."""
    earned_nano: IntArray
    """Sellers' income."""
    grid_paid_nano: IntArray
    """Buyers' cost if they bought all their energy from the grid."""
    grid_earned_nano: IntArray

    @property
    def gains(self) -> tuple[float, float]:
        """Sellers' relative gain and buyers' relative saving against the grid, over all days."""
        more = self.earned_nano.sum() / self.grid_earned_nano.sum() - 1
        return float(more), 1 - float(self.paid_nano.sum() / self.grid_paid_nano.sum())

    @property
    def seller_gain(self) -> FloatArray:
        """Sellers' relative gain on each day; NaN on days without generation."""
        with np.errstate(invalid="ignore"):
            share: FloatArray = self.earned_nano.sum(axis=0) / self.grid_earned_nano.sum(axis=0)
        return share - 1

    @property
    def buyer_gain(self) -> FloatArray:
        """Buyers' relative saving on each day."""
        share: FloatArray = self.paid_nano.sum(axis=0) / self.grid_paid_nano.sum(axis=0)
        return 1 - share


def load_year(sun_share: float = SUN_SHARE) -> Days:
    """Load the bundled profiles for the year 2016, with this ratio of generation to load."""
    profiles, _ = read_profiles()
    per_hour = SECONDS_PER_HOUR // INTERVAL_S

    def scale(names: tuple[str, ...], mean_wh: float) -> IntArray:
        hourly = np.array([profiles[name] for name in names], dtype=float)
        hourly = hourly.reshape(len(names), -1, HOURS, per_hour).sum(axis=3)
        means = hourly.sum(axis=2).mean(axis=1)
        energies: IntArray = np.rint(hourly * (mean_wh / means)[:, None, None]).astype(np.int64)
        return energies

    sun_wh = sun_share * DAY_WH * len(BUYERS) / len(SELLERS)
    return Days(scale(BUYERS, DAY_WH), scale(SELLERS, sun_wh))


def honest(_: int) -> FloatArray:
    """Return zero markups, so that every trader quotes the grid's prices."""
    return np.zeros(len(BUYERS) + len(SELLERS))


def clear_days(
    days: Days, quoting: Quoting = honest, requoting: Requoting | None = None
) -> AuctionResults:
    """Clear every hour; unmatched energy is traded with the grid.

    Args:
        requoting: the new quotes of the second stage. Without it, the ledger's auction quotes the
            mean price for the remaining traders.
    """
    paid = np.zeros(days.load_wh.shape[:2], np.int64)
    earned = np.zeros(days.sun_wh.shape[:2], np.int64)
    for number in range(len(paid[0]) * HOURS):
        day, hour = divmod(number, HOURS)
        load, sun = days.load_wh[:, day, hour], days.sun_wh[:, day, hour]
        buyers, sellers = np.flatnonzero(load), np.flatnonzero(sun)
        paid[:, day] += money_nano(RETAIL, load)  # type: ignore[arg-type]
        earned[:, day] += money_nano(FEED_IN, sun)  # type: ignore[arg-type]
        if not len(buyers) or not len(sellers):
            continue
        markups = np.rint((RETAIL - FEED_IN) * quoting(number)).astype(np.int64)
        bids = _orders(RETAIL - markups[buyers], load[buyers], RETAIL)
        offers = _orders(FEED_IN + markups[len(BUYERS) + sellers], sun[sellers], FEED_IN)
        if requoting is None:
            trades = match(bids, offers, TieRule.PRO_RATA).trades
        else:
            trades = match_at_two_gates(bids, offers, requoting)
        # A trade replaces energy that would have been bought from and sold to the grid.
        saved = trades.payment_nano - RETAIL * trades.energy_wh
        gained = trades.income_nano - FEED_IN * trades.energy_wh
        np.add.at(paid[:, day], buyers[trades.bid], saved)
        np.add.at(earned[:, day], sellers[trades.offer], gained)
    return AuctionResults(
        paid, earned, RETAIL * days.load_wh.sum(axis=2), FEED_IN * days.sun_wh.sum(axis=2)
    )


def match_at_two_gates(bids: Orders, offers: Orders, requoting: Requoting) -> Trades:
    """Match the quotes, publish their mean price, and match the remaining traders' new quotes.

    Source: [WANG24], 3.2.2. Ours: no new quote is beyond the grid's prices.
    """
    first = match_quotes(bids, offers, TieRule.PRO_RATA)
    mean = first.reference_price_micro_per_kwh
    bid_rows = np.flatnonzero(first.remaining_bid_wh)
    offer_rows = np.flatnonzero(first.remaining_offer_wh)
    if mean is None or not len(bid_rows) or not len(offer_rows):
        return first.trades
    bid_quotes = requoting(bids.price_micro_per_kwh[bid_rows], mean).clip(FEED_IN, RETAIL)
    offer_quotes = requoting(offers.price_micro_per_kwh[offer_rows], mean).clip(FEED_IN, RETAIL)
    second = match_quotes(
        _orders(bid_quotes, first.remaining_bid_wh[bid_rows], RETAIL),
        _orders(offer_quotes, first.remaining_offer_wh[offer_rows], FEED_IN),
        TieRule.PRO_RATA,
    ).trades
    stage = np.full_like(second.stage, SECOND_STAGE)
    return first.trades.followed_by(
        replace(second, stage=stage, bid=bid_rows[second.bid], offer=offer_rows[second.offer])
    )


def _orders(quotes: IntArray, energy_wh: IntArray, limit: int) -> Orders:
    zeros = np.zeros(len(quotes), np.int64)
    return Orders(quotes, energy_wh, zeros + limit, zeros, np.arange(len(quotes)))
