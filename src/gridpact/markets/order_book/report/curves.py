"""Supply and demand curves of one order book, as price over cumulative energy."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from itertools import groupby
from operator import itemgetter

from gridpact.core.model import PlacedOrder, RunResult, Scenario, Side, SlotResult
from gridpact.core.registry import MARKETS, load
from gridpact.core.user_functions import using_rule
from gridpact.ledger.orderbook.rules import book_name


@dataclass(frozen=True, slots=True)
class Step:
    """One step of a curve: an order, or consecutive trades at one price."""

    price_micro_per_kwh: int
    energy_wh: int
    until_wh: int
    """Cumulative energy up to and including this step."""


@dataclass(frozen=True, slots=True)
class OrderBook:
    """Supply and demand curves of one slot, with the trade prices."""

    slot: SlotResult
    demand: tuple[Step, ...]
    """Bids by falling price."""
    supply: tuple[Step, ...]
    """Offers by rising price."""
    prices: tuple[Step, ...]
    """Prices that buyers paid in the first stage, in trade order; empty without trades."""

    @property
    def first_stage_wh(self) -> int:
        """Energy traded where the curves overlap."""
        return self.slot.state.traded_wh - self.slot.state.second_stage_wh


def order_book(result: RunResult) -> OrderBook | None:
    """Return the book of the slot with the highest traded volume.

    Returns:
        None when nobody placed an order in the whole run.
    """
    book = result.fullest_book
    if book is None or not book.orders:
        return None
    (slot,) = (candidate for candidate in result.slots if candidate.slot == book.slot)
    if book.state is not None:
        slot = replace(slot, state=book.state)
    bids = [order for order in book.orders if order.side == Side.BID]
    offers = [order for order in book.orders if order.side == Side.OFFER]
    bids.sort(key=lambda order: (-order.price_micro_per_kwh, order.participant_id))
    offers.sort(key=lambda order: (order.price_micro_per_kwh, order.participant_id))
    name = book_name(result.scenario.market_id, book.slot.start_s)
    prices = _prices(result.scenario, slot, name, bids, offers) if slot.state.trades else ()
    return OrderBook(slot, _queue(bids), _queue(offers), prices)


def _prices(
    scenario: Scenario,
    slot: SlotResult,
    name: str,
    bids: list[PlacedOrder],
    offers: list[PlacedOrder],
) -> tuple[Step, ...]:
    """Rerun the market's matching and merge consecutive trades at the same price.

    The counterparties may depend on state beyond the orders, but the prices do not.
    """
    from gridpact.ledger.orderbook.lots import ranked_by_lot
    from gridpact.ledger.orderbook.orders import BookTerms, Orders, Senders

    market = MARKETS[scenario.mechanism]
    terms = BookTerms(
        replace(slot.slot, length_s=scenario.slot_length_s), slot.state.tariff, scenario.fee_payer
    )
    sides = [
        Orders.placed(
            orders, Senders(name, [order.participant_id for order in orders], terms=terms)
        )
        for orders in (bids, offers)
    ]
    if market.timed:
        sides = [ranked_by_lot(side) for side in sides]
    with using_rule(scenario.rule):
        trades = load(market.match)(*sides, scenario.tie).trades
    paid = [
        (price_sum // 2, energy_wh)
        for stage, price_sum, energy_wh in zip(
            trades.stage.tolist(),
            trades.price_sum_micro_per_kwh.tolist(),
            trades.energy_wh.tolist(),
            strict=True,
        )
        if stage == 1
    ]
    joined = groupby(paid, key=itemgetter(0))
    return _steps((price, sum(energy_wh for _, energy_wh in alike)) for price, alike in joined)


def _queue(orders: list[PlacedOrder]) -> tuple[Step, ...]:
    return _steps((order.price_micro_per_kwh, order.energy_wh) for order in orders)


def _steps(pairs: Iterable[tuple[int, int]]) -> tuple[Step, ...]:
    """Build curve steps with cumulative energy from (price, energy) pairs."""
    steps = []
    until_wh = 0
    for price_micro_per_kwh, energy_wh in pairs:
        until_wh += energy_wh
        steps.append(Step(price_micro_per_kwh, energy_wh, until_wh))
    return tuple(steps)
