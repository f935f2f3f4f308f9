"""One side of an order book as parallel integer arrays, and its validation."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from operator import attrgetter
from types import MappingProxyType
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import FeePayer, Order, PlacedOrder, Slot, SlotTariff
from gridpact.core.model.preferences import SellerChoice
from gridpact.core.quantize import IntArray
from gridpact.core.units import INT64_MAX, QUANTITY_MAX

type BoolArray = NDArray[np.bool_]
type Columns = tuple[IntArray, IntArray, IntArray, IntArray, IntArray]

ORDERS_MAX = 2**24
"""Maximum orders per side in one clearing, which keeps sums of prices and rows below 2^63."""

ENERGY_TOTAL_MAX = 2**52 - 1
"""Maximum Wh per side in one clearing, which keeps pro rata division exact in 64 bits."""

LISTED_MAX = 100
"""Maximum number of rows that an error lists individually; further rows are only counted."""


class BookTerms(NamedTuple):
    """The slot and prices under which a book clears, for market rules that depend on them."""

    slot: Slot
    tariff: SlotTariff
    payer: FeePayer


class Senders(NamedTuple):
    """The senders of one side's orders, for markets that treat a member's orders together."""

    book: str
    """Unique name of the book, which seeds its lots."""
    names: Sequence[str]
    """Sender of each row; both sides use the same names."""
    members: Mapping[str, SellerChoice] = MappingProxyType({})
    """Seller preferences by member; an omitted member has none."""
    terms: BookTerms | None = None
    """Slot and prices under which the book clears; None if it is not a ledger's slot."""

    def at(self, rows: IntArray) -> Senders:
        """Return a copy that keeps only the senders of the orders in `rows`."""
        return self._replace(names=[self.names[row] for row in rows.tolist()])


@dataclass(frozen=True, slots=True, eq=False)
class Orders:
    """One side of the book of one slot: parallel int64 arrays, one row per order."""

    price_micro_per_kwh: IntArray
    """The quote, 0..2^31-1."""
    energy_wh: IntArray
    """Energy of the order, 1..2^31-1."""
    limit_micro_per_kwh: IntArray
    """Private limit price, 0..2^31-1: a seller's minimum (at most its quote) or a buyer's maximum
    (at least its quote). Only the second stage of the auction uses it.
    """
    submitted_ms: IntArray
    """Signed time of submission, milliseconds since 1970-01-01 UTC, >= 0."""
    rank: IntArray
    """Position of the order's id among all ids: unique in a side, the smaller id first."""
    senders: Senders | None = None
    """Senders of the orders; if None, each order counts as a different member's."""
    book: IntArray | None = None
    """Number of each order's book, from 0, to match many books in one pass; None for one book.
    Either both sides have it or neither, and such orders have no `senders`."""

    @classmethod
    def of(
        cls,
        *,
        price_micro_per_kwh: Sequence[int],
        energy_wh: Sequence[int],
        limit_micro_per_kwh: Sequence[int] | None = None,
        submitted_ms: Sequence[int] | None = None,
        rank: Sequence[int] | None = None,
        senders: Senders | None = None,
    ) -> Orders:
        """Build orders from Python integers.

        By default each limit equals its quote, all orders are simultaneous, and ranks follow the
        given order.

        >>> Orders.of(price_micro_per_kwh=[450_000], energy_wh=[1_000]).limit_micro_per_kwh
        array([450000])

        Raises:
            InputError: a value is not an integer or exceeds 64 bits.
        """
        count = len(price_micro_per_kwh)
        columns = {
            "price_micro_per_kwh": price_micro_per_kwh,
            "energy_wh": energy_wh,
            "limit_micro_per_kwh": (
                price_micro_per_kwh if limit_micro_per_kwh is None else limit_micro_per_kwh
            ),
            "submitted_ms": [0] * count if submitted_ms is None else submitted_ms,
            "rank": range(count) if rank is None else rank,
        }
        problems = [
            Problem(
                f"{name}[{row}]",
                f"{value!r} is not a whole number of 64 bits; give an int from 0 to {INT64_MAX}",
            )
            for name, values in columns.items()
            for row, value in enumerate(values)
            if not (type(value) is int and 0 <= value <= INT64_MAX) and not _is_int64(value)
        ]
        if problems:
            raise InputError(problems)
        arrays = {name: np.array(values, np.int64) for name, values in columns.items()}
        return cls(**arrays, senders=senders)

    @classmethod
    def placed(
        cls,
        orders: Sequence[Order | PlacedOrder],
        senders: Senders,
        rank: Sequence[int] | None = None,
    ) -> Orders:
        """Convert order records to columns, ranked in the given order unless `rank` is passed."""
        return cls.of(
            price_micro_per_kwh=[order.price_micro_per_kwh for order in orders],
            energy_wh=[order.energy_wh for order in orders],
            limit_micro_per_kwh=[order.limit_micro_per_kwh for order in orders],
            submitted_ms=[order.submitted_ms for order in orders],
            rank=rank,
            senders=senders,
        )

    def __len__(self) -> int:
        return len(self.price_micro_per_kwh)


class ValidOrders(Orders):
    """Orders that obey all rules by construction, so that matching need not check them."""

    __slots__ = ()


def _is_int64(value: object) -> bool:
    """Whether this is a whole number that an int64 array holds."""
    return isinstance(value, int | np.integer) and abs(int(value)) <= INT64_MAX


