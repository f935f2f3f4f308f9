"""Lots: numbers of members that follow from the name of a book, so no order can change them."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.codec import sha256, tagged_hash
from gridpact.ledger.orderbook.orders import Orders

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

LOT = b"gridpact/muda/v1"


def lots(orders: Orders) -> IntArray:
    """Draw a number for the sender of each order: the same for all that it sent."""
    senders = orders.senders
    book, names = ("", orders.rank.tolist()) if senders is None else senders[:2]
    seed = tagged_hash(LOT, book.encode())
    drawn = {
        name: int.from_bytes(sha256(seed + str(name).encode())[:7], "big") for name in set(names)
    }
    return np.array([drawn[name] for name in names], np.int64)


def ranked_by_lot(orders: Orders) -> Orders:
    """Return orders whose equals are served by lot, else the same names would always come first."""
    rank = np.empty(len(orders), np.int64)
    rank[np.lexsort((orders.rank, lots(orders)))] = np.arange(len(orders))
    return replace(orders, rank=rank)
