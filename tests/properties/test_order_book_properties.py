"""Properties of every registered order book market, on arbitrary books.

Method: compiled and Python matching must both equal a reference implementation, and the result is
checked against the definitions below. Mutants that are wrong in one place must fail those checks.
"""

from dataclasses import replace
from random import Random

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.order_books import (
    PLAIN,
    TIED,
    TIES,
    WIDE,
    Book,
    Match,
    books,
    filled_energy_wh,
    intersection_wh,
    select_rows,
    ties,
)
from tests.support.searches import cases, examples

from gridpact.core.jit import force_path
from gridpact.core.model import TieRule
from gridpact.core.registry import load, order_books
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.orderbook.matching import Matching, match_quotes
from gridpact.ledger.orderbook.orders import Orders

MATCH = {name: load(market.match) for name, market in order_books().items()}
QUADRATIC = ("listing", "uniform")
"""Markets whose reference implementation is slow on large books."""
every_market = pytest.mark.parametrize("market", MATCH)
AT_THE_CURVES = [
    name for name, market in order_books().items() if load(market.report).at_the_curves
]
"""Markets that trade the volume where the curves meet, and better prices first."""
markets_at_the_curves = pytest.mark.parametrize("market", AT_THE_CURVES)
markets_that_split = pytest.mark.parametrize(
    "market", [name for name in AT_THE_CURVES if name not in TIES]
)

# Checks, which return the problems of a result


def check_volumes(book: Book, result: Matching, tie: TieRule) -> list[str]:
    """Traded plus remaining energy equals submitted energy, on both sides."""
    problems = ["a trade of nothing"] if (result.trades.energy_wh < 1).any() else []
    left = result.remaining_bid_wh, result.remaining_offer_wh
    for orders, traded, rest in zip(book, filled_energy_wh(book, result), left, strict=True):
        if (rest < 0).any():
            problems.append("traded more than submitted")
        if (orders.energy_wh != np.array(traded, np.int64) + rest).any():
            problems.append("traded and left is not submitted")
    return problems


def check_no_crossing_pair(book: Book, result: Matching, tie: TieRule) -> list[str]:
    """After stage 1, no remaining offer is priced at or below a remaining bid."""
    sides = zip(book, filled_energy_wh(book, result, stage=1), strict=True)
    bids, offers = (
        orders.price_micro_per_kwh[orders.energy_wh > np.array(traded, np.int64)]
        for orders, traded in sides
    )
    if len(bids) and len(offers) and offers.min() <= bids.max():
        return ["a crossing pair is left"]
    return []


def check_intersection(book: Book, result: Matching, tie: TieRule) -> list[str]:
    bought, sold = filled_energy_wh(book, result, stage=1)
    if sum(bought) == sum(sold) == intersection_wh(book):
        return []
    return ["the volume of stage 1 is not where the curves meet"]


def check_prices(book: Book, result: Matching, tie: TieRule) -> list[str]:
    """Every price lies between the quotes of the pair; in a second stage, between the limits."""
    bids, offers = book
    trades = result.trades
    problems = []
    for stage, bid, offer, price_sum in zip(
        trades.stage, trades.bid, trades.offer, trades.price_sum_micro_per_kwh, strict=True
    ):
        least, most = offers.price_micro_per_kwh[offer], bids.price_micro_per_kwh[bid]
        if stage == 2:
            least, most = offers.limit_micro_per_kwh[offer], bids.limit_micro_per_kwh[bid]
        if not 2 * least <= price_sum <= 2 * most:
            problems.append(f"a trade at {price_sum} / 2 outside {least}..{most}")
    return problems


def check_money(book: Book, result: Matching, tie: TieRule) -> list[str]:
    """Payments equal receipts, except for the indivisible half nano of a trade."""
    trades = result.trades
    sums = trades.price_sum_micro_per_kwh.tolist()
    amounts = zip(
        sums,
        trades.energy_wh.tolist(),
        trades.payment_nano.tolist(),
        trades.income_nano.tolist(),
        strict=True,
    )
    return [
        f"{paid} paid and {received} received for {energy} Wh at {price_sum} / 2"
        for price_sum, energy, paid, received in amounts
        if paid + received != price_sum * energy or paid - received not in {0, 1}
    ]


