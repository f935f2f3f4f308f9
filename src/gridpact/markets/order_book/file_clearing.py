"""Clearing of an order file without a ledger, for `gridpact market clear` and `gridpact.clear`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np
import polars as pl

from gridpact.core.errors import InputError
from gridpact.markets.order_book.book_clearing import check_tie, clear_books, list_trade_columns
from gridpact.markets.order_book.io import SlotBook, read_orders

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.ledger.orderbook.matching import Matching


def clear_order_file(file: Path, market: str, tie: str) -> list[tuple[SlotBook, Matching]]:
    """Clear each slot of an order file separately, earliest first.

    Raises:
        InputError: the tie rule is unknown or the file is invalid; lists all problems.
    """
    problems = check_tie("--tie", tie)
    try:
        books = read_orders(file).books
    except InputError as error:
        raise InputError([*problems, *error.problems]) from None
    if problems:
        raise InputError(problems)
    matchings = clear_books([(book.bids, book.offers) for book in books], market, tie)
    return list(zip(books, matchings, strict=True))


def list_prices(cleared: Sequence[tuple[SlotBook, Matching]]) -> list[int]:
    """Return the prices of all orders, in millionths per kWh."""
    sides = [side for book, _ in cleared for side in (book.bids, book.offers)]
    return [price for side in sides for price in side.price_micro_per_kwh.tolist()]


def summarise_slot(book: SlotBook, matching: Matching) -> dict[str, Any]:
    """Return the totals of one slot."""
    trades = matching.trades
    return {
        "slot": book.slot,
        "bids": len(book.bids),
        "offers": len(book.offers),
        "trades": len(trades),
        "traded_wh": int(trades.energy_wh.sum()),
        "second_stage_wh": int(trades.energy_wh[trades.stage == 2].sum()),
        "reference_price_micro_per_kwh": matching.reference_price_micro_per_kwh,
        "remaining_bid_wh": int(matching.remaining_bid_wh.sum()),
        "remaining_offer_wh": int(matching.remaining_offer_wh.sum()),
        "turnover_nano": sum(trades.payment_nano.tolist()),  # may exceed 64 bits
    }


def tabulate_slots(cleared: Sequence[tuple[SlotBook, Matching]]) -> pl.DataFrame:
    """Return the totals of all slots, in exact units."""
    return pl.DataFrame(
        [summarise_slot(book, matching) for book, matching in cleared],
        schema_overrides={"reference_price_micro_per_kwh": pl.Int64, "turnover_nano": pl.Int128},
    )


def tabulate_trades(cleared: Sequence[tuple[SlotBook, Matching]]) -> pl.DataFrame:
    """Return the trades of all slots with their parties, in exact units."""
    labels = []
    for book, matching in cleared:
        rows = zip(matching.trades.offer.tolist(), matching.trades.bid.tolist(), strict=True)
        sellers, buyers = book.offer_participants, book.bid_participants
        labels += [
            (book.slot, sellers[offer], buyers[bid], book.offer_ids[offer], book.bid_ids[bid])
            for offer, bid in rows
        ]
    # The types are stated, because there may be no trades.
    schema = dict.fromkeys(("slot", "seller", "buyer", "seller_order", "buyer_order"), pl.String)
    slots = [list_trade_columns(matching.trades) for _, matching in cleared]
    numbers = {
        name: np.concatenate([columns[name] for columns in slots], dtype=np.int64)
        for name in ("stage", "energy_wh", "price_sum_micro_per_kwh", "payment_nano")
    }
    return pl.DataFrame(labels, schema=schema, orient="row").hstack(pl.DataFrame(numbers))