_BOUNDS = (
    ("price_micro_per_kwh", 0, QUANTITY_MAX, "give micro-currency per kWh"),
    ("energy_wh", 1, QUANTITY_MAX, "omit empty orders and split larger ones"),
    ("limit_micro_per_kwh", 0, QUANTITY_MAX, "give micro-currency per kWh"),
    ("submitted_ms", 0, INT64_MAX, "give milliseconds since 1970-01-01 UTC"),
    ("rank", 0, QUANTITY_MAX, "number the orders by their sorted ids, from 0"),
)
"""Name, minimum, maximum and remedy for the error message of each column."""
_get_columns = attrgetter(*(name for name, *_ in _BOUNDS))
_LOWS, _HIGHS = np.array([bounds[1:3] for bounds in _BOUNDS], np.int64).T[:, :, np.newaxis]


def check_books(bids: Orders, offers: Orders) -> tuple[Columns, Columns]:
    """Check both sides against all rules of `Orders`, and return `both_columns`.

    The kernel checks the same rules in one pass (`kernels.within_bounds`, `kernels.sort_by_rank`),
    after which this function is needed only for the error messages.

    Raises:
        InputError: all violations on both sides.
    """
    if isinstance(bids, ValidOrders) and isinstance(offers, ValidOrders):
        return _get_columns(bids), _get_columns(offers)
    bid_columns, offer_columns = both_columns(bids, offers)
    problems: list[Problem] = []
    _check_values("bids", bid_columns, problems)
    _check_values("offers", offer_columns, problems)
    if problems:
        raise InputError(problems)
    return bid_columns, offer_columns


def both_columns(bids: Orders, offers: Orders) -> tuple[Columns, Columns]:
    """Return the columns of both sides as contiguous int64, their values unchecked.

    Raises:
        InputError: columns of another type or shape.
    """
    problems: list[Problem] = []
    bid_columns = _columns("bids", bids, problems)
    offer_columns = _columns("offers", offers, problems)
    if bid_columns is None or offer_columns is None:
        raise InputError(problems)
    return bid_columns, offer_columns


def _columns(side: str, orders: Orders, problems: list[Problem]) -> Columns | None:
    """Return one side's order columns as contiguous int64, or None after adding to `problems`."""
    count = np.size(orders.price_micro_per_kwh)
    if count > ORDERS_MAX:
        fact = f"{count} orders; at most {ORDERS_MAX} fit one clearing"
        problems.append(Problem(side, f"{fact}: split the book"))
        return None
    columns: list[IntArray] = []
    for name, _, _, _ in _BOUNDS:
        column = getattr(orders, name)
        where = f"{side}.{name}"
        if not isinstance(column, np.ndarray) or column.ndim != 1:
            problems.append(Problem(where, "is not a one-dimensional numpy array; use Orders.of"))
        elif column.dtype.kind not in "iu" or column.dtype == np.uint64:
            problems.append(Problem(where, f"has type {column.dtype}; convert it to int64"))
        elif len(column) != count:
            fact = f"has {len(column)} rows, price_micro_per_kwh has {count}"
            problems.append(Problem(where, f"{fact}; give every order one row in every column"))
        else:
            columns.append(np.ascontiguousarray(column, np.int64))
    if problems:
        return None
    price, energy, limit, submitted, rank = columns
    return price, energy, limit, submitted, rank


def _check_values(side: str, columns: Columns, problems: list[Problem]) -> None:
    """Append a problem for each invalid row of one side and for excessive total energy."""
    price, energy, limit, _, rank = columns
    table = np.array(columns)
    outside = (table < _LOWS) | (table > _HIGHS)
    if np.count_nonzero(outside):
        for (name, low, high, remedy), values, wrong in zip(_BOUNDS, columns, outside, strict=True):
            why = f"is not in {low}..{high}; {remedy}"
            _list_rows(f"{side}.{name}", values, wrong, why, problems)
    if side == "bids":
        worse = limit < price
        why = "is the bid's maximum but is below its price; raise it or lower the price"
    else:
        worse = limit > price
        why = "is the offer's minimum but is above its price; lower it or raise the price"
    if np.count_nonzero(worse):
        _list_rows(f"{side}.limit_micro_per_kwh", limit, worse, why, problems)
    if len(set(rank.tolist())) < len(rank):
        in_order = np.argsort(rank, kind="stable")
        repeated = np.zeros(len(rank), np.bool_)
        repeated[in_order[1:]] = rank[in_order[1:]] == rank[in_order[:-1]]
        why = "is the rank of another order of this side; give every order its own"
        _list_rows(f"{side}.rank", rank, repeated, why, problems)
    total = sum(energy.tolist())
    if total > ENERGY_TOTAL_MAX:
        fact = f"{total} Wh altogether; at most {ENERGY_TOTAL_MAX} Wh fit one clearing"
        problems.append(Problem(f"{side}.energy_wh", f"{fact}: split the book"))


def _list_rows(
    where: str, values: IntArray, wrong: BoolArray, why: str, problems: list[Problem]
) -> None:
    """Append a problem for the first `LISTED_MAX` invalid rows of a column and count the rest."""
    rows = np.flatnonzero(wrong)
    problems.extend(Problem(f"{where}[{row}]", f"{values[row]} {why}") for row in rows[:LISTED_MAX])
    if len(rows) > LISTED_MAX:
        problems.append(Problem(where, f"{len(rows) - LISTED_MAX} more rows have the same problem"))