def check_ties(book: Book, result: Matching, tie: TieRule) -> list[str]:
    """Better prices are filled first, and the tie rule applies within a price level."""
    problems = []
    for orders, traded, sign in zip(
        book, filled_energy_wh(book, result, stage=1), (-1, 1), strict=True
    ):
        levels: dict[int, list[int]] = {}
        for row in range(len(orders)):
            levels.setdefault(sign * int(orders.price_micro_per_kwh[row]), []).append(row)
        short = False
        for _, rows in sorted(levels.items()):
            energy = {row: int(orders.energy_wh[row]) for row in rows}
            total, got = sum(energy.values()), sum(traded[row] for row in rows)
            if short and got:
                problems.append("served behind a better price that was not filled")
            short = short or got < total
            if tie == TieRule.TIME:
                queue = sorted(rows, key=lambda row: (orders.submitted_ms[row], orders.rank[row]))
                full = [row for row in queue if traded[row] == energy[row]]
                after = queue[len(full) + 1 :]
                if full != queue[: len(full)] or any(traded[row] for row in after):
                    problems.append("served behind an earlier order that was not filled")
            elif any(abs(traded[row] * total - got * energy[row]) >= total for row in rows):
                problems.append("a share a whole Wh away from the exact one")
    return problems


CHECKS = (
    check_volumes,
    check_no_crossing_pair,
    check_intersection,
    check_prices,
    check_money,
    check_ties,
)
EVERYWHERE = (check_volumes, check_prices, check_money)


@every_market
@examples(30, 100)
@given(book=books(), tie=ties)
def test_both_paths_equal_the_reference(market: str, book: Book, tie: TieRule) -> None:
    expected = PLAIN[market](*book, tie)
    for compiled in (True, False):
        with force_path(compiled=compiled):
            assert MATCH[market](*book, tie) == expected


@every_market
@examples(12, 100)
@given(book=books(), tie=ties)
def test_every_book(market: str, book: Book, tie: TieRule) -> None:
    result = MATCH[market](*book, tie)
    checks = CHECKS if market in AT_THE_CURVES else EVERYWHERE
    assert [words for check in checks for words in check(book, result, TIES.get(market, tie))] == []


@pytest.mark.parametrize("tie", TieRule)
@pytest.mark.parametrize(
    ("levels", "energy_max"), [(1, 9), (1, QUANTITY_MAX), (3, 5_000), (2_000, 5_000)]
)
@cases(
    ("market", "size"),
    [(market, 400 if market in QUADRATIC else 2_000) for market in MATCH],
    [(market, 2_000) for market in QUADRATIC],
)
def test_large_books(market: str, size: int, levels: int, energy_max: int, tie: TieRule) -> None:
    """Sizes at which sorting and selecting need several digits and passes."""
    chance = np.random.default_rng(levels)
    sides = []
    for sign in (1, -1):
        price = 1_000_000_000 + chance.integers(levels, size=size) * 100_000
        slack = sign * chance.integers(300_000, size=size)
        sides.append(
            Orders(
                price,
                chance.integers(1, energy_max, size, endpoint=True),
                price + slack,
                chance.integers(0, 2**50, size),
                chance.permutation(size) * chance.choice([1, 1_000]),
            )
        )
    with force_path(compiled=True):
        result = MATCH[market](sides[0], sides[1], tie)
    with force_path(compiled=False):
        assert result == MATCH[market](sides[0], sides[1], tie)
    assert result == PLAIN[market](sides[0], sides[1], tie)
    if market in AT_THE_CURVES:
        assert check_ties((sides[0], sides[1]), result, TIES.get(market, tie)) == []


# Effects of changes to the book


