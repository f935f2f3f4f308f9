"""Reading a day's quotes and blocks from a table, and writing the traded volumes."""

from dataclasses import dataclass, replace
from datetime import UTC
from math import gcd
from typing import TYPE_CHECKING, NamedTuple

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.model import Side
from gridpact.core.units import QUANTITY_MAX, SECONDS_PER_HOUR, money_nano
from gridpact.energy.tables.column_values import read_ids, read_instants, read_integers
from gridpact.energy.tables.columns import Columns
from gridpact.energy.tables.row_tables import explain_number, parse_scaled
from gridpact.energy.tables.writer import write_table
from gridpact.markets.blocks.clearing import Block, Choice, Day
from gridpact.markets.blocks.ladder import Ladder, SlotQuote
from gridpact.markets.order_book.io import (
    ENERGY,
    PRICE,
    rank_orders,
    read_sides,
    read_slots,
    slot_name,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path


NAMES = ("order_id", "slot", "side")
_QUARTER_HOUR_S = 900
WHOLE, LATER, PARENT = OF_BLOCKS = ("whole", "later_slots", "parent")
ANSWERS = {"yes": True, "no": False, "": False}
SLOTS_MAX = 4096
PLACEMENTS_MAX = 100_000
"""Maximum total number of block start positions; beyond it one LP takes minutes."""


class FileOrder(NamedTuple):
    """One row of an order file."""

    order_id: str
    slot: int
    """Slot number, or start in Unix seconds."""
    side: Side
    price_micro_per_kwh: int
    energy_wh: list[int]
    """Energy of each slot."""
    whole: bool
    later_slots: int
    parent: str

    @property
    def slots(self) -> int:
        """Number of slots in which the order may trade."""
        return len(self.energy_wh) + self.later_slots


@dataclass(frozen=True, slots=True)
class FileDay:
    """All orders of a file, which clear together."""

    day: Day
    slots: list[str]
    """Slot labels, in the file's format."""
    blocks: list[FileOrder]
    """Block orders, by index in `day.blocks`."""
    quotes: list[list[FileOrder]]
    """Quotes of each slot, in the order of its `Ladder`."""
    unused_columns: Sequence[str] = ()


def read_day(path: Path) -> FileDay:
    """Read a file of orders.

    Raises:
        InputError: all that is wrong with the file, by line.
    """
    table = Columns(path, "orders", NAMES).select(
        {**{name: (name,) for name in NAMES}, "energy": ENERGY, "price": PRICE},
        {name: (name,) for name in OF_BLOCKS},
    )
    if not len(table):
        table.check()
        raise InputError([Problem(table.name, "has no orders; add one row per order")])
    rank_orders(table, read_ids(table, "order_id"))
    sides = [Side.BID if is_bid else Side.OFFER for is_bid in read_sides(table)]
    energies_wh = _read_energies(table)
    prices = read_integers(table, "price", range(QUANTITY_MAX + 1)).tolist()
    blocks = _read_blocks(table)
    # Ten digits or more are a time, such as Unix seconds.
    if any(len(text) >= 10 for text in _list_texts(table, "slot")):
        numbers, in_time = read_instants(table, "slot", UTC), True
    else:
        _, numbers, in_time = read_slots(table, UTC)
    table.check()
    ids = _list_texts(table, "order_id")
    columns = ids, numbers.tolist(), sides, prices, energies_wh, *blocks
    orders = [FileOrder(*row) for row in zip(*columns, strict=True)]
    _report(table, PARENT, dict(_check_links(orders)))
    table.check()
    return replace(_day(orders, table.name, in_time=in_time), unused_columns=table.unused)


def _list_texts(table: Columns, key: str) -> list[str]:
    return table[key].fill_null("").to_list() if key in table else [""] * len(table)


def _report(table: Columns, key: str, faults: Mapping[int, str]) -> None:
    """Report a column's faults, which are given by row."""
    table.report(key, np.isin(np.arange(len(table)), list(faults)), faults.__getitem__)


def _read_energies(table: Columns) -> list[list[int]]:
    """Return each order's Wh by slot, from cells with one or more numbers."""
    factor = table.factors["energy"]
    energies_wh: list[list[int]] = []
    faults = {}
    for row, cell in enumerate(_list_texts(table, "energy")):
        energies_wh.append([])
        for text in cell.split() or [""]:
            energy_wh, is_exact = parse_scaled(text, factor)
            if energy_wh is None or not is_exact or not 1 <= energy_wh <= QUANTITY_MAX:
                reason = explain_number(text, factor, 1, QUANTITY_MAX, "correct it")
                faults[row] = f"{table.names['energy']} {shown(text)} {reason}"
            energies_wh[row].append(energy_wh or 0)
    _report(table, "energy", faults)
    return energies_wh


def _read_blocks(table: Columns) -> tuple[list[bool], list[int], list[str]]:
    """Return whether each order is all-or-nothing, how much later it may start, and its parent."""
    answers, delays, parents = (_list_texts(table, name) for name in OF_BLOCKS)
    wholes, later_slots = [], []
    faults = {}
    for row, (answer, delay, parent) in enumerate(zip(answers, delays, parents, strict=True)):
        whole = ANSWERS.get(answer.casefold())
        later = int(delay) if delay.isdecimal() and len(delay) < 10 else SLOTS_MAX if delay else 0
        if whole is None:
            faults[row] = f"{WHOLE} {shown(answer)} is not allowed; write yes or no"
        elif later >= SLOTS_MAX:
            faults[row] = f"{LATER} {shown(delay)} is not allowed; allowed: 0 to {SLOTS_MAX - 1}"
        elif not whole and (parent or later):
            faults[row] = (
                f"only an all-or-nothing order can start later or have a parent; set {WHOLE} to yes"
            )
        wholes.append(bool(whole))
        later_slots.append(later)
    _report(table, WHOLE, faults)
    return wholes, later_slots, parents


def _check_links(orders: Sequence[FileOrder]) -> Iterator[tuple[int, str]]:
    """Yield the row and fault of parents that are not blocks, and of cycles of linked blocks."""
    blocks = {order.order_id: order for order in orders if order.whole}
    for row, order in enumerate(orders):
        if not order.parent:
            continue
        if order.parent not in blocks:
            hint = closest(order.parent, list(blocks))
            yield row, f"parent {shown(order.parent)} is not an all-or-nothing order{hint}"
            continue
        above = [order.order_id]
        while (parent := blocks[above[-1]].parent) in blocks and parent not in above:
            above.append(parent)
        if parent == order.order_id:
            cycle = " -> ".join([*above, parent])
            yield row, f"is its own parent: {cycle}; remove one of these links"


def _shows_slot_length(orders: Sequence[FileOrder], step_s: int) -> bool:
    """Return whether the common step of the start times places all later slots of the orders.

    Starts at 08:00 and 12:00 do not mean slots of four hours. Above a quarter hour, the file must
    therefore name every slot that an order reaches.
    """
    longer = [order for order in orders if order.slots > 1]
    if not longer or 0 < step_s <= _QUARTER_HOUR_S:
        return True
    starts_s = {order.slot for order in orders}
    reached_s = (order.slot + later * step_s for order in longer for later in range(order.slots))
    return 0 < step_s <= SECONDS_PER_HOUR and starts_s.issuperset(reached_s)


def _day(orders: Sequence[FileOrder], file: str, *, in_time: bool) -> FileDay:
    """Arrange orders into the consecutive slots of one day, including empty slots."""
    first = min(order.slot for order in orders)
    step = gcd(*(order.slot - first for order in orders)) if in_time else 1
    faults = []
    if in_time and not _shows_slot_length(orders, step):
        faults.append(
            "has orders of several slots, and its start times leave the slot length open; "
            "use slot numbers instead"
        )
    step = step or 1
    count = max((order.slot - first) // step + order.slots for order in orders)
    placements = sum(order.later_slots + 1 for order in orders if order.whole)
    if count > SLOTS_MAX:
        faults.append(f"spans {count} slots; allowed: up to {SLOTS_MAX}")
    if placements > PLACEMENTS_MAX:
        message = (
            f"has blocks that have {placements} possible starts; allowed: up to {PLACEMENTS_MAX}"
        )
        faults.append(f"{message}; lower {LATER}")
    if faults:
        raise InputError([Problem(file, message) for message in faults])
    blocks = [order for order in orders if order.whole]
    indexes = {order.order_id: index for index, order in enumerate(blocks)}
    quotes: list[list[FileOrder]] = [[] for _ in range(count)]
    rows: list[list[SlotQuote]] = [[] for _ in range(count)]
    for order in orders:
        if not order.whole:
            for slot, energy_wh in enumerate(order.energy_wh, (order.slot - first) // step):
                quotes[slot].append(order)
                rows[slot].append((order.side, order.price_micro_per_kwh, energy_wh))
    prices = [order.price_micro_per_kwh for order in orders]
    band = range(min(prices), max(prices) + 1)
    day = Day(
        [Ladder(row, band) for row in rows],
        [
            Block(
                order.side,
                order.price_micro_per_kwh,
                (order.slot - first) // step,
                order.energy_wh,
                order.later_slots,
                indexes.get(order.parent),
            )
            for order in blocks
        ],
    )
    slots = range(first, first + count * step, step)
    return FileDay(day, [slot_name(slot, in_time=in_time) for slot in slots], blocks, quotes)


def write_traded(path: Path, file_day: FileDay, choice: Choice) -> None:
    """Write each order's traded energy by slot, replacing the file atomically.

    Raises:
        InputError: the name promises a format that is not written.
        StoreError: the file cannot be written.
    """
    rows = []
    for slot, order, energy_wh in list_fills(file_day, choice):
        price = choice.cleared.prices_micro_per_kwh[slot]
        names = order.order_id, file_day.slots[slot], order.side.name.lower()
        rows.append((*names, energy_wh, price, money_nano(price, energy_wh)))
    columns = [*NAMES, "energy_wh", "price_micro_per_kwh", "payment_nano"]
    write_table(path, pl.DataFrame(rows, columns, orient="row"))


def list_fills(file_day: FileDay, choice: Choice) -> Iterator[tuple[int, FileOrder, int]]:
    """Yield (slot, order, energy) of every fill, by slot and with blocks first."""
    begins = {entry.block: entry.later_slots for entry in choice.accepted}
    parts: list[list[tuple[int, FileOrder, int]]] = [[] for _ in file_day.slots]
    for index, later in begins.items():
        block = file_day.day.blocks[index]
        for slot, energy_wh in enumerate(block.energy_wh, block.first + later):
            parts[slot].append((slot, file_day.blocks[index], energy_wh))
    for slot, ladder in enumerate(file_day.day.slots):
        yield from parts[slot]
        filled_wh = ladder.filled_wh(choice.cleared.blocks_wh[slot])
        for order, energy_wh in zip(file_day.quotes[slot], filled_wh, strict=True):
            if energy_wh:
                yield slot, order, energy_wh
