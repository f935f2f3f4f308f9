"""One clearing of an order book, on arrays or data frames."""

# For `inspect.signature` of public names, since importing Polars would slow the start.
from __future__ import annotations  # noqa: TID251

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal

import numpy as np

from gridpact.core.arguments import check_types
from gridpact.core.errors import InputError, Problem
from gridpact.core.registry import order_books
from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.order_book.book_clearing import check_tie, list_trade_columns, match_orders

if TYPE_CHECKING:
    import polars as pl

    from gridpact.core.quantize import IntArray

type Book = pl.DataFrame | Mapping[str, Any]
"""One side of an order book: named columns of integers, as numpy arrays, series or lists."""

REQUIRED = ("price_micro_per_kwh", "energy_wh")
OPTIONAL = ("limit_micro_per_kwh", "submitted_ms", "order_id")


@dataclass(frozen=True, slots=True, eq=False)
class Clearing:
    """The result of clearing an order book."""

    trades: pl.DataFrame
    """Trades in matching order.

    Columns: `stage`, `offer` and `bid` (row numbers in the books), `energy_wh`,
    `price_sum_micro_per_kwh` (twice the price), `payment_nano` (paid by the buyer) and
    `income_nano` (received by the seller, at most one nano less).
    """
    reference_price_micro_per_kwh: int | None
    """Mean trade price of the first stage; None without a trade."""
    remaining_bid_wh: IntArray
    """Unmatched energy of each bid, in the row order of the bids."""
    remaining_offer_wh: IntArray
    """Unmatched energy of each offer, in the row order of the offers."""


def clear_auction(
    bids: Book,
    offers: Book,
    *,
    tie: Literal["pro_rata", "time"] = "pro_rata",
    market: str = "auction",
) -> Clearing:
    """Clear the order book of one delivery slot, in the two-stage double auction or another market.

    Each side needs the columns `price_micro_per_kwh` and `energy_wh`; it may have
    `limit_micro_per_kwh` (private limit of the second stage; defaults to the price),
    `submitted_ms` (used by `tie="time"`) and `order_id` (breaks ties; defaults to the row order).

    Args:
        bids: orders to buy.
        offers: orders to sell.
        tie: the allocation rule among orders with equal prices.
        market: `auction`, `uniform` (one price for all), `pay-as-bid`, `listing` or `muda`, as
            `gridpact market clear` names them.
    Raises:
        InputError: either side is invalid; lists all problems by column and row.

    >>> import gridpact
    >>> clearing = gridpact.clear_auction(
    ...     bids={"price_micro_per_kwh": [300_000, 250_000], "energy_wh": [400, 600]},
    ...     offers={"price_micro_per_kwh": [100_000], "energy_wh": [700]},
    ... )
    >>> clearing.trades["energy_wh"].to_list(), clearing.remaining_bid_wh.tolist()
    ([400, 300], [0, 300])
    >>> clearing.trades["payment_nano"].sum(), clearing.reference_price_micro_per_kwh
    (132500000, 187500)

    Source: [WANG24], section 3.2.2; each market's package in `gridpact.markets` documents our
    deviations.
    """
    check_types(tie=(tie, str), market=(market, str))
    import polars as pl

    problems = check_tie("tie", tie)
    markets = order_books()
    if market not in markets:
        problems.append(Problem("market", f"{market!r} is not one of: {', '.join(markets)}"))
    sides = [_orders(side, book, problems) for side, book in (("bids", bids), ("offers", offers))]
    demand, supply = sides
    if problems or demand is None or supply is None:
        raise InputError(problems)
    cleared = match_orders(demand, supply, market, tie)
    return Clearing(
        trades=pl.DataFrame(list_trade_columns(cleared.trades)),
        reference_price_micro_per_kwh=cleared.reference_price_micro_per_kwh,
        remaining_bid_wh=cleared.remaining_bid_wh,
        remaining_offer_wh=cleared.remaining_offer_wh,
    )


def _orders(side: str, book: Book, problems: list[Problem]) -> Orders | None:
    """Validate one side of a book; on failure, append to `problems` and return None."""
    if not hasattr(book, "columns"):  # Any library's data frame will do.
        check_types(**{side: (book, Mapping)})
    names = [str(name) for name in (book if isinstance(book, Mapping) else book.columns)]
    before = len(problems)
    allowed = (*REQUIRED, *OPTIONAL)
    problems += [
        Problem(f"{side}.{name}", f"is not an order book column; allowed: {', '.join(allowed)}")
        for name in names
        if name not in allowed
    ]
    problems += [
        Problem(f"{side}.{name}", "is missing; give one value per order")
        for name in REQUIRED
        if name not in names
    ]
    columns = {
        name: _to_integers(f"{side}.{name}", book[name], problems)
        for name in names
        if name in allowed and name != "order_id"
    }
    if len(problems) > before:
        return None
    price = columns["price_micro_per_kwh"]
    count = len(price)
    ranks = _ranks(side, book["order_id"], problems) if "order_id" in names else np.arange(count)
    return Orders(
        price_micro_per_kwh=price,
        energy_wh=columns["energy_wh"],
        limit_micro_per_kwh=columns.get("limit_micro_per_kwh", price),
        submitted_ms=columns.get("submitted_ms", np.zeros(count, np.int64)),
        rank=ranks,
    )


def _to_integers(where: str, values: Any, problems: list[Problem]) -> IntArray:
    """Convert a column to int64, rejecting floats because the caller must choose the rounding."""
    array = np.asarray(values)
    if array.size == 0:
        return np.zeros(0, np.int64)
    if array.ndim != 1 or array.dtype.kind not in "iu":
        fact = f"has type {array.dtype} and {array.ndim} dimensions"
        problems.append(
            Problem(
                where, f"{fact}; give a one-dimensional list of integers, rounding floats first"
            )
        )
        return np.zeros(0, np.int64)
    if not np.can_cast(array.dtype, np.int64) and array.max() > np.iinfo(np.int64).max:
        problems.append(Problem(where, "has numbers outside the signed 64-bit range"))
        return np.zeros(0, np.int64)
    return array.astype(np.int64)


def _ranks(side: str, ids: Any, problems: list[Problem]) -> IntArray:
    """Return the sort rank of each order id within its side, as text or as numbers."""
    array = np.asarray(ids)
    if array.dtype.kind == "O":
        array = array.astype(str)
    distinct, ranks = np.unique(array, return_inverse=True)
    if len(distinct) != len(array):
        problems.append(
            Problem(f"{side}.order_id", "contains a duplicate id; give every order a unique one")
        )
    return ranks.astype(np.int64)