@every_market
@examples(12, 100)
@given(book=books(), tie=ties, random=st.randoms(use_true_random=False))
def test_rows_in_another_order_give_the_same_trades(
    market: str, book: Book, tie: TieRule, random: Random
) -> None:
    bids, offers = book
    new_bids, new_offers = list(range(len(bids))), list(range(len(offers)))
    random.shuffle(new_bids)
    random.shuffle(new_offers)
    before = MATCH[market](bids, offers, tie)
    after = MATCH[market](select_rows(bids, new_bids), select_rows(offers, new_offers), tie)
    trades = after.trades
    assert before.trades == replace(
        trades,
        bid=np.array(new_bids, np.int64)[trades.bid],
        offer=np.array(new_offers, np.int64)[trades.offer],
    )
    assert before.reference_price_micro_per_kwh == after.reference_price_micro_per_kwh
    assert before.remaining_bid_wh[new_bids].tolist() == after.remaining_bid_wh.tolist()
    assert before.remaining_offer_wh[new_offers].tolist() == after.remaining_offer_wh.tolist()


def split_order(book: Book, side: int, row: int, data: st.DataObject) -> Book:
    """The same book with one order in two parts, the second at the end under a new id."""
    energy = int(book[side].energy_wh[row])
    part = data.draw(st.integers(1, energy - 1), label="part")
    halves = select_rows(book[side], [*range(len(book[side])), row])
    halves.energy_wh[row], halves.energy_wh[-1] = energy - part, part
    halves.rank[-1] = 2**30
    return (halves, book[1]) if side == 0 else (book[0], halves)


@markets_at_the_curves
@examples(12, 100)
@given(book=books(TIED, WIDE), tie=ties, data=st.data())
def test_splitting_an_order_off_the_margin_changes_nobody_else(
    market: str, book: Book, tie: TieRule, data: st.DataObject
) -> None:
    """If its price level is filled completely or not at all, the parts get the same total."""
    side = data.draw(st.sampled_from([0, 1]), label="side")
    orders = book[side]
    before = filled_energy_wh(book, MATCH[market](*book, tie), stage=1)
    same_price = [orders.price_micro_per_kwh == price for price in orders.price_micro_per_kwh]
    level_filled = [np.array(before[side], np.int64)[level].sum() for level in same_price]
    level_total = [orders.energy_wh[level].sum() for level in same_price]
    candidates = [
        row
        for row in range(len(orders))
        if orders.energy_wh[row] > 1 and level_filled[row] in {0, level_total[row]}
    ]
    if not candidates:
        return
    row = data.draw(st.sampled_from(candidates), label="row")
    split_book = split_order(book, side, row, data)
    after = filled_energy_wh(split_book, MATCH[market](*split_book, tie), stage=1)
    after[side][row] += after[side].pop()
    assert after == before


@markets_that_split
@examples(12, 100)
@given(book=books(TIED, WIDE), data=st.data())
def test_splitting_an_order_at_the_margin_moves_others_by_one_wh_at_most(
    market: str, book: Book, data: st.DataObject
) -> None:
    """Under pro rata, splitting can gain only rounding remainders."""
    side = data.draw(st.sampled_from([0, 1]), label="side")
    rows = np.flatnonzero(book[side].energy_wh > 1).tolist()
    if not rows:
        return
    row = data.draw(st.sampled_from(rows), label="row")
    split_book = split_order(book, side, row, data)
    before = filled_energy_wh(book, MATCH[market](*book, TieRule.PRO_RATA), stage=1)
    after = filled_energy_wh(split_book, MATCH[market](*split_book, TieRule.PRO_RATA), stage=1)
    after[side][row] += after[side].pop()
    assert sum(after[side]) == sum(before[side])
    assert after[1 - side] == before[1 - side]
    moved = [abs(new - old) for new, old in zip(after[side], before[side], strict=True)]
    assert moved.pop(row) <= 2
    assert max(moved, default=0) <= 1


@every_market
@examples(12, 100)
@given(book=books(TIED, WIDE), tie=ties, data=st.data())
def test_a_higher_bid_never_gets_less_in_stage_1(
    market: str, book: Book, tie: TieRule, data: st.DataObject
) -> None:
    bids, offers = book
    if not len(bids):
        return
    row = data.draw(st.integers(0, len(bids) - 1), label="row")
    raised = select_rows(bids, list(range(len(bids))))
    raised.price_micro_per_kwh[row] += data.draw(st.integers(1, 5), label="raise")
    raised.limit_micro_per_kwh[row] = QUANTITY_MAX
    before = filled_energy_wh(book, MATCH[market](bids, offers, tie), stage=1)[0][row]
    after = filled_energy_wh((raised, offers), MATCH[market](raised, offers, tie), stage=1)[0][row]
    assert after >= before


