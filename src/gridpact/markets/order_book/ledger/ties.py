"""The priority of real members whose quotes are equal."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.ledger.rules.terms import is_real_market

if TYPE_CHECKING:
    from gridpact.ledger.kernel import Draft
    from gridpact.ledger.orderbook.orders import Orders

LOTS_SINCE = 9
"""First version of the rules in which a real market ranks equal quotes by lot."""


def break_ties(draft: Draft, market: str, bids: Orders, offers: Orders) -> tuple[Orders, Orders]:
    """Rank each side of a real market by lot if the other side has different prices.

    The first of several equal bids gets the cheapest offer. In the order of their ids, the same
    member would get it in every slot.
    """
    from gridpact.ledger.orderbook.lots import ranked_by_lot  # This loads numpy.

    if draft.rules_version < LOTS_SINCE or not is_real_market(draft, market):
        return bids, offers
    return (
        ranked_by_lot(bids) if _has_different_prices(offers) else bids,
        ranked_by_lot(offers) if _has_different_prices(bids) else offers,
    )


def _has_different_prices(orders: Orders) -> bool:
    columns = orders.price_micro_per_kwh, orders.limit_micro_per_kwh
    return any((prices != prices[:1]).any() for prices in columns)
