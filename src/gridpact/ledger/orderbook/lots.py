"""A deterministic lottery among members, seeded by the book's name so orders cannot bias it."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.codec import sha256, tagged_hash
from gridpact.ledger.orderbook.orders import Orders

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

LOT = b"gridpact/muda/v1"


def lots(orders: Orders) -> IntArray:
    """Return a lottery number for each order; all orders of one sender get the same number."""
    senders = orders.senders
    book, names = ("", orders.rank.tolist()) if senders is None else senders[:2]
    seed = tagged_hash(LOT, book.encode())
    drawn = {
        name: int.from_bytes(sha256(seed + str(name).encode())[:7], "big") for name in set(names)
    }
    return np.array([drawn[name] for name in names], np.int64)


def ranked_by_lot(orders: Orders) -> Orders:
    """Rerank orders by lot, so that ties do not always favour the same names."""
    rank = np.empty(len(orders), np.int64)
    rank[np.lexsort((orders.rank, lots(orders)))] = np.arange(len(orders))
    return replace(orders, rank=rank)


def rank_ties_by_lot(bids: Orders, offers: Orders) -> tuple[Orders, Orders]:
    """Rank each side by lot if the other side has different prices.

    The first of several equal bids gets the cheapest offer. In the order of their ids, the same
    member would get it in every slot.
    """
    return (
        ranked_by_lot(bids) if _has_different_prices(offers) else bids,
        ranked_by_lot(offers) if _has_different_prices(bids) else offers,
    )


def _has_different_prices(orders: Orders) -> bool:
    columns = orders.price_micro_per_kwh, orders.limit_micro_per_kwh
    return any((prices != prices[:1]).any() for prices in columns)
