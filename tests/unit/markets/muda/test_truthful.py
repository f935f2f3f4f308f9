"""The market `muda` is strategy-proof: no member gains by misreporting its valuation.

Method: random small books. One member quotes the truth, then something else, while all others stay
as they are. The two-stage auction goes through the same and is the twin that must fail.
"""

from random import Random
from typing import NamedTuple

import numpy as np
from tests.support.order_books import Match
from tests.support.searches import search, sized

from gridpact.core.model import TieRule
from gridpact.ledger.orderbook.orders import Orders, Senders
from gridpact.markets.auction.matching import match as auction
from gridpact.markets.muda.matching import match as muda

LOW, HIGH = 10, 30
"""Prices outside the market: nobody quotes beyond them."""


class Part(NamedTuple):
    """One order."""

    sender: str
    price: int
    energy_wh: int


def side(book: str, parts: list[Part]) -> Orders:
    return Orders.of(
        price_micro_per_kwh=[part.price for part in parts],
        energy_wh=[part.energy_wh for part in parts],
        senders=Senders(book, [part.sender for part in parts]),
    )


def gain(
    match: Match,
    book: str,
    worth: list[Part],
    quoted: list[Part],
    others: dict[bool, list[Part]],
    *,
    buys: bool,
) -> int:
    """Return twice a member's true surplus; energy beyond its needs has no value."""
    sides = {buys: [*others[buys], *quoted], not buys: others[not buys]}
    trades = match(side(book, sides[True]), side(book, sides[False]), TieRule.PRO_RATA).trades
    rows = trades.bid if buys else trades.offer
    mine = rows >= len(others[buys])
    energy = int(trades.energy_wh[mine].sum())
    money = int(np.dot(trades.energy_wh[mine], trades.price_sum_micro_per_kwh[mine]))
    units = [part.price for part in worth for _ in range(part.energy_wh)]
    units = sorted(units, reverse=buys) + [0 if buys else HIGH] * energy
    value = 2 * sum(units[:energy])
    return value - money if buys else money - value


def orders(chance: Random, sender: str) -> list[Part]:
    return [
        Part(sender, chance.randint(LOW, HIGH), chance.randint(1, 5))
        for _ in range(chance.randint(1, 2))
    ]


def best_lie(match: Match, seed: int) -> int:
    """Return a member's largest gain from several misreports in a random book."""
    chance = Random(seed)
    buys = chance.random() < 0.5
    others = {
        bids: [
            part
            for number in range(chance.randint(2, 6))
            for part in orders(chance, f"{'buyer' if bids else 'seller'}-{number}")
        ]
        for bids in (True, False)
    }
    worth = orders(chance, "me")
    truth = gain(match, str(seed), worth, worth, others, buys=buys)
    assert truth >= 0
    lies = [
        [Part("me", chance.randint(LOW, HIGH), chance.randint(1, 8)) for _ in worth]
        for _ in range(6)
    ]
    return max(gain(match, str(seed), worth, lie, others, buys=buys) - truth for lie in lies)


@search
def test_no_misreport_pays() -> None:
    assert max(best_lie(muda, seed) for seed in range(sized(200, 1_000))) == 0


def test_misreports_pay_in_the_two_stage_auction() -> None:
    assert sum(best_lie(auction, seed) > 0 for seed in range(100)) > 10


def test_members_change_halves_from_slot_to_slot() -> None:
    """With one order at each end of a book trades need luck, which all slots do not withhold."""
    parts = [Part(f"home-{number}", 20, 1) for number in range(4)]
    traded = [
        len(muda(side(str(slot), parts[:2]), side(str(slot), parts[2:]), TieRule.TIME).trades)
        for slot in range(50)
    ]
    assert 0 < sum(count > 0 for count in traded) < 50
