"""The tables of a clearing without a ledger, for `gridpact market clear` and `gridpact.clear`.

Columns are arrays or series, in exact units. Ids and slots keep the type that their table has.
"""

from typing import TYPE_CHECKING, Any

import numpy as np
import polars as pl

from gridpact.ledger.orderbook.matching import sum_by_book

if TYPE_CHECKING:
    from gridpact.ledger.orderbook.matching import Matching
    from gridpact.markets.order_book.io import OrderTable

_HALF_WORD = 2**32


def tabulate_trades(table: OrderTable, matching: Matching) -> pl.DataFrame:
    """Return the columns of `collect_trades` as a frame."""
    return pl.DataFrame(collect_trades(table, matching))


def collect_trades(table: OrderTable, matching: Matching) -> dict[str, Any]:
    """Return the trades with their parties, by slot and then in matching order."""
    trades = matching.trades
    book = table.books[table.bids.rank][trades.bid]
    rows = np.argsort(book, kind="stable")
    sellers = pl.Series(table.offers.rank[trades.offer[rows]])
    buyers = pl.Series(table.bids.rank[trades.bid[rows]])
    names, ids = table.labels["participant"], table.labels["order_id"]
    return {
        "slot": table.slots[pl.Series(book[rows])],
        "seller": names[sellers],
        "buyer": names[buyers],
        "seller_order": ids[sellers],
        "buyer_order": ids[buyers],
        "stage": trades.stage[rows],
        "energy_wh": trades.energy_wh[rows],
        "price_sum_micro_per_kwh": trades.price_sum_micro_per_kwh[rows],
        "payment_nano": trades.payment_nano[rows],
    }


def collect_slots(table: OrderTable, matching: Matching) -> dict[str, Any]:
    """Return the totals of each slot."""
    trades = matching.trades
    count = len(table.slots)
    bid_book, offer_book = table.books[table.bids.rank], table.books[table.offers.rank]
    book = bid_book[trades.bid]
    references = pl.Series(matching.list_reference_prices(bid_book, count))
    # A slot's turnover may exceed 64 bits, so the upper and lower halves are added separately.
    upper, lower = (
        pl.Series(sum_by_book(half, book, count)).cast(pl.Int128)
        for half in np.divmod(trades.payment_nano, _HALF_WORD)
    )
    return {
        "slot": table.slots,
        "bids": np.bincount(bid_book, minlength=count),
        "offers": np.bincount(offer_book, minlength=count),
        "trades": np.bincount(book, minlength=count),
        "traded_wh": sum_by_book(trades.energy_wh, book, count),
        "second_stage_wh": sum_by_book(trades.energy_wh * (trades.stage == 2), book, count),
        "reference_price_micro_per_kwh": references.set(references < 0, None),
        "remaining_bid_wh": sum_by_book(matching.remaining_bid_wh, bid_book, count),
        "remaining_offer_wh": sum_by_book(matching.remaining_offer_wh, offer_book, count),
        "turnover_nano": upper * pl.Series([_HALF_WORD], dtype=pl.Int128) + lower,
        "empty_orders": table.empty_orders,
    }


def collect_unmatched(table: OrderTable, matching: Matching) -> dict[str, Any]:
    """Return the orders with energy left, as a table of orders that can be cleared again."""
    is_bid, price, left_wh = np.zeros((3, len(table.books)), np.int64)
    is_bid[table.bids.rank] = 1
    sides = (table.bids, matching.remaining_bid_wh), (table.offers, matching.remaining_offer_wh)
    for side, remaining_wh in sides:
        price[side.rank] = side.price_micro_per_kwh
        left_wh[side.rank] = remaining_wh
    rows = np.flatnonzero(left_wh)
    selection = pl.Series(rows)
    labels = {name: column[selection] for name, column in table.labels.items()}
    return {
        "order_id": labels.pop("order_id"),
        "participant": labels.pop("participant"),
        "slot": table.slots[pl.Series(table.books[rows])],
        "side": pl.Series(["offer", "bid"])[pl.Series(is_bid[rows])],
        "price_micro_per_kwh": price[rows],
        "energy_wh": left_wh[rows],
    } | labels
