"""The argument of a market rule that is written as a function of one order book."""

# For `inspect.signature` of public names, since importing NumPy would slow the start.
from __future__ import annotations  # noqa: TID251

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.core.model import Slot, SlotTariff, TieRule
    from gridpact.ledger.orderbook.matching import Trades
    from gridpact.ledger.orderbook.orders import Orders


@dataclass(frozen=True, slots=True)
class OrderBook:
    """The orders of one gate. It holds only data of the ledger, so that an audit can rebuild it."""

    slot: Slot
    """The delivery slot: `start_s`, and the `length_s` that is usual in the market."""
    tariff: SlotTariff
    """`retail_micro_per_kwh`, `feed_in_micro_per_kwh` and `network_fee_micro_per_kwh`."""
    lowest_micro_per_kwh: int
    """Feed-in price plus the seller's share of the network fee."""
    highest_micro_per_kwh: int
    """Retail price minus the buyer's share of the network fee."""
    bids: Orders
    """The bids, as parallel integer arrays such as `price_micro_per_kwh` and `energy_wh`."""
    offers: Orders
    """The offers, as parallel integer arrays like `bids`."""
    buyers: tuple[str, ...]
    """The member of each bid."""
    sellers: tuple[str, ...]
    """The member of each offer."""
    demand_wh: int
    """Energy of all bids; never 0."""
    supply_wh: int
    """Energy of all offers; never 0."""
    trades: Trades
    """Merit-order trades for the rule to price: indices `bid` and `offer`, and `energy_wh`."""
    tie: TieRule
    """The market's priority among equal prices."""
