"""Clearing of an order file without a ledger, for `gridpact market clear` and `gridpact.clear`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import polars as pl

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import TieRule
from gridpact.core.registry import MARKETS, load
from gridpact.markets.order_book.io import SlotBook, read_orders

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.ledger.orderbook.matching import Matching

TIES = {rule.name.lower(): rule for rule in TieRule}


def clear_order_file(file: Path, market: str, tie: str) -> list[tuple[SlotBook, Matching]]:
    """Clear each slot of an order file separately, earliest first.

    Raises:
        InputError: the tie rule is unknown or the file is invalid; lists all problems.
    """
    problems = []
    if tie not in list(TIES):  # A caller's value may have no hash.
        problems.append(Problem("--tie", f"{tie!r} is not one of: {', '.join(TIES)}"))
    try:
        books = read_orders(file).books
    except InputError as error:
        raise InputError([*problems, *error.problems]) from None
    if problems:
        raise InputError(problems)
    match = load(MARKETS[market].match)
    return [(book, match(book.bids, book.offers, TIES[tie])) for book in books]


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
    tables = []
    for book, matching in cleared:
        trades = matching.trades
        names = {
            "slot": [book.slot] * len(trades),
            "seller": [book.offer_participants[row] for row in trades.offer],
            "buyer": [book.bid_participants[row] for row in trades.bid],
            "seller_order": [book.offer_ids[row] for row in trades.offer],
            "buyer_order": [book.bid_ids[row] for row in trades.bid],
        }
        numbers = {
            "stage": trades.stage,
            "energy_wh": trades.energy_wh,
            "price_sum_micro_per_kwh": trades.price_sum_micro_per_kwh,
            "payment_nano": trades.payment_nano,
        }
        # The types are stated, because a slot may have no trades.
        texts = pl.DataFrame(names, schema=dict.fromkeys(names, pl.String))
        tables.append(texts.hstack(pl.DataFrame(numbers).cast(pl.Int64)))
    return pl.concat(tables)
