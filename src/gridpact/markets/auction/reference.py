"""Pure-Python reference of the two-stage auction: test oracle and benchmark baseline."""

from typing import TYPE_CHECKING

from gridpact.core.units import floor_divide
from gridpact.ledger.orderbook.reference import build_matching, match_stage, quotes

if TYPE_CHECKING:
    from gridpact.core.model import TieRule
    from gridpact.ledger.orderbook.matching import Matching
    from gridpact.ledger.orderbook.orders import Orders


def match_plain(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Return the same matching as `auction.match`, without vectorisation.

    Source: [WANG24], section 3.2.2, steps 1 and 2. Ours: as in `auction.match`.
    """
    sellers, buyers = quotes(bids, offers, tie)
    trades = match_stage(sellers, buyers, tie, stage=1)
    if trades:
        price_sums = sum(trade.price_sum_micro_per_kwh for trade in trades)
        reference = floor_divide(price_sums, 2 * len(trades))
        joining_sellers = [s for s in sellers if s.limit_micro_per_kwh <= reference]
        joining_buyers = [b for b in buyers if b.limit_micro_per_kwh >= reference]
        for quote in joining_sellers + joining_buyers:
            quote.price_micro_per_kwh = reference
        trades += match_stage(joining_sellers, joining_buyers, tie, stage=2)
    return build_matching(trades, sellers, buyers)
