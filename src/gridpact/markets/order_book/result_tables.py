"""The tables of a clearing without a ledger, for `gridpact market clear` and `gridpact.clear`.

Amounts are in exact units. Ids and slots keep the type that their table gave them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np
import polars as pl

from gridpact.ledger.orderbook.matching import sum_by_book

if TYPE_CHECKING:
    from gridpact.ledger.orderbook.matching import Matching
    from gridpact.markets.order_book.io import OrderTable

_HALF_WORD = 2**32


def tabulate_trades(table: OrderTable, matching: Matching) -> pl.DataFrame:
    """Return the trades with their parties, by slot and then in matching order."""
    trades = matching.trades
    book = table.list_books(table.bids)[trades.bid]
    rows = np.argsort(book, kind="stable")
    sellers = pl.Series(table.offers.rank[trades.offer[rows]])
    buyers = pl.Series(table.bids.rank[trades.bid[rows]])
    names, ids = table.labels["participant"], table.labels["order_id"]
    return pl.DataFrame(
        {
            "slot": table.slots.gather(book[rows]),
            "seller": names.gather(sellers),
            "buyer": names.gather(buyers),
            "seller_order": ids.gather(sellers),
            "buyer_order": ids.gather(buyers),
            "stage": trades.stage[rows],
            "energy_wh": trades.energy_wh[rows],
            "price_sum_micro_per_kwh": trades.price_sum_micro_per_kwh[rows],
            "payment_nano": trades.payment_nano[rows],
        }
    )


def tabulate_slots(table: OrderTable, matching: Matching) -> pl.DataFrame:
    """Return the totals of each slot."""
    trades = matching.trades
    count = len(table.slots)
    bid_book, offer_book = table.list_books(table.bids), table.list_books(table.offers)
    book = bid_book[trades.bid]
    references = pl.Series(matching.list_reference_prices(bid_book, count))
    # A slot's turnover may exceed 64 bits, so the upper and lower halves are added separately.
    upper, lower = (
        pl.Series(sum_by_book(half, book, count)).cast(pl.Int128)
        for half in np.divmod(trades.payment_nano, _HALF_WORD)
    )
    return pl.DataFrame(
        {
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
    )


def tabulate_unmatched(table: OrderTable, matching: Matching) -> pl.DataFrame:
    """Return the orders with energy left, as a table of orders that can be cleared again."""
    is_bid, price, left_wh = np.zeros((3, table.labels.height), np.int64)
    is_bid[table.bids.rank] = 1
    sides = (table.bids, matching.remaining_bid_wh), (table.offers, matching.remaining_offer_wh)
    for side, remaining_wh in sides:
        price[side.rank] = side.price_micro_per_kwh
        left_wh[side.rank] = remaining_wh
    rows = np.flatnonzero(left_wh)
    labels = table.labels[rows]
    columns = {
        "order_id": labels["order_id"],
        "participant": labels["participant"],
        "slot": table.slots.gather(labels["book"]),
        "side": pl.Series(["offer", "bid"]).gather(is_bid[rows]),
        "price_micro_per_kwh": price[rows],
        "energy_wh": left_wh[rows],
    }
    return pl.DataFrame(columns).hstack(
        labels.drop("order_id", "participant", "book").get_columns()
    )
