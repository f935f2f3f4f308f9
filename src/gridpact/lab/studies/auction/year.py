"""A year of three buyers and four sellers, cleared hour by hour by the auction itself."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import TieRule
from gridpact.core.units import money_nano
from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.auction.matching import match
from gridpact.simulation.scenario.simbench import INTERVAL_S, read_profiles

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray, IntArray

FEED_IN, RETAIL = 450_000, 670_000
"""0.45 and 0.67 yuan per kWh. Source: [WANG24], 4.1."""
BUYERS = ("H0-A", "G1-B", "G3-A")
"""Profiles of [SIMBENCH20]: a household and two businesses."""
SELLERS = ("PV1", "PV3", "PV4", "PV7")
HOURS = 24
DAY_WH = 100_000
"""Mean daily load of each buyer."""
SUN_SHARE = 0.68
"""Generation over load: both published gains can hold at this ratio alone."""

Quoting = Callable[[int], "FloatArray"]
"""Part of the room between the two grid prices that each trader's quote keeps, buyers first, given
the number of the hour; 0 is honest."""


@dataclass(frozen=True, slots=True)
class Days:
    """Energy in Wh by trader, day and hour."""

    load_wh: IntArray
    """Shape (3, days, 24)."""
    sun_wh: IntArray
    """Shape (4, days, 24)."""


@dataclass(frozen=True, slots=True)
class Cleared:
    """What days came to, in nano-yuan by trader and day."""

    paid_nano: IntArray
    """By buyers, to sellers and the grid."""
    earned_nano: IntArray
    """By sellers."""
    grid_paid_nano: IntArray
    """What buyers would pay the grid for everything."""
    grid_earned_nano: IntArray

    @property
    def gains(self) -> tuple[float, float]:
        """What sellers earn more and buyers pay less than with the grid, over all days."""
        more = self.earned_nano.sum() / self.grid_earned_nano.sum() - 1
        return float(more), 1 - float(self.paid_nano.sum() / self.grid_paid_nano.sum())

    @property
    def seller_gain(self) -> FloatArray:
        """The same of sellers by day; NaN without sun."""
        with np.errstate(invalid="ignore"):
            share: FloatArray = self.earned_nano.sum(axis=0) / self.grid_earned_nano.sum(axis=0)
        return share - 1

    @property
    def buyer_gain(self) -> FloatArray:
        """The same of buyers by day."""
        share: FloatArray = self.paid_nano.sum(axis=0) / self.grid_paid_nano.sum(axis=0)
        return 1 - share


def year() -> Days:
    """Return 2016 of the profiles that ship with the package."""
    profiles, _ = read_profiles()
    per_hour = 3600 // INTERVAL_S

    def scaled(names: tuple[str, ...], mean_wh: float) -> IntArray:
        hourly = np.array([profiles[name] for name in names], dtype=float)
        hourly = hourly.reshape(len(names), -1, HOURS, per_hour).sum(axis=3)
        means = hourly.sum(axis=2).mean(axis=1)
        energies: IntArray = np.rint(hourly * (mean_wh / means)[:, None, None]).astype(np.int64)
        return energies

    sun_wh = SUN_SHARE * DAY_WH * len(BUYERS) / len(SELLERS)
    return Days(scaled(BUYERS, DAY_WH), scaled(SELLERS, sun_wh))


def honest(_: int) -> FloatArray:
    """Quote the grid's prices."""
    return np.zeros(len(BUYERS) + len(SELLERS))


def clear_days(days: Days, quoting: Quoting = honest) -> Cleared:
    """Clear all hours; what finds no other side is with the grid."""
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
        kept = np.rint((RETAIL - FEED_IN) * quoting(number)).astype(np.int64)
        bids = _orders(RETAIL - kept[buyers], load[buyers], RETAIL)
        offers = _orders(FEED_IN + kept[len(BUYERS) + sellers], sun[sellers], FEED_IN)
        trades = match(bids, offers, TieRule.PRO_RATA).trades
        # A trade takes the place of energy that the grid would have sold and bought.
        saved = trades.payment_nano - RETAIL * trades.energy_wh
        gained = trades.income_nano - FEED_IN * trades.energy_wh
        np.add.at(paid[:, day], buyers[trades.bid], saved)
        np.add.at(earned[:, day], sellers[trades.offer], gained)
    return Cleared(
        paid, earned, RETAIL * days.load_wh.sum(axis=2), FEED_IN * days.sun_wh.sum(axis=2)
    )


def _orders(quotes: IntArray, energy_wh: IntArray, limit: int) -> Orders:
    nothing = np.zeros(len(quotes), np.int64)
    return Orders(quotes, energy_wh, nothing + limit, nothing, np.arange(len(quotes)))
