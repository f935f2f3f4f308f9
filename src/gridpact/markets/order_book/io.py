"""Reading a table of orders, from a file or a data frame, into the order books of its slots.

The columns are `participant,slot,side,price_micro_per_kwh,energy_wh` and optionally `order_id`,
`limit_micro_per_kwh` and `submitted_ms`, in any order and case. The columns `price`, `limit` and
`energy_kwh` are alternatives in currency and kWh. All problems are reported together.
"""

from dataclasses import dataclass
from datetime import UTC, datetime, tzinfo
from decimal import Decimal
from typing import TYPE_CHECKING, Any

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.text.amounts import HIGHEST_PRICES, LOWEST_RETAIL_MICRO_PER_KWH
from gridpact.core.units import INT64_MAX, MICRO_PER_CURRENCY, QUANTITY_MAX, WH_PER_KWH
from gridpact.energy.tables.column_values import (
    choose_zone,
    rank_ids,
    read_ids,
    read_instants,
    read_integers,
)
from gridpact.energy.tables.columns import Columns
from gridpact.energy.tables.dictionary_text import split_distinct
from gridpact.energy.tables.fixed_point import whole_number
from gridpact.energy.tables.timestamps import looks_like_a_time
from gridpact.ledger.orderbook.orders import Orders, ValidOrders

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray
    from gridpact.ledger.orderbook.orders import BoolArray

ENERGY = {"energy_wh": 1, "energy_kwh": WH_PER_KWH}
PRICE = {"price_micro_per_kwh": 1, "price": MICRO_PER_CURRENCY, "price_per_kwh": MICRO_PER_CURRENCY}
LIMIT = {"limit_micro_per_kwh": 1, "limit": MICRO_PER_CURRENCY, "limit_per_kwh": MICRO_PER_CURRENCY}
SIDES = ("bid", "offer")
_NAMES = ("participant", "slot", "side")
_QUANTITIES = range(QUANTITY_MAX + 1)


@dataclass(frozen=True, slots=True)
class OrderTable:
    """The orders of all slots, sorted by slot and tie-break, with their table's labels."""

    name: str
    """The file or argument, for messages."""
    slots: pl.Series
    """Each slot as the table has it, earliest first. An order's `book` is an index into it."""
    slot_numbers: IntArray
    """Each slot's number, or its start in Unix seconds."""
    in_time: bool
    """Whether slots are times rather than numbers."""
    empty_orders: IntArray
    """Number of each slot's orders without energy, which are skipped."""
    labels: dict[str, pl.Series]
    """`order_id`, `participant` and the table's optional columns, by the orders' `rank`."""
    books: IntArray
    """Index of each order's slot, by its `rank`."""
    bids: Orders
    offers: Orders
    unused_columns: list[str]

    @property
    def highest_micro_per_kwh(self) -> int:
        """The highest price of any order; 0 without orders."""
        return max(int(s.price_micro_per_kwh.max(initial=0)) for s in (self.bids, self.offers))

    def name_slots(self) -> list[str]:
        """Return each slot's number, or its start as `2024-06-01T12:00:00Z`."""
        return [slot_name(slot, in_time=self.in_time) for slot in self.slot_numbers.tolist()]


def read_orders(
    data: Any, time_zone: str | None = None, zone_argument: str = "time_zone"
) -> OrderTable:
    """Read a file or frame of orders.

    Args:
        time_zone: the zone of slots without their own; by default UTC.
        zone_argument: the name of that argument or flag in messages.

    Raises:
        InputError: everything that is wrong with the table.
    """
    table = Columns(data, "orders", ("order_id", *_NAMES)).select(
        {**{name: (name,) for name in _NAMES}, "price": PRICE, "energy": ENERGY},
        {"order_id": ("order_id",), "limit": LIMIT, "submitted": {"submitted_ms": 1}},
    )
    if not len(table):
        table.check()
        raise InputError([Problem(table.name, "has no orders below the header; add one row each")])
    slots, numbers, in_time = read_slots(table, choose_zone(zone_argument, time_zone, table))
    slot_numbers, firsts, book = np.unique(numbers, return_index=True, return_inverse=True)
    remedy = "1.5 kWh is 1500 Wh" if table.factors["energy"] == 1 else "correct it"
    energy_wh = read_integers(table, "energy", _QUANTITIES, remedy)
    # An order without energy may lack a side and a price too.
    is_kept = (energy_wh > 0) | table.has_fault
    rows = np.flatnonzero(is_kept)
    empty_orders = np.bincount(book[~is_kept], minlength=len(firsts))
    table.keep(is_kept)
    book, energy_wh = book[rows], energy_wh[rows]

    if "order_id" in table:
        ids = read_ids(table, "order_id")
        ranks = rank_orders(table, ids)
    else:
        ids = pl.Series(rows) if table.file else table.list_frame_labels()
        # The earlier row wins a tie, whatever its label, as it does in a file of the same rows.
        ranks = np.arange(len(rows))
    labels = {"order_id": ids, "participant": read_ids(table, "participant")}
    is_bid = read_sides(table)
    price, limit = _read_prices(table, is_bid)
    remedy = "give milliseconds since 1970-01-01 UTC, or nothing"
    submitted_ms = read_integers(table, "submitted", range(INT64_MAX + 1), remedy, default=0)
    table.check()
    if "limit" in table:
        labels["limit_micro_per_kwh"] = pl.Series(limit).set(table["limit"].is_null(), None)
    if "submitted" in table:
        labels["submitted_ms"] = pl.Series(submitted_ms)

    queue = np.argsort(book * len(rows) + ranks)
    sides = []
    for is_side in (is_bid, ~is_bid):
        rank = np.flatnonzero(is_side[queue])
        side = queue[rank]
        columns = price[side], energy_wh[side], limit[side], submitted_ms[side], rank
        sides.append(ValidOrders(*columns, book=book[side]))
    slots = slots[pl.Series(firsts)].alias("slot")
    labels = {name: column[pl.Series(queue)] for name, column in labels.items()}
    bids, offers = sides
    return OrderTable(
        table.name,
        slots,
        slot_numbers,
        in_time,
        empty_orders,
        labels,
        book[queue],
        bids,
        offers,
        table.unused,
    )


