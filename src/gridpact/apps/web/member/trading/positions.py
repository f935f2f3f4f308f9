"""A member's orders, trades and contracts in every kind of market, until their day is final."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

from gridpact.core.codec import Wire
from gridpact.core.model import Phase, Side, SlotContracts, SlotOrders, SlotState
from gridpact.core.model.microgrids import Agreement, SlotBid
from gridpact.ledger.kernel.key_parts import parse_start_s
from gridpact.ledger.rules.keys import slot_key
from gridpact.markets.bilateral.acceptance import BindingOffers
from gridpact.markets.bilateral.offers import BINDING_OFFERS, OFFERS, OpenOffers
from gridpact.markets.bilateral.terms import SlotDeals
from gridpact.markets.blocks.terms import BlockResults, PlacedOrders
from gridpact.markets.blocks.terms import Position as NetPosition
from gridpact.markets.requests.terms import KEY_PREFIXES, SlotRequest
from gridpact.operations.view import LedgerView


@dataclass(frozen=True, slots=True)
class Position:
    """Energy that a member has ordered or traded for a range of slots."""

    start_s: int
    end_s: int
    side: Side
    energy_wh: int
    """Energy of the order or trade. For a trade, 0 means that the order found no match."""
    price_micro_per_kwh: int | None = None
    """The mean price of a trade."""
    limit_micro_per_kwh: int | None = None
    counterparty: str = ""
    is_block: bool = False
    quote_micro_per_kwh: int | None = None
    """The price that an order names first, if that is not its limit."""

    @property
    def is_sale(self) -> bool:
        """Whether the member sells."""
        return self.side == Side.OFFER


class Positions(NamedTuple):
    """A member's positions; adjacent slots with equal terms are merged."""

    orders: list[Position]
    """Orders that are still open, the earliest first."""
    trades: list[Position]
    """Results of cleared slots, the latest first."""
    contracts: list[Position]
    """Bilateral contracts and accepted block orders, the latest first."""
    slot_trades: list[Position]
    """The trades of each single slot, and its contracts until it is cleared; none is merged."""


def read_positions(view: LedgerView, member: str) -> Positions:
    """Read a member's positions in the ledger's market."""
    reader = _Reader(view, member)
    orders = [*reader.list_orders(), *reader.list_block_orders(), *reader.list_contract_offers()]
    contracts = list(reader.list_contracts())
    trades = {(trade.start_s, trade.side): trade for trade in reader.list_trades()}
    open_orders = []
    for first_s, order in orders:
        slot = reader.get_slot(first_s)
        if slot is not None and slot.phase < Phase.CLEARED:
            open_orders += [order] if order.energy_wh else []
        elif not order.is_block and order.end_s - order.start_s == reader.length_s:
            key = order.start_s, order.side
            trade = trades.get(key, replace(order, energy_wh=0))
            trades[key] = replace(trade, limit_micro_per_kwh=order.limit_micro_per_kwh)
    slot_trades = [trade for trade in trades.values() if trade.energy_wh]
    cleared = {(trade.start_s, trade.side) for trade in slot_trades}
    slot_trades += (
        deal for deal in contracts if not deal.is_block and (deal.start_s, deal.side) not in cleared
    )
    return Positions(
        _merge(open_orders), _merge(trades.values())[::-1], _merge(contracts)[::-1], slot_trades
    )


def _merge(positions: Iterable[Position]) -> list[Position]:
    """Join adjacent positions that differ only in their energy, and sort them by time."""
    merged: dict[Position, Position] = {}  # by their terms and end, with no start or energy
    for position in sorted(positions, key=lambda item: item.start_s):
        terms = replace(position, start_s=0, energy_wh=min(1, position.energy_wh))
        joined = position
        for end_s in (position.start_s, position.end_s):
            if earlier := merged.pop(replace(terms, end_s=end_s), None):
                start_s = min(earlier.start_s, joined.start_s)
                joined = replace(
                    joined, start_s=start_s, energy_wh=earlier.energy_wh + joined.energy_wh
                )
        merged[terms] = joined
    return sorted(merged.values(), key=lambda item: item.start_s)