@every_market
@examples(12, 100)
@given(book=books(TIED, WIDE), tie=ties, data=st.data())
def test_a_lower_offer_never_gets_less_in_stage_1(
    market: str, book: Book, tie: TieRule, data: st.DataObject
) -> None:
    bids, offers = book
    if not len(offers):
        return
    row = data.draw(st.integers(0, len(offers) - 1), label="row")
    lower = select_rows(offers, list(range(len(offers))))
    cut = data.draw(st.integers(1, 5), label="cut")
    lower.price_micro_per_kwh[row] = max(int(lower.price_micro_per_kwh[row]) - cut, 0)
    lower.limit_micro_per_kwh[row] = 0
    before = filled_energy_wh(book, MATCH[market](bids, offers, tie), stage=1)[1][row]
    after = filled_energy_wh((bids, lower), MATCH[market](bids, lower, tie), stage=1)[1][row]
    assert after >= before


@markets_that_split
@examples(12, 100)
@given(
    count=st.integers(1, 30),
    energy=st.integers(1, 9),
    wanted=st.integers(1, 200),
    random=st.randoms(),
)
def test_equal_orders_at_the_margin_differ_by_one_wh(
    market: str, count: int, energy: int, wanted: int, random: Random
) -> None:
    """Under pro rata nobody is favoured, whatever its rank or time."""
    ranks = list(range(count))
    random.shuffle(ranks)
    offers = Orders.of(
        price_micro_per_kwh=[50] * count,
        energy_wh=[energy] * count,
        submitted_ms=[random.randrange(100) for _ in ranks],
        rank=ranks,
    )
    bids = Orders.of(price_micro_per_kwh=[60], energy_wh=[wanted])
    _, sold = filled_energy_wh((bids, offers), MATCH[market](bids, offers, TieRule.PRO_RATA))
    assert sum(sold) == min(wanted, count * energy)
    assert max(sold) - min(sold) <= 1


# Mutants, each with one fault that the checks must detect


def strictly_below(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Trades only if the offer is strictly below the bid."""
    dearer = replace(offers, price_micro_per_kwh=offers.price_micro_per_kwh + 1)
    result = match_quotes(bids, dearer, tie)
    sums = result.trades.price_sum_micro_per_kwh - 1
    return replace(result, trades=replace(result.trades, price_sum_micro_per_kwh=sums))


def first_come(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Uses time priority where it should split pro rata."""
    return match_quotes(bids, offers, TieRule.TIME)


def always_pro_rata(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    return match_quotes(bids, offers, TieRule.PRO_RATA)


def at_the_next_price(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Every trade pays the sum of another trade's quotes."""
    result = match_quotes(bids, offers, tie)
    sums = np.roll(result.trades.price_sum_micro_per_kwh, 1)
    return replace(result, trades=replace(result.trades, price_sum_micro_per_kwh=sums))


MUTANTS = {
    strictly_below: (TieRule.PRO_RATA, {check_intersection, check_no_crossing_pair}),
    first_come: (TieRule.PRO_RATA, {check_ties}),
    always_pro_rata: (TieRule.TIME, {check_ties}),
    at_the_next_price: (TieRule.TIME, {check_prices}),
}


@pytest.mark.parametrize("twin", MUTANTS)
def test_a_mutant_is_caught(twin: Match) -> None:
    tie, wanted = MUTANTS[twin]
    random = Random(7)
    caught = set()
    for _ in range(50):
        bids, offers = (
            Orders.of(
                price_micro_per_kwh=[random.randint(40, 46) for _ in range(8)],
                energy_wh=[random.randint(1, 9) for _ in range(8)],
            )
            for _ in range(2)
        )
        assert not any(
            check((bids, offers), match_quotes(bids, offers, tie), tie) for check in CHECKS
        )
        result = twin(bids, offers, tie)
        caught |= {check for check in CHECKS if check((bids, offers), result, tie)}
    assert wanted <= caught
