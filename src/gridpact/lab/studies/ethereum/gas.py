"""What the contract costs: gas of each step by the number of orders."""

from __future__ import annotations

from dataclasses import dataclass
from random import Random
from statistics import mean

from gridpact.lab.studies.auction.year import FEED_IN, HOURS, RETAIL
from gridpact.lab.studies.ethereum.books import cleared
from gridpact.lab.studies.ethereum.day import FROM_S, HOUR_S, RULES
from gridpact.lab.studies.ethereum.evm_client import Call, Game, Order, Play, opening, placing

ENERGIES_WH = range(100, 3_000)


@dataclass(frozen=True, slots=True)
class Gas:
    """Gas of one slot in which each member has an order, half of them to buy."""

    orders: int
    trades: int
    order: float
    """Of one order in a transaction of its own."""
    order_of_day: float
    """Of one order among those of a day in one transaction."""
    clearing: int
    settlement: int

    @property
    def slot(self) -> float:
        """Everything, with orders in transactions of their own."""
        return self.orders * self.order + self.clearing + self.settlement

    @property
    def slot_by_day(self) -> float:
        """Everything, with the orders of a day in one transaction."""
        return self.orders * self.order_of_day + self.clearing + self.settlement


def measure(play: Play, members: int, chance: Random) -> Gas:
    """Trade one slot on a local node."""
    book = [_order(chance, buys=bool(row % 2)) for row in range(members)]
    start_s, later_s = FROM_S + HOUR_S, FROM_S + 2 * HOUR_S
    first = opening(members)
    placed = [placing(member, [(start_s, order)]) for member, order in enumerate(book, 1)]
    day = placing(1, [(later_s + hour * HOUR_S, book[0]) for hour in range(HOURS)])
    net_wh = [-wh if buys else wh for buys, wh, _, _ in book]
    closing = [
        Call("clear", [start_s], at_s=start_s),
        Call("settle", [start_s, net_wh], at_s=later_s),
    ]
    answers = play(Game(RULES, [*first, *placed, day, *closing], FROM_S)).answers[len(first) :]
    *orders, whole_day, clearing, settlement = (answer.gas for answer in answers)
    return Gas(members, len(cleared(book)), mean(orders), whole_day / HOURS, clearing, settlement)


def _order(chance: Random, *, buys: bool) -> Order:
    price = chance.randint(FEED_IN, RETAIL)
    return buys, chance.choice(ENERGIES_WH), price, RETAIL if buys else FEED_IN
