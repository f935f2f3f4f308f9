"""The two-stage double auction of one delivery slot."""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.orderbook.matching import Matching, Trades, match_quotes
from gridpact.ledger.orderbook.orders import Orders, ValidOrders

if TYPE_CHECKING:
    from gridpact.core.model import TieRule
    from gridpact.core.quantize import IntArray

    type Quotes = int | IntArray


SECOND_STAGE = 2


def match(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Match the book of one slot in two stages.

    Stage 1 matches the quotes, see `match_quotes`. In stage 2, every order with unmatched energy is
    quoted again at the mean price of stage 1, if its limit allows that price. Those quotes are
    matched in the same way.

    >>> from gridpact.core.model import TieRule
    >>> bids = Orders.of(price_micro_per_kwh=[600_000], energy_wh=[2_000])
    >>> offers = Orders.of(price_micro_per_kwh=[500_000], energy_wh=[1_500])
    >>> result = match(bids, offers, TieRule.PRO_RATA)
    >>> result.trades.energy_wh, result.trades.price_sum_micro_per_kwh, result.remaining_bid_wh
    (array([1500]), array([1100000]), array([500]))

    Source: [WANG24], section 3.2.2. Ours: the tie rules, and the private limit that admits an order
    to stage 2 (our copy says only that the rest "refer to Pa"). The mean price Pa is defined in
    `Matching`. It is reported even if one side has no energy left.
    """
    first = match_quotes(bids, offers, tie)
    if not len(first.trades):
        return first
    bid_quote, offer_quote = _find_quotes(bids, offers, first)
    bid_left, offer_left = first.remaining_bid_wh, first.remaining_offer_wh
    bid_rows = np.flatnonzero((bid_left > 0) & (bids.limit_micro_per_kwh >= bid_quote))
    offer_rows = np.flatnonzero((offer_left > 0) & (offers.limit_micro_per_kwh <= offer_quote))
    if not (len(bid_rows) and len(offer_rows)):
        return first
    second = match_quotes(
        _requote(bids, bid_rows, bid_left, bid_quote),
        _requote(offers, offer_rows, offer_left, offer_quote),
        tie,
    )
    bid_left[bid_rows] = second.remaining_bid_wh
    offer_left[offer_rows] = second.remaining_offer_wh
    trades = (
        np.full(len(second.trades), SECOND_STAGE, np.int64),
        offer_rows[second.trades.offer],
        bid_rows[second.trades.bid],
        second.trades.energy_wh,
        second.trades.price_sum_micro_per_kwh,
    )
    return Matching(first.trades.followed_by(Trades(*trades)), offer_left, bid_left)


def _find_quotes(bids: Orders, offers: Orders, first: Matching) -> tuple[Quotes, Quotes]:
    """Return the second stage's price for the bids and for the offers, by order if books differ."""
    if bids.book is None or offers.book is None:
        reference = first.reference_price_micro_per_kwh or 0
        return reference, reference
    count = 1 + max(int(bids.book.max()), int(offers.book.max()))
    references = first.list_reference_prices(bids.book, count)
    # A book without a reference price has no second stage, so its quotes are beyond every limit.
    return np.where(references < 0, QUANTITY_MAX + 1, references)[bids.book], references[
        offers.book
    ]


def _requote(orders: Orders, rows: IntArray, left: IntArray, price: Quotes) -> Orders:
    """Return the selected orders with their remaining energy, at the second stage's price."""
    quotes = np.full(len(rows), price, np.int64) if isinstance(price, int) else price[rows]
    senders = orders.senders.at(rows) if orders.senders is not None else None
    book = orders.book[rows] if orders.book is not None else None
    columns = quotes, left[rows], quotes, orders.submitted_ms[rows], orders.rank[rows]
    return ValidOrders(*columns, senders, book)  # The first stage has checked them.
