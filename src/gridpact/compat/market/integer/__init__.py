"""`gridpact.market.integer` of version 0.1: the two-stage double auction on integer arrays."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.ledger.orderbook.matching import Matching, Trades
from gridpact.ledger.orderbook.orders import ENERGY_TOTAL_MAX, ORDERS_MAX, Orders
from gridpact.markets.auction.matching import match
from gridpact.markets.auction.reference import match_plain

if TYPE_CHECKING:
    from gridpact.core.model import TieRule
    from gridpact.core.quantize import IntArray

__all__ = [
    "ENERGY_TOTAL_MAX",
    "ORDERS_MAX",
    "AuctionResult",
    "Orders",
    "Trades",
    "clear_auction",
    "clear_auction_plain",
]


@dataclass(frozen=True, slots=True, eq=False)
class AuctionResult:
    """A `Matching` whose reference price is a field instead of a property."""

    trades: Trades
    reference_price_micro_per_kwh: int | None
    remaining_offer_wh: IntArray
    remaining_bid_wh: IntArray

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, AuctionResult):
            return NotImplemented
        return self._comparison_key() == other._comparison_key()

    __hash__ = None  # type: ignore[assignment]  # The arrays are mutable.

    def _comparison_key(self) -> tuple[int | None, Matching]:
        matching = Matching(self.trades, self.remaining_offer_wh, self.remaining_bid_wh)
        return self.reference_price_micro_per_kwh, matching


def clear_auction(bids: Orders, offers: Orders, tie: TieRule) -> AuctionResult:
    """Clear the book of one slot in two stages."""
    return _convert_matching(match(bids, offers, tie))


def clear_auction_plain(bids: Orders, offers: Orders, tie: TieRule) -> AuctionResult:
    """Compute the result of `clear_auction` with the reference implementation."""
    return _convert_matching(match_plain(bids, offers, tie))


def _convert_matching(matching: Matching) -> AuctionResult:
    return AuctionResult(
        matching.trades,
        matching.reference_price_micro_per_kwh,
        matching.remaining_offer_wh,
        matching.remaining_bid_wh,
    )
