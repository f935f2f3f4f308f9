"""The market as an Ethereum contract: exact agreement with gridpact, and the contract's guards.

Source: [WANG24], 4.1.
"""

import os
from collections.abc import Iterator
from contextlib import nullcontext
from pathlib import Path
from random import Random

import pytest
from tests.support.searches import search, sized
from tests.unit.apps.cli.small_run import call as command

import gridpact
from gridpact.core.errors import InputError
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.papers.wang24.auction.year import load_year
from gridpact.papers.wang24.ethereum import study
from gridpact.papers.wang24.ethereum.books import Trade, clear_on_evm, random_book
from gridpact.papers.wang24.ethereum.day import (
    FROM_S,
    MEMBERS,
    RULES,
    bill_day,
    bill_on_evm,
    careless_day,
    honest_day,
)
from gridpact.papers.wang24.ethereum.evm_client import (
    DEPOSIT_NANO,
    Call,
    CallSequence,
    Executor,
    Order,
    machine,
    order_call,
    setup_calls,
)

SUNNY = 160
"""A day of the year."""
SLOT = FROM_S + SECONDS_PER_HOUR
SELL, BUY = (False, 1_000, 500_000, 450_000), (True, 1_000, 600_001, 670_000)
MONTH_S = 30 * 86_400


@pytest.fixture(scope="module")
def play() -> Iterator[Executor]:
    try:
        with machine() as executor:
            yield executor
    except InputError as missing:
        if os.environ.get("GRIDPACT_REQUIRE_SERVICES"):
            raise
        pytest.skip(str(missing))


def in_gridpact(book: list[Order]) -> list[Trade]:
    """Clear a book as a user of the package does."""
    rows = [[row for row, order in enumerate(book) if order[0] == buys] for buys in (True, False)]
    bids, offers = (
        {
            "energy_wh": [book[row][1] for row in side],
            "price_micro_per_kwh": [book[row][2] for row in side],
            "limit_micro_per_kwh": [book[row][3] for row in side],
        }
        for side in rows
    )
    trades = gridpact.clear_auction(bids, offers).trades
    names = ("stage", "offer", "bid", "energy_wh", "price_sum_micro_per_kwh")
    return [
        [stage, rows[1][offer], rows[0][bid], wh, price_sum]
        for stage, offer, bid, wh, price_sum in trades.select(names).rows()
    ]


@search
@pytest.mark.parametrize(("node", "count"), [(True, sized(40, 200)), (False, sized(3, 10))])
def test_random_books_clear_alike(play: Executor, node: bool, count: int) -> None:
    chance = Random(7)
    books = [random_book(chance) for _ in range(count)]
    assert clear_on_evm(play, books, node=node) == [in_gridpact(book) for book in books]


def test_a_day_has_the_same_bills_though_meters_miss_orders(play: Executor) -> None:
    hours = careless_day(honest_day(load_year(), SUNNY), Random(7))
    totals, refusals = bill_on_evm(play, hours, node=True)
    assert totals == bill_day(hours)
    assert not refusals


def test_reverts_give_a_reason_and_change_nothing(play: Executor) -> None:
    """Invalid calls before the gate, after it and after settlement leave the balances intact."""
    low, high = (True, 1, 2, 1), (False, 1, 1, 2)
    stages = [
        [
            (Call("register", [9], sender=1), "only the operator registers"),
            (Call("register", [1]), "registered already"),
            (Call("deposit", sender=9, nano=1), "ask the operator to register you"),
            (Call("withdraw", [DEPOSIT_NANO + 1], sender=3), "more than you have free"),
            (Call("withdraw", [DEPOSIT_NANO], sender=1), "more than you have free"),
            (order_call(0, [(SLOT, SELL)]), "the operator does not trade"),
            (order_call(3, [(SLOT + 1, SELL)]), "no slot begins then"),
            (order_call(3, [(SLOT, (True, 2_000_000, 1, 1))]), "more than a connection carries"),
            (order_call(3, [(SLOT, (True, 1, 2**31, 2**31))]), "a price is above 2^31-1"),
            (order_call(3, [(SLOT, low)]), "the limit is below the bid"),
            (order_call(3, [(SLOT, high)]), "the limit is above the offer"),
            (order_call(3, [(SLOT, (True, 10**6, 2**31 - 1, 2**31 - 1))]), "deposit more"),
            (Call("clear", [SLOT]), "the gate is open"),
        ],
        [
            (order_call(3, [(SLOT, SELL)]), "the gate is closed"),
            (Call("settle", [SLOT, [0, 0, 0]]), "the slot is not over"),
            (Call("clear", [SLOT], sender=3), None),
            (Call("clear", [SLOT], sender=3), "cleared already"),
        ],
        [
            (Call("settle", [SLOT, [0, 0, 0]], sender=1), "only the operator reads meters"),
            (Call("settle", [SLOT, [0, 0]]), "give one reading for each home"),
            (Call("settle", [SLOT, [0, 0, -(10**7)]]), "more than a connection carries"),
            (Call("release", [SLOT]), "the operator may still bring readings"),
            (Call("settle", [SLOT, [1_000, -1_000, 0]]), None),
            (Call("settle", [SLOT, [1_000, -1_000, 0]]), "not cleared yet, or settled already"),
        ],
    ]
    calls = [*setup_calls(3), order_call(1, [(SLOT, SELL)]), order_call(2, [(SLOT, BUY)])]
    expected: list[str | None] = [None] * len(calls)
    for stage, at_s in zip(stages, (SLOT - 60, SLOT, SLOT + SECONDS_PER_HOUR), strict=True):
        first = Call("clear", [SLOT + 9 * SECONDS_PER_HOUR], at_s=at_s)
        calls += [first, *(made for made, _ in stage)]
        expected += ["the gate is open", *(reason for _, reason in stage)]
    calls += [Call("balances", [member]) for member in range(4)]
    answers = play(CallSequence(RULES, calls, FROM_S, node=False)).answers
    assert [answer.refusal for answer in answers[:-4]] == expected
    # 1,000 Wh at 0.5500005, which is a whole number of nano.
    traded = 550_000_500
    balances = [answer.value - DEPOSIT_NANO for answer in answers[-4:]]
    assert balances == [0, traded, -traded, 0]