class _Reader:
    """Reads a member's orders, trades and contracts; each order has the slot that clears it."""

    def __init__(self, view: LedgerView, member: str) -> None:
        self._view, self._member, market = view, member, view.genesis.markets[0]
        self._market, self.length_s = market.market, market.slot_length_s

    def get_slot(self, start_s: int) -> SlotState | None:
        return self._view.get(slot_key(self._market, start_s), SlotState)

    def _scan[WireType: Wire](
        self, namespace: str, wire_type: type[WireType]
    ) -> dict[int, WireType]:
        entries = self._view.scan(f"{namespace}/{self._member}/{self._market}/", wire_type)
        return {parse_start_s(key): value for key, value in entries.items()}

    def _build(
        self, start_s: int, side: Side, energy_wh: int, limit: int | None = None, slots: int = 1
    ) -> Position:
        return Position(start_s, start_s + slots * self.length_s, side, energy_wh, None, limit)

    def list_orders(self) -> Iterator[tuple[int, Position]]:
        for start_s, stored in self._scan("orders", SlotOrders).items():
            for order in stored.orders:
                limit = order.limit_micro_per_kwh
                position = self._build(start_s, order.side, order.energy_wh, limit)
                if order.price_micro_per_kwh != limit:
                    position = replace(position, quote_micro_per_kwh=order.price_micro_per_kwh)
                yield start_s, position
        for side, namespace in KEY_PREFIXES.items():
            for start_s, asked in self._scan(namespace, SlotRequest).items():
                yield (
                    start_s,
                    self._build(start_s, side, asked.energy_wh, asked.price_micro_per_kwh),
                )
        # A microgrid bids for a window, of which only the first slot becomes binding.
        for start_s, placed in self._scan("bids", SlotBid).items():
            if net_wh := placed.bid.renewable_wh[0] - placed.bid.load_wh[0]:
                yield start_s, self._build(start_s, _get_side(net_wh), abs(net_wh))

    def list_block_orders(self) -> Iterator[tuple[int, Position]]:
        for first_s, placed in self._scan("placed", PlacedOrders).items():
            for index, quote in (
                pair for order in placed.quotes for pair in enumerate(order.quotes)
            ):
                if quote.energy_wh:
                    start_s, limit = first_s + index * self.length_s, quote.price_micro_per_kwh
                    yield first_s, self._build(start_s, quote.side, quote.energy_wh, limit)
            for block in (order.block for order in placed.blocks):
                slots, limit = len(block.energy_wh) + block.later_slots, block.price_micro_per_kwh
                window = self._build(first_s, block.side, sum(block.energy_wh), limit, slots)
                yield first_s, replace(window, is_block=True)

    def list_contract_offers(self) -> Iterator[tuple[int, Position]]:
        binding = self._scan(BINDING_OFFERS, BindingOffers).values()
        unsold_wh = {
            offer.nonce: sum(offer.unsold.energy_wh) for own in binding for offer in own.offers
        }
        for first_s, stored in self._scan(OFFERS, OpenOffers).items():
            for offer in stored.offers:
                energy_wh, price = (
                    unsold_wh.get(offer.nonce, offer.energy_wh),
                    offer.price_micro_per_kwh,
                )
                yield first_s, self._build(first_s, offer.side, energy_wh, price, offer.slots)

    def list_contracts(self) -> Iterator[Position]:
        for start_s, stored in self._scan("deals", SlotDeals).items():
            for deal in stored.deals:
                position = self._build(start_s, deal.side, deal.energy_wh)
                price = deal.price_micro_per_kwh
                yield replace(position, price_micro_per_kwh=price, counterparty=deal.counterparty)
        for first_s, results in self._scan("block-results", BlockResults).items():
            for run in results.accepted:
                start_s = first_s + run.later_slots * self.length_s
                position = self._build(start_s, run.side, run.energy_wh, slots=run.slots)
                yield replace(position, is_block=True)

    def list_trades(self) -> Iterator[Position]:
        """Yield the traded energy of each cleared slot and side, at its mean price."""
        for start_s, stored in self._scan("contracts", SlotContracts).items():
            sums: dict[Side, list[int]] = defaultdict(lambda: [0, 0])
            for contract in stored.contracts:
                energy_wh = contract.energy_wh - contract.curtailed_wh
                sums[contract.side][0] += energy_wh
                sums[contract.side][1] += energy_wh * contract.price_sum_micro_per_kwh
            for side, (energy_wh, doubled) in sums.items():
                price = doubled // (2 * energy_wh) if energy_wh else None
                yield replace(self._build(start_s, side, energy_wh), price_micro_per_kwh=price)
        for start_s, net in self._scan("positions", NetPosition).items():
            if net.net_wh and (slot := self.get_slot(start_s)):
                position = self._build(start_s, _get_side(net.net_wh), abs(net.net_wh))
                price = slot.reference_price_micro_per_kwh
                yield replace(position, price_micro_per_kwh=price if price >= 0 else None)
        for start_s, agreement in self._scan("agreements", Agreement).items():
            flows = {Side.OFFER: agreement.sales, Side.BID: agreement.purchases}
            for side, own in flows.items():
                if energy_wh := sum(flow.energy_wh for flow in own):
                    # One transfer pays for both directions, so only a single one has a price.
                    paid_nano = agreement.transfer_nano * (1 if side == Side.OFFER else -1)
                    price = None if all(flows.values()) else paid_nano // energy_wh
                    yield replace(self._build(start_s, side, energy_wh), price_micro_per_kwh=price)


def _get_side(net_wh: int) -> Side:
    return Side.OFFER if net_wh > 0 else Side.BID
