"""Gas cost of each step of the contract, by number of orders."""

from dataclasses import dataclass
from random import Random
from statistics import mean

from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.papers.wang24.auction.year import FEED_IN, HOURS, RETAIL
from gridpact.papers.wang24.ethereum.books import clear_book
from gridpact.papers.wang24.ethereum.day import FROM_S, RULES
from gridpact.papers.wang24.ethereum.evm_client import (
    Call,
    CallSequence,
    Executor,
    Order,
    order_call,
    setup_calls,
)

ENERGIES_WH = range(100, 3_000)


@dataclass(frozen=True, slots=True)
class Gas:
    """Gas of one slot in which each member has one order and half of the orders are bids."""

    orders: int
    trades: int
    order: float
    """Gas of an order placed in its own transaction."""
    order_of_day: float
    """Gas per order when a day's orders share one transaction."""
    clearing: int
    settlement: int

    @property
    def slot(self) -> float:
        """Total gas of the slot with one transaction per order."""
        return self.orders * self.order + self.clearing + self.settlement

    @property
    def slot_by_day(self) -> float:
        """Total gas of the slot with one transaction per member and day."""
        return self.orders * self.order_of_day + self.clearing + self.settlement


def measure(play: Executor, members: int, rng: Random) -> Gas:
    """Trade one slot on a local node."""
    book = [_order(rng, buys=bool(row % 2)) for row in range(members)]
    start_s, later_s = FROM_S + SECONDS_PER_HOUR, FROM_S + 2 * SECONDS_PER_HOUR
    first = setup_calls(members)
    placed = [order_call(member, [(start_s, order)]) for member, order in enumerate(book, 1)]
    day = order_call(1, [(later_s + hour * SECONDS_PER_HOUR, book[0]) for hour in range(HOURS)])
    net_wh = [-wh if buys else wh for buys, wh, _, _ in book]
    closing = [
        Call("clear", [start_s], at_s=start_s),
        Call("settle", [start_s, net_wh], at_s=later_s),
    ]
    answers = play(CallSequence(RULES, [*first, *placed, day, *closing], FROM_S)).answers[
        len(first) :
    ]
    *orders, whole_day, clearing, settlement = (answer.gas for answer in answers)
    return Gas(
        members, len(clear_book(book)), mean(orders), whole_day / HOURS, clearing, settlement
    )


def _order(rng: Random, *, buys: bool) -> Order:
    price = rng.randint(FEED_IN, RETAIL)
    return buys, rng.choice(ENERGIES_WH), price, RETAIL if buys else FEED_IN