def test_each_account_can_withdraw_exactly_its_balance(play: Executor) -> None:
    """Covers a member in debt and an absent operator, and ends with an empty contract."""
    owing, later = 4, SLOT + SECONDS_PER_HOUR
    calls = setup_calls(3)
    calls += [
        Call("register", [owing]),
        order_call(1, [(SLOT, SELL), (later, SELL)]),
        order_call(2, [(SLOT, BUY), (later, BUY)]),
        Call("clear", [SLOT], at_s=SLOT),
        Call("settle", [SLOT, [900, -1_100, 0, -500]], at_s=later),
        Call("clear", [later]),
        Call("release", [later], sender=2, at_s=later + SECONDS_PER_HOUR + MONTH_S),
    ]
    balances = [Call("balances", [member]) for member in range(5)]
    results = play(CallSequence(RULES, [*calls, *balances], FROM_S, node=False))
    assert not results.refusals
    operator, *members = (answer.value for answer in results.answers[-5:])
    debt = 500 * 670_000
    assert members[-1] == -debt
    assert operator + sum(members) == 4 * DEPOSIT_NANO
    claims = {0: operator - debt, 1: members[0], 2: members[1], 3: members[2]}
    for more in (0, 1):
        withdrawn = [
            Call("withdraw", [nano + more], sender=account) for account, nano in claims.items()
        ]
        ends = play(CallSequence(RULES, [*calls, *withdrawn], FROM_S, node=False)).refusals
        assert ends == ["more than you have free"] * 4 * more
    paid = [Call("deposit", sender=owing, nano=debt), Call("withdraw", [operator])]
    assert not play(CallSequence(RULES, [*calls, *paid], FROM_S, node=False)).refusals


def test_the_study_compares_and_counts(
    play: Executor, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(study, "machine", lambda: nullcontext(play))
    monkeypatch.setattr(study, "BOOKS", 20)
    monkeypatch.setattr(study, "BOOKS_IN_PROCESS", 2)
    monkeypatch.setattr(study, "SIZES", (2, 12))
    monkeypatch.setattr(study, "measure_ledger", lambda: study.LedgerDay(10.0, 0.5))
    done = command("lab", "study", "ethereum", "--out", tmp_path / "out", "--json")
    assert done.code == 0, done.err
    assert {comparison["different"] for comparison in done.json["compared"]} == {0}
    assert {comparison["results"] for comparison in done.json["compared"]} == {20, 2, MEMBERS + 1}
    small, large = done.json["gas"]
    assert all(small[step] < large[step] for step in ("clearing", "settlement"))
    assert (tmp_path / "out" / "index.html").exists()


def test_a_full_market_clears_in_one_transaction(play: Executor) -> None:
    """Offers arrive in the worst order for sorting; a node rejects more than 2^24 gas."""
    homes = 127
    book = [(False, 977 + 7 * home, 600_000 - home, 450_000) for home in range(1, homes)]
    book.append((True, 50_000, 670_000, 670_000))
    calls = setup_calls(homes)
    calls += [order_call(home, [(SLOT, order)]) for home, order in enumerate(book, 1)]
    calls.append(Call("clear", [SLOT], at_s=SLOT))
    results = play(CallSequence(RULES, calls, FROM_S))
    assert not results.refusals
    assert results.answers[-1].gas < 2**23
