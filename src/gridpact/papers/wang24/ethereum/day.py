"""A day of four sellers and three buyers, billed by the contract and by gridpact."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from random import Random

import numpy as np

from gridpact.core.model import Contract, FeePayer, Quality, Reading, Side, SlotTariff
from gridpact.core.units import SECONDS_PER_HOUR, split_half_unit
from gridpact.ledger.settlement import NO_BILL, add_lines, imbalance_line, trade_lines
from gridpact.papers.wang24.auction.year import (
    BUYERS,
    FEED_IN,
    HOURS,
    RETAIL,
    SELLERS,
    Days,
    clear_days,
)
from gridpact.papers.wang24.ethereum.books import clear_book
from gridpact.papers.wang24.ethereum.evm_client import (
    DEPOSIT_NANO,
    Call,
    CallSequence,
    Executor,
    Order,
    Rules,
    order_call,
    setup_calls,
)

FROM_S = 1_451_606_400
"""Start of the profiles' year, 2016-01-01T00:00:00Z, in Unix seconds."""
MARKET = "ethereum"
TARIFF = SlotTariff(RETAIL, FEED_IN, 0, "local", "2016-01-01")
RULES = Rules(SECONDS_PER_HOUR, FEED_IN, RETAIL, 1_000_000)
MEMBERS = len(BUYERS) + len(SELLERS)
"""Ids of all members, with the buyers first."""
MISSED = 0.1
"""Maximum relative deviation of meter readings from orders on a day with imbalances."""


@dataclass(frozen=True, slots=True)
class Hour:
    """One slot of all members."""

    book: list[Order]
    """One order per member; the row index is the member's number minus 1."""
    net_wh: list[int]
    """Export minus import of each meter."""


def nearest_day(days: Days, seller_gain: float, buyer_gain: float) -> int:
    """Return the day whose seller and buyer gains under truthful quotes are nearest the targets."""
    results = clear_days(days)
    distance = np.fmax(abs(results.seller_gain - seller_gain), abs(results.buyer_gain - buyer_gain))
    return int(np.nanargmin(distance))


def honest_day(days: Days, day: int) -> list[Hour]:
    """Return a day on which all members quote the grid's prices and fulfil their orders."""
    hours = []
    for hour in range(HOURS):
        load, sun = (energy[:, day, hour].tolist() for energy in (days.load_wh, days.sun_wh))
        book = [(True, wh, RETAIL, RETAIL) for wh in load]
        book += [(False, wh, FEED_IN, FEED_IN) for wh in sun]
        hours.append(Hour(book, [-wh for wh in load] + sun))
    return hours


def careless_day(honest: Sequence[Hour], rng: Random) -> list[Hour]:
    """Return the day with random quotes and with meter readings that deviate from the orders."""
    hours = []
    for hour in honest:
        book = [(buys, wh, rng.randint(FEED_IN, RETAIL), limit) for buys, wh, _, limit in hour.book]
        net_wh = [round(wh * (1 + rng.uniform(-MISSED, MISSED))) for wh in hour.net_wh]
        hours.append(Hour(book, net_wh))
    return hours


def bill_day(hours: Sequence[Hour]) -> list[int]:
    """Bill a day with gridpact, with firm contracts.

    Returns:
        Each member's net income in nano, followed by that of the operator, which is the
        counterparty of all bills.
    """
    bills = [NO_BILL] * MEMBERS
    for number, hour in enumerate(hours):
        start_s = _start_s(number)
        contracts: defaultdict[int, list[Contract]] = defaultdict(list)
        for trade, (stage, seller, buyer, wh, price_sum) in enumerate(clear_book(hour.book)):
            paid, received, _ = split_half_unit(price_sum, wh)
            for row, other, side, nano in (
                (seller, buyer, Side.OFFER, received),
                (buyer, seller, Side.BID, paid),
            ):
                contracts[row].append(
                    Contract(
                        trade, side, stage, f"member-{other}", 0, wh, price_sum, nano, 0, 0, ""
                    )
                )
        for row, net_wh in enumerate(hour.net_wh):
            reading = Reading("m", "m", 1, Quality.MEASURED, max(-net_wh, 0), max(net_wh, 0))
            lines = trade_lines(
                market=MARKET,
                slot_start_s=start_s,
                contracts=contracts[row],
                tariff=TARIFF,
                payer=FeePayer.BUYER,
            )
            grid = imbalance_line(
                slot_start_s=start_s,
                contracts=contracts[row],
                readings=[reading],
                tariff=TARIFF,
                correction=0,
            )
            bills[row] = add_lines(bills[row], [*lines, *([grid] if grid else [])], [])
    totals = [bill.total_nano for bill in bills]
    return [*totals, -sum(totals)]


def bill_on_evm(
    play: Executor, hours: Sequence[Hour], *, node: bool
) -> tuple[list[int], list[str]]:
    """Bill a day with the contract; return the totals, as `bill_day` does, and all reverts."""
    calls = setup_calls(MEMBERS)
    for number, hour in enumerate(hours):
        start_s = _start_s(number)
        placed = [(member, order) for member, order in enumerate(hour.book, 1) if order[1]]
        calls += [
            order_call(
                member, [(start_s, order)], start_s - SECONDS_PER_HOUR // 2 if first == 0 else None
            )
            for first, (member, order) in enumerate(placed)
        ]
        calls.append(Call("clear", [start_s], sender=1, at_s=start_s))
        if number:
            calls.append(Call("settle", [start_s - SECONDS_PER_HOUR, hours[number - 1].net_wh]))
    last_s = _start_s(len(hours) - 1)
    calls.append(Call("settle", [last_s, hours[-1].net_wh], at_s=last_s + SECONDS_PER_HOUR))
    calls += [Call("balances", [member]) for member in range(MEMBERS + 1)]
    results = play(CallSequence(RULES, calls, FROM_S, node))
    operator, *members = (answer.value - DEPOSIT_NANO for answer in results.answers[-MEMBERS - 1 :])
    return [*members, operator], results.refusals


def _start_s(number: int) -> int:
    return FROM_S + (1 + number) * SECONDS_PER_HOUR
