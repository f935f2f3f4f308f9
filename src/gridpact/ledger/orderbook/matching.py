"""Matching a book at its quoted prices, the first step of every order book market.

Trades are returned as parallel integer arrays. Each market determines their settlement price.
"""

from collections import Counter, defaultdict
from dataclasses import dataclass, fields

import numpy as np

from gridpact.core.errors import InvariantError
from gridpact.core.jit import should_compile
from gridpact.core.model import TieRule
from gridpact.core.quantize import IntArray
from gridpact.ledger.orderbook import merit_order
from gridpact.ledger.orderbook.orders import Orders, both_columns, check_books
from gridpact.ledger.settlement.partners import partners

COMPILED_ORDERS_MIN = 50_000
"""Orders of both sides from which a book is matched by compiled code. At this size, a day of 96
slots takes about as long on arrays as importing numba and loading the cached kernel."""


@dataclass(frozen=True, slots=True, eq=False)
class Trades:
    """Matched pairs in matching order, as parallel int64 arrays."""

    stage: IntArray
    """Auction stage of the trade: 1 or 2."""
    offer: IntArray
    """Row of the seller's order in the offers."""
    bid: IntArray
    """Row of the buyer's order in the bids."""
    energy_wh: IntArray
    """Traded energy, >= 1."""
    price_sum_micro_per_kwh: IntArray
    """Twice the price, so that the midpoint of two quotes is exact."""

    def __len__(self) -> int:
        return len(self.stage)

    @property
    def payment_nano(self) -> IntArray:
        """Each buyer's payment: price times energy, with half a nano rounded up."""
        # The product is odd, and so has a half nano, exactly when both factors are odd.
        return self.income_nano + (self.price_sum_micro_per_kwh & self.energy_wh & 1)

    @property
    def income_nano(self) -> IntArray:
        """Each seller's income: price times energy, with half a nano rounded down."""
        # A price sum is below 2^32 and an energy below 2^31, so their product fits 63 bits.
        return self.price_sum_micro_per_kwh * self.energy_wh // 2

    def followed_by(self, later: Trades) -> Trades:
        """Return these trades and later ones in one table."""
        return Trades(
            np.concatenate((self.stage, later.stage)),
            np.concatenate((self.offer, later.offer)),
            np.concatenate((self.bid, later.bid)),
            np.concatenate((self.energy_wh, later.energy_wh)),
            np.concatenate((self.price_sum_micro_per_kwh, later.price_sum_micro_per_kwh)),
        )

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Trades):
            return NotImplemented
        return all(
            np.array_equal(getattr(self, field.name), getattr(other, field.name))
            for field in fields(self)
        )

    __hash__ = None  # type: ignore[assignment]  # arrays can change


@dataclass(frozen=True, slots=True, eq=False)
class Matching:
    """The result of matching a book: trades and unfilled remainders."""

    trades: Trades
    remaining_offer_wh: IntArray
    """Energy left of each offer, in the rows of the offers."""
    remaining_bid_wh: IntArray
    """Energy left of each bid, in the rows of the bids."""

    @property
    def reference_price_micro_per_kwh(self) -> int | None:
        """Mean price of the first stage; None without a trade.

        Ours: each trade counts once whatever its energy, and the mean is rounded down.
        """
        sums = self.trades.price_sum_micro_per_kwh[self.trades.stage == 1]
        return int(sums.sum()) // (2 * len(sums)) if len(sums) else None

    def list_reference_prices(self, bid_book: IntArray, count: int) -> IntArray:
        """Return the reference price of each of `count` books, or -1 for one without a trade."""
        is_first = self.trades.stage == 1
        book = bid_book[self.trades.bid[is_first]]
        sums = sum_by_book(self.trades.price_sum_micro_per_kwh[is_first], book, count)
        trades = np.bincount(book, minlength=count)
        return np.where(trades > 0, sums // np.maximum(2 * trades, 1), -1)

    def with_trades(self, trades: Trades) -> Matching:
        """Return the same fills with other pairs or prices."""
        return Matching(trades, self.remaining_offer_wh, self.remaining_bid_wh)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Matching):
            return NotImplemented
        return (
            self.trades == other.trades
            and np.array_equal(self.remaining_offer_wh, other.remaining_offer_wh)
            and np.array_equal(self.remaining_bid_wh, other.remaining_bid_wh)
        )

    __hash__ = None  # type: ignore[assignment]  # arrays can change


def sum_by_book(values: IntArray, book: IntArray, count: int) -> IntArray:
    """Return the sum of the values of each of `count` books."""
    sums = np.zeros(count, np.int64)
    np.add.at(sums, book, values)
    return sums


