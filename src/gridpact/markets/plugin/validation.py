"""Validation of the values that a user's market rule returns."""

from dataclasses import fields, replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.units import QUANTITY_MAX
from gridpact.core.user_functions import show_value
from gridpact.ledger.orderbook.matching import Matching, Trades

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray
    from gridpact.ledger.orderbook.orders import Orders

VALUE_MAX = 2 * QUANTITY_MAX
"""Bound on every number of a matching, the largest price sum; it keeps int64 from overflowing."""


class InvalidResultError(Exception):
    """A user's market rule returned an invalid result; callers prefix the text with its name."""


def apply_prices(prices: object, pairs: Matching) -> Matching:
    """Price the matched trades with a rule's result: one price for all, or one per trade."""
    if not hasattr(prices, "__len__") or getattr(prices, "ndim", 1) == 0:
        prices = [prices] * len(pairs.trades)
    sums = 2 * _read_integers(prices, "prices", len(pairs.trades), "trade")
    return replace(pairs, trades=replace(pairs.trades, price_sum_micro_per_kwh=sums))


def validate_matching(matching: object, bids: Orders, offers: Orders) -> Matching:
    """Return a matching with int64 columns, if it respects the orders.

    Raises:
        InvalidResultError: the first violation, with its value.
    """
    if not (isinstance(matching, Matching) and isinstance(matching.trades, Trades)):
        raise InvalidResultError(
            f"returned {show_value(matching)}; return a Matching with Trades, or take one argument "
            "to price an order book, or four to price the metered totals"
        )
    count = len(_read_integers(matching.trades.stage, "trades.stage"))
    trades = Trades(
        *(
            _read_integers(getattr(matching.trades, name), f"trades.{name}", count, "trade")
            for name in (field.name for field in fields(Trades))
        )
    )
    if len(empty := trades.energy_wh[trades.energy_wh < 1]):
        raise InvalidResultError(f"creates a trade with zero energy or less: {empty[0]} Wh")
    if (trades.stage < 0).any():
        raise InvalidResultError(f"returned the stage {trades.stage.min()}; use 1 or 2")
    left_offer_wh = _check_side("offer", offers, trades, matching.remaining_offer_wh)
    left_bid_wh = _check_side("bid", bids, trades, matching.remaining_bid_wh)
    _check_prices(trades, bids, offers)
    return Matching(trades, left_offer_wh, left_bid_wh)


def _read_integers(values: object, name: str, length: int | None = None, per: str = "") -> IntArray:
    """Convert a column to int64. Floats are never rounded, because they stand for money."""
    array = values if isinstance(values, np.ndarray) else np.array(values, dtype=object)
    if array.ndim != 1 or (length is not None and len(array) != length):
        wanted = "a flat list" if length is None else f"{length}, one for each {per}"
        raise InvalidResultError(
            f"returned {array.size} values as {name}: {show_value(values)}; return {wanted}"
        )
    if array.dtype.kind not in "iu":
        for value in array.tolist():
            if isinstance(value, bool) or not isinstance(value, int | np.integer):
                raise InvalidResultError(
                    f"returned {show_value(value)} ({type(value).__name__}) in {name}; return "
                    "integers, with prices in micro-currency per kWh: use // or round()"
                )
    if len(huge := array[(array > VALUE_MAX) | (array < -VALUE_MAX)]):
        raise InvalidResultError(f"returned {huge[0]} in {name}; allowed: 0 to {VALUE_MAX}")
    return array.astype(np.int64)


def _check_side(side: str, orders: Orders, trades: Trades, remaining: object) -> IntArray:
    """Check that each order's trades and remainder add up to its energy; return the remainders."""
    rows = getattr(trades, side)
    if len(unknown := rows[(rows < 0) | (rows >= len(orders))]):
        raise InvalidResultError(
            f"returned the row {unknown[0]} in trades.{side}; there are {len(orders)} {side}s"
        )
    left_wh = _read_integers(remaining, f"remaining_{side}_wh", len(orders), side)
    traded_wh = np.zeros(len(orders), np.int64)
    np.add.at(traded_wh, rows, trades.energy_wh)
    if len(wrong := np.flatnonzero((traded_wh + left_wh != orders.energy_wh) | (left_wh < 0))):
        row = wrong[0]
        raise InvalidResultError(
            f"trades an amount of energy that does not match the orders: {side} {row} has "
            f"{orders.energy_wh[row]} Wh, but {traded_wh[row]} trade and {left_wh[row]} remain"
        )
    return left_wh


def _check_prices(trades: Trades, bids: Orders, offers: Orders) -> None:
    """Check that every trade's price lies between its offer price and its bid price.

    Escrow covers no more than the bid price, and no seller may sell below its own price.
    """
    lowest = offers.price_micro_per_kwh[trades.offer].astype(np.int64)
    highest = bids.price_micro_per_kwh[trades.bid].astype(np.int64)
    sums = trades.price_sum_micro_per_kwh
    if len(wrong := np.flatnonzero((sums < 2 * lowest) | (sums > 2 * highest))):
        row = wrong[0]
        whole, half = divmod(abs(int(sums[row])), 2)
        price = f"{'-' if sums[row] < 0 else ''}{whole}{'.5' if half else ''}"
        raise InvalidResultError(
            f"sets a price that is not between the two quotes: {price} for an offer at "
            f"{lowest[row]} and a bid at {highest[row]} micro-currency per kWh; stay between them"
        )