def read_slots(table: Columns, zone: tzinfo) -> tuple[pl.Series, IntArray, bool]:
    """Return each row's slot as given and as a number or Unix seconds, and whether it is a time."""
    slots = table["slot"]
    if slots.dtype.is_temporal() or _is_time(str(slots[0])):
        return slots, read_instants(table, "slot", zone), True
    texts, codes = split_distinct(slots)
    values = [whole_number(text.strip()) for text in texts]
    if None in values and any(map(_is_time, texts)):
        return slots, read_instants(table, "slot", zone), True
    numbers = np.array([-1 if n is None or abs(n) > INT64_MAX else n for n in values])[codes]
    fault = "is neither a time nor a number from 0; write 2024-06-01T12:00:00Z, or a whole number"
    table.report("slot", numbers < 0, lambda row: f"{table.show('slot', row)} {fault}")
    return slots if (numbers < 0).any() else read_ids(table, "slot"), numbers, False


def _is_time(slot: str) -> bool:
    return looks_like_a_time(slot) and whole_number(slot.strip()) is None  # 20240601 is a number.


def rank_orders(table: Columns, ids: pl.Series) -> IntArray:
    """Return each order's position among the sorted ids, and report repeated ids."""
    ranks = rank_ids(ids)
    if ranks.max(initial=-1) + 1 < len(ranks):
        _, firsts, groups = np.unique(ranks, return_index=True, return_inverse=True)
        first = firsts[groups].tolist()
        table.report(
            "order_id",
            (firsts[groups] < np.arange(len(ranks))) & (ranks >= 0),
            lambda row: (
                f"{table.show('order_id', row)} is already used in {table.name_row(first[row])}; "
                "rename one"
            ),
        )
    return ranks


def read_sides(table: Columns) -> BoolArray:
    """Return whether each order is a bid."""
    sides = table["side"].cast(pl.String)
    is_bid: BoolArray = (sides == "bid").to_numpy()
    if not sides.has_nulls() and (is_bid | (sides == "offer").to_numpy()).all():
        return is_bid
    texts, codes = split_distinct(sides)
    names = [text.strip().casefold() for text in texts]
    table.report(
        "side",
        np.array([name not in SIDES for name in names], np.bool_)[codes],
        lambda row: (
            f"{table.show('side', row)} is not allowed{closest(names[codes[row]], SIDES)}; "
            "write bid to buy, offer to sell"
        ),
    )
    return np.array([name == "bid" for name in names], np.bool_)[codes]


def _read_prices(table: Columns, is_bid: BoolArray) -> tuple[IntArray, IntArray]:
    """Return each order's price and limit, which defaults to the price."""
    remedy = "0.45 per kWh is 450000, or name the column price"
    is_micro = table.factors["price"] == 1
    price = read_integers(table, "price", _QUANTITIES, remedy if is_micro else "correct it")
    limit = read_integers(table, "limit", _QUANTITIES, default=price)

    def describe(row: int) -> str:
        worse = "below the bid's" if is_bid[row] else "above the offer's"
        unit = Decimal(table.factors["limit"])  # Both are shown in the limit's unit.
        fact = f"limit {int(limit[row]) / unit} is {worse} price {int(price[row]) / unit}"
        return f"{fact}; correct the limit or the price"

    table.report(
        "limit", np.where(is_bid, limit < price, limit > price) & ~table.has_fault, describe
    )
    return price, limit


def explain_cents(name: str, micro: int) -> str | None:
    """Return a warning if a table's highest price, in millionths per kWh, suggests cents.

    This is no error, because the table names no currency and 30 JPY is a normal price.
    """
    price = micro / MICRO_PER_CURRENCY
    in_micro = 0 < micro < LOWEST_RETAIL_MICRO_PER_KWH
    if not in_micro and price <= HIGHEST_PRICES["EUR"]:
        return None
    cents = micro if in_micro else price
    highest = f"{price:f}".rstrip("0").rstrip(".")
    return (
        f"{name}: the highest price is {highest} per kWh. Did you mean cents? {cents:g} cents "
        f"are {cents / 100:g} in a column price, {cents * 10_000:.0f} in price_micro_per_kwh"
    )


def slot_name(slot: int, *, in_time: bool) -> str:
    """Format a slot as in order files."""
    return f"{datetime.fromtimestamp(slot, UTC):%Y-%m-%dT%H:%M:%SZ}" if in_time else str(slot)
