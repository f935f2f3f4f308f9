"""Clearing of all slots of a table of orders, for `gridpact.clear` and `gridpact market clear`."""

from dataclasses import fields
from itertools import pairwise
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.errors import InputError
from gridpact.core.model import FeePayer, Slot, SlotTariff
from gridpact.core.registry import MARKETS
from gridpact.ledger.orderbook.matching import Matching, Trades
from gridpact.ledger.orderbook.orders import BookTerms, Orders, Senders
from gridpact.markets.order_book.book_clearing import check_tie, match_orders
from gridpact.markets.order_book.io import OrderTable, read_orders

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.core.quantize import IntArray

_SLOT_LENGTH_S = 900
"""Length that a pricing rule sees if the slots are numbers, or if there is only one."""


def clear_table(
    data: Any,
    market: str,
    tie: str,
    time_zone: str | None,
    arguments: tuple[str, str] = ("tie", "time_zone"),
    tariff: SlotTariff | None = None,
) -> tuple[OrderTable, Matching]:
    """Read a file or frame of orders, and match each slot separately.

    Args:
        arguments: the names of `tie` and `time_zone` in messages.
        tariff: the prices that a user's pricing rule sees, if they are known.

    Raises:
        InputError: all problems of the arguments and the table.
    """
    problems = check_tie(arguments[0], tie)
    try:
        table = read_orders(data, time_zone, arguments[1])
    except InputError as error:
        raise InputError([*problems, *error.problems]) from None
    if problems:
        raise InputError(problems)
    if MARKETS[market].matches_many:
        return table, match_orders(table.bids, table.offers, market, tie)
    return table, _match_each(table, market, tie, tariff)


def _match_each(table: OrderTable, market: str, tie: str, tariff: SlotTariff | None) -> Matching:
    """Call a market's rule for each slot, and join the results as if they came from one pass."""
    terms: Sequence[BookTerms | None] = [None] * len(table.slots)
    if tariff is not None:
        starts_s = table.slot_numbers
        has_steps = table.in_time and len(starts_s) > 1
        length_s = int(np.diff(starts_s).min()) if has_steps else _SLOT_LENGTH_S
        slots = [Slot(start_s, length_s) for start_s in starts_s.tolist()]
        terms = [BookTerms(slot, tariff, FeePayer.BUYER) for slot in slots]
    senders = [Senders(name, (), terms=terms[i]) for i, name in enumerate(table.name_slots())]
    books = zip(*(_split(table, side, senders) for side in (table.bids, table.offers)), strict=True)
    parts = [match_orders(bids, offers, market, tie) for bids, offers in books]
    columns = {
        field.name: np.concatenate([getattr(p.trades, field.name) for p in parts], dtype=np.int64)
        for field in fields(Trades)
    }
    counts = [len(part.trades) for part in parts]
    for name, side in (("bid", table.bids), ("offer", table.offers)):
        columns[name] += np.repeat(_find_firsts(table, side)[:-1], counts)
    return Matching(
        Trades(**columns),
        np.concatenate([part.remaining_offer_wh for part in parts]),
        np.concatenate([part.remaining_bid_wh for part in parts]),
    )


def _find_firsts(table: OrderTable, side: Orders) -> IntArray:
    """Return the row of one side at which each slot begins, and the end of the last."""
    return table.books[side.rank].searchsorted(np.arange(len(table.slots) + 1))


def _split(table: OrderTable, side: Orders, senders: Sequence[Senders]) -> Iterator[Orders]:
    """Yield one side of each slot's book, with its senders, and with ranks from 0 in each book."""
    names = tuple(map(str, table.labels["participant"][side.rank].to_list()))
    ranks = side.rank - table.books.searchsorted(table.books[side.rank])
    columns = side.price_micro_per_kwh, side.energy_wh, side.limit_micro_per_kwh, side.submitted_ms
    bounds = pairwise(_find_firsts(table, side).tolist())
    for book, (first, last) in zip(senders, bounds, strict=True):
        price, energy, limit, submitted = (column[first:last] for column in columns)
        members = book._replace(names=names[first:last])
        yield Orders(price, energy, limit, submitted, ranks[first:last], members)
