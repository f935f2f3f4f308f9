"""Preferences never change a member's traded energy, and are served before indifferent buyers.

Method: random sides with few names and areas. A mutant that ignores preferences must fail.
"""

from collections import Counter
from dataclasses import replace
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.order_books import Book, books, filled_energy_wh, ties

from gridpact.core.model import TieRule
from gridpact.core.model.preferences import NO_CHOICE, Preference, SellerChoice
from gridpact.core.registry import load, order_books
from gridpact.ledger.orderbook.matching import Matching
from gridpact.ledger.orderbook.orders import Orders, Senders
from gridpact.ledger.settlement.partners import partners
from gridpact.markets.requests.matching import accept_offers

NAMES = [f"home-{number}" for number in range(8)]
MATCH = {name: load(market.match) for name, market in order_books().items()}
MATCH["requests"] = accept_offers
Side = list[tuple[str, int]]
standings = st.dictionaries(
    st.sampled_from(NAMES),
    st.builds(
        SellerChoice,
        st.builds(
            Preference,
            area=st.sampled_from(["", "elm", "oak"]),
            near=st.integers(0, 1),
            green=st.integers(0, 1),
        ),
        is_green=st.booleans(),
    ),
)
sides = st.lists(st.tuples(st.sampled_from(NAMES), st.integers(1, 9)), max_size=8)


def balance_sides(sold: Side, bought: Side) -> tuple[Side, Side]:
    """Add a member to the side with less energy, so that both sides are equal."""
    more = sum(wh for _, wh in sold) - sum(wh for _, wh in bought)
    if more > 0:
        return sold, [*bought, ("other", more)]
    return ([*sold, ("other", -more)] if more else sold), bought


def unmet_preferences(
    sold: Side, bought: Side, members: dict[str, SellerChoice], matches: list[tuple[int, int, int]]
) -> list[str]:
    """List the preferences left unmet although an indifferent buyer got matching energy."""
    pairs = [
        (members.get(sold[s][0], NO_CHOICE), members.get(bought[b][0], NO_CHOICE))
        for s, b, _ in matches
    ]
    indifferent = [
        seller
        for seller, buyer in pairs
        if not buyer.preference.near and not buyer.preference.green
    ]
    unmet = []
    for seller, buyer in pairs:
        wants = buyer.preference
        if wants.near and wants.area and seller.preference.area != wants.area:
            unmet += ["near" for other in indifferent if other.preference.area == wants.area]
        if wants.green and not wants.near and not seller.is_green:
            unmet += ["green" for other in indifferent if other.is_green]
    return unmet


@given(sold=sides, bought=sides, members=standings)
def test_energies_are_unchanged_and_preferences_come_first(
    sold: Side, bought: Side, members: dict[str, SellerChoice]
) -> None:
    sold, bought = balance_sides(sold, bought)
    matches = partners(sold, bought, members)
    for place, side in ((0, sold), (1, bought)):
        sums: Counter[int] = Counter()
        for pair in matches:
            assert pair[2] > 0
            sums[pair[place]] += pair[2]
        assert [sums[row] for row in range(len(side))] == [wh for _, wh in side]
    assert unmet_preferences(sold, bought, members, matches) == []


def test_a_mutant_that_ignores_preferences_is_caught() -> None:
    sold, bought = [("elm-1", 5), ("oak-1", 5)], [("oak-2", 5), ("elm-2", 5)]
    members = {
        "elm-1": SellerChoice(Preference("elm", 0, 0), is_green=True),
        "oak-2": SellerChoice(Preference("oak", 0, 0), is_green=False),
        "elm-2": SellerChoice(Preference("elm", 1, 0), is_green=False),
    }
    assert unmet_preferences(sold, bought, members, partners(sold, bought, {})) == ["near"]


@pytest.mark.parametrize("market", MATCH)
@given(book=books(), tie=ties, members=standings, seed=st.integers(0, 99))
def test_no_market_trades_more_or_beyond_its_quotes(
    market: str, book: Book, tie: TieRule, members: dict[str, SellerChoice], seed: int
) -> None:
    chance = Random(seed)
    names = [[chance.choice(NAMES) for _ in range(len(side))] for side in book]
    plain, wishing = (
        tuple(
            replace(side, senders=Senders("book", mine, known))
            for side, mine in zip(book, names, strict=True)
        )
        for known in ({}, members)
    )
    before, after = MATCH[market](*plain, tie), MATCH[market](*wishing, tie)
    if market != "auction":  # its second stage follows prices that partners change
        assert filled_energy_wh(book, after) == filled_energy_wh(book, before)
    elif len(after.trades):
        assert filled_energy_wh(book, after, stage=1) == filled_energy_wh(book, before, stage=1)
    trades, (bids, offers) = after.trades, book
    first = trades.stage == 1
    quotes = bids.price_micro_per_kwh[trades.bid], offers.price_micro_per_kwh[trades.offer]
    assert (trades.price_sum_micro_per_kwh[first] <= 2 * quotes[0][first]).all()
    assert (trades.price_sum_micro_per_kwh[first] >= 2 * quotes[1][first]).all()
    if market in {"uniform", "muda"}:  # one price for all, or for each half: money stays as well
        for column, side in (("bid", bids), ("offer", offers)):
            assert money(after, column, side) == money(before, column, side)


def money(result: Matching, column: str, side: Orders) -> list[int]:
    """Return twice the traded amount of each order."""
    trades = result.trades
    sums = [0] * len(side)
    for row, wh, price in zip(
        getattr(trades, column).tolist(),
        trades.energy_wh.tolist(),
        trades.price_sum_micro_per_kwh.tolist(),
        strict=True,
    ):
        sums[row] += wh * price
    return sums
