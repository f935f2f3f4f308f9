"""Properties of the auction's second stage, beyond those of every order book market.

Method: results on random books are checked against the definitions below. A mutant with one fault
must fail those checks.
"""

from dataclasses import replace

import numpy as np
from hypothesis import given
from tests.support.order_books import TIED, WIDE, Book, books, ties

from gridpact.core.model import TieRule
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.orderbook.matching import Matching
from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.auction.matching import match


def check_prices(book: Book, result: Matching) -> list[str]:
    """Pairs trade at the midpoint in stage 1, at Pa in stage 2, and nobody beyond its limit."""
    bids, offers = book
    trades, reference = result.trades, result.reference_price_micro_per_kwh
    problems = []
    for stage, bid, offer, price_sum in zip(
        trades.stage, trades.bid, trades.offer, trades.price_sum_micro_per_kwh, strict=True
    ):
        wanted = offers.price_micro_per_kwh[offer] + bids.price_micro_per_kwh[bid]
        if stage == 2:
            wanted = 2 * reference if reference is not None else -1
        if price_sum != wanted:
            problems.append(f"a price sum of {price_sum} in stage {stage}, not {wanted}")
        least, most = offers.limit_micro_per_kwh[offer], bids.limit_micro_per_kwh[bid]
        if not 2 * least <= price_sum <= 2 * most:
            problems.append(f"a trade at {price_sum} / 2 outside {least}..{most}")
    return problems


def check_reference(book: Book, result: Matching) -> list[str]:
    """Pa is the floor of the mean stage-1 price, and lies between the least and the largest."""
    sums = result.trades.price_sum_micro_per_kwh[result.trades.stage == 1].tolist()
    reference = result.reference_price_micro_per_kwh
    if not sums:
        stray = reference is not None or len(result.trades)
        return ["stage 2 without a trade in stage 1"] if stray else []
    if reference is None:
        return ["trades, and no reference price"]
    exact = 2 * len(sums) * reference <= sum(sums) < 2 * len(sums) * (reference + 1)
    between = min(sums) // 2 <= reference and 2 * reference <= max(sums)
    return [] if exact and between else ["the reference price is not the floor of the mean"]


@given(books(), ties)
def test_prices_of_both_stages(book: Book, tie: TieRule) -> None:
    result = match(*book, tie)
    assert check_prices(book, result) + check_reference(book, result) == []


@given(books(truthful=True), ties)
def test_with_truthful_quotes_stage_2_is_empty(book: Book, tie: TieRule) -> None:
    assert not (match(*book, tie).trades.stage == 2).any()


@given(books(TIED, WIDE), ties)
def test_stage_2_leaves_nobody_who_would_trade_at_the_reference_price(
    book: Book, tie: TieRule
) -> None:
    bids, offers = book
    result = match(bids, offers, tie)
    reference = result.reference_price_micro_per_kwh
    if reference is None:
        return
    willing_bids = (result.remaining_bid_wh > 0) & (bids.limit_micro_per_kwh >= reference)
    willing_offers = (result.remaining_offer_wh > 0) & (offers.limit_micro_per_kwh <= reference)
    assert not (willing_bids.any() and willing_offers.any())


def ignore_limits(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Mutant that admits every order to stage 2, regardless of its limit."""
    return match(
        replace(bids, limit_micro_per_kwh=np.full(len(bids), QUANTITY_MAX)),
        replace(offers, limit_micro_per_kwh=np.zeros(len(offers), np.int64)),
        tie,
    )


def test_a_mutant_is_caught() -> None:
    bids = Orders.of(price_micro_per_kwh=[60, 50], energy_wh=[1, 1])
    offers = Orders.of(price_micro_per_kwh=[40, 58], energy_wh=[1, 1])
    assert not check_prices((bids, offers), match(bids, offers, TieRule.TIME))
    assert check_prices((bids, offers), ignore_limits(bids, offers, TieRule.TIME))
