"""A year of three buyers and four sellers, cleared hourly by the production auction code."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import TieRule
from gridpact.core.units import SECONDS_PER_HOUR, money_nano
from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.auction.matching import match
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


@dataclass(frozen=True, slots=True)
class Days:
    """Energy in Wh by trader, day and hour."""

    load_wh: IntArray
    """Load of the three buyers, shape (3, days, 24)."""
    sun_wh: IntArray
    """PV generation of the four sellers, shape (4, days, 24)."""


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


def load_year() -> Days:
    """Load the bundled profiles for the year 2016."""
    profiles, _ = read_profiles()
    per_hour = SECONDS_PER_HOUR // INTERVAL_S

    def scale(names: tuple[str, ...], mean_wh: float) -> IntArray:
        hourly = np.array([profiles[name] for name in names], dtype=float)
        hourly = hourly.reshape(len(names), -1, HOURS, per_hour).sum(axis=3)
        means = hourly.sum(axis=2).mean(axis=1)
        energies: IntArray = np.rint(hourly * (mean_wh / means)[:, None, None]).astype(np.int64)
        return energies

    sun_wh = SUN_SHARE * DAY_WH * len(BUYERS) / len(SELLERS)
    return Days(scale(BUYERS, DAY_WH), scale(SELLERS, sun_wh))


def honest(_: int) -> FloatArray:
    """Return zero markups, so that every trader quotes the grid's prices."""
    return np.zeros(len(BUYERS) + len(SELLERS))


def clear_days(days: Days, quoting: Quoting = honest) -> AuctionResults:
    """Clear every hour; unmatched energy is traded with the grid."""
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
        trades = match(bids, offers, TieRule.PRO_RATA).trades
        # A trade replaces energy that would have been bought from and sold to the grid.
        saved = trades.payment_nano - RETAIL * trades.energy_wh
        gained = trades.income_nano - FEED_IN * trades.energy_wh
        np.add.at(paid[:, day], buyers[trades.bid], saved)
        np.add.at(earned[:, day], sellers[trades.offer], gained)
    return AuctionResults(
        paid, earned, RETAIL * days.load_wh.sum(axis=2), FEED_IN * days.sun_wh.sum(axis=2)
    )


def _orders(quotes: IntArray, energy_wh: IntArray, limit: int) -> Orders:
    zeros = np.zeros(len(quotes), np.int64)
    return Orders(quotes, energy_wh, zeros + limit, zeros, np.arange(len(quotes)))