def match_quotes(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Match a book in merit order, pricing each trade at the midpoint of its two quotes.

    Offers are sorted by ascending price and bids by descending price, and the heads trade while the
    offer does not exceed the bid. This gives the largest volume at which supply and demand meet at
    one price, with the cheapest offers serving the highest bids.

    `tie` sets the priority within a price level: `PRO_RATA` by rank, `TIME` by submission time and
    then rank. In a partly filled level, `TIME` fills from the front, and `PRO_RATA` allocates in
    proportion to energy by largest remainder, breaking ties by rank.

    Args:
        bids: orders to buy; every limit is at least the order's price.
        offers: orders to sell; every limit is at most the order's price.
        tie: priority rule among equal prices.

    Returns:
        Stage 1 trades in queue order and the remainder of every order. The result is deterministic,
        and permuting the input rows changes only the row numbers in the trades.

    Raises:
        InputError: rows violate the rules of `Orders`, or a side has too much energy.
    """
    matching = _match(bids, offers, tie, by_turn=False)
    # No matched offer is above any matched bid, so any re-pairing among them is valid.
    return matching.with_trades(match_preferences(bids, offers, matching.trades))


def match_by_turn(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Let buyers choose from posted offers, pricing each trade at the midpoint of its quotes.

    The earliest bid takes the cheapest offers within its price, then the next bid chooses from the
    remainder; simultaneous bids go by rank. `tie` applies to offers of equal price. Arguments,
    result and errors are those of `match_quotes`.
    """
    matching = _match(bids, offers, tie, by_turn=True)
    posted = offers.price_micro_per_kwh[matching.trades.offer]
    return matching.with_trades(match_preferences(bids, offers, matching.trades, posted))


def match_preferences(
    bids: Orders, offers: Orders, trades: Trades, alike: IntArray | None = None
) -> Trades:
    """Re-pair trades according to the buyers' seller preferences.

    Every order keeps its filled quantity, and each new pair trades at the midpoint of its quotes.

    Args:
        trades: trades of one stage.
        alike: group number of each trade; partners are exchanged only within a group.
    """
    if bids.senders is None or offers.senders is None or not bids.senders.members:
        return trades
    buyers, sellers, members = bids.senders.names, offers.senders.names, bids.senders.members
    groups: defaultdict[int, tuple[Counter[int], Counter[int]]]
    groups = defaultdict(lambda: (Counter(), Counter()))
    numbers = [0] * len(trades) if alike is None else alike.tolist()
    rows = zip(
        numbers, trades.offer.tolist(), trades.bid.tolist(), trades.energy_wh.tolist(), strict=True
    )
    for number, offer, bid, energy_wh in rows:
        sold_wh, bought_wh = groups[number]
        sold_wh[offer] += energy_wh
        bought_wh[bid] += energy_wh
    pairings = []
    for sold_wh, bought_wh in groups.values():
        selling, buying = list(sold_wh.items()), list(bought_wh.items())
        pairings += [
            (1, selling[seller][0], buying[buyer][0], energy_wh)
            for seller, buyer, energy_wh in partners(
                [(sellers[offer], energy_wh) for offer, energy_wh in selling],
                [(buyers[bid], energy_wh) for bid, energy_wh in buying],
                members,
            )
        ]
    stage, offer_rows, bid_rows, energies_wh = np.array(pairings, np.int64).reshape(-1, 4).T.copy()
    sums = offers.price_micro_per_kwh[offer_rows] + bids.price_micro_per_kwh[bid_rows]
    return Trades(stage, offer_rows, bid_rows, energies_wh, sums.astype(np.int64))


def _match(bids: Orders, offers: Orders, tie: TieRule, *, by_turn: bool) -> Matching:
    # Not `len`, which fails on a malformed column before either path can report it.
    size = np.size(bids.price_micro_per_kwh) + np.size(offers.price_micro_per_kwh)
    books = None if bids.book is None or offers.book is None else (bids.book, offers.book)
    if books is None and should_compile(size, COMPILED_ORDERS_MIN):
        return _match_compiled(bids, offers, tie, by_turn=by_turn)
    trades, offer_left, bid_left = merit_order.match(
        *check_books(bids, offers), tie, by_turn=by_turn, books=books
    )
    return Matching(Trades(np.ones(len(trades[0]), np.int64), *trades), offer_left, bid_left)


def _match_compiled(bids: Orders, offers: Orders, tie: TieRule, *, by_turn: bool) -> Matching:
    # Importing the kernels imports numba and compiles them, or loads them from its cache.
    from gridpact.ledger.orderbook import kernels

    bid_columns, offer_columns = both_columns(bids, offers)
    both, longer = len(bids) + len(offers), max(len(bids), len(offers))
    # Allocate a single block, which malloc retains for the next clearing. It returns several
    # smaller blocks to the system, which took half the time at 100,000 + 100,000 orders.
    memory = np.empty(5 * both + kernels.WORK_FACTOR * longer, np.int64)
    table = memory[: 4 * both].reshape(4, both)
    left, work = memory[4 * both : 5 * both], memory[5 * both :]
    bid_left, offer_left = left[: len(bids)], left[len(bids) :]
    pro_rata = tie == TieRule.PRO_RATA
    columns = bid_columns, offer_columns, by_turn, pro_rata
    count = kernels.match(*columns, table, bid_left, offer_left, work)
    if count == kernels.REFUSED:
        check_books(bids, offers)
        raise InvariantError("the kernel rejected a valid book")
    return Matching(
        trades=Trades(np.ones(count, np.int64), *table[:, :count]),
        remaining_offer_wh=offer_left,
        remaining_bid_wh=bid_left,
    )
