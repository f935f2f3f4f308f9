"""The priority of real members whose quotes are equal."""

from typing import TYPE_CHECKING

from gridpact.ledger.rules.terms import get_terms, is_real_market

if TYPE_CHECKING:
    from gridpact.ledger.kernel import Draft
    from gridpact.ledger.orderbook.orders import Orders
    from gridpact.ledger.rules.genesis import Market

LOTS_SINCE = 9
"""First version of the rules in which a real market ranks equal quotes by lot."""


def always_draws_lots(draft: Draft, market: Market, start_s: int) -> bool:
    """Return whether an order book is ranked by lot even if all quotes of a side are equal.

    Where quotes follow scarcity, trades and the remainder have different prices, so the pairs
    decide money. One order of 1 Wh at another price must not change all of them.
    """
    terms = get_terms(draft, market.market, start_s) if draft.rules_version >= LOTS_SINCE else None
    return market.community_rules is not None or (terms is not None and terms.follows_scarcity)


def break_ties(draft: Draft, market: Market, bids: Orders, offers: Orders) -> tuple[Orders, Orders]:
    """Rank equal quotes by lot in a real market, and in a simulation of one."""
    from gridpact.ledger.orderbook.lots import rank_ties_by_lot  # This loads numpy.

    is_real = draft.rules_version >= LOTS_SINCE and is_real_market(draft, market.market)
    if is_real or market.community_rules is not None:
        return rank_ties_by_lot(bids, offers)
    return bids, offers
