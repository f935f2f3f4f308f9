"""Reading a day's quotes and blocks from a table, and writing the traded volumes."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC
from difflib import get_close_matches
from math import gcd
from typing import TYPE_CHECKING, NamedTuple

import polars as pl

from gridpact.core.errors import InputError, closest, shown
from gridpact.core.model import IntervalLabel, Side
from gridpact.core.units import QUANTITY_MAX, money_nano
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.row_tables import RowReader, filled_rows, number_columns
from gridpact.energy.tables.timestamps import Clock, require_month_first
from gridpact.energy.tables.writer import write_table
from gridpact.markets.blocks.clearing import Block, Choice, Day
from gridpact.markets.blocks.ladder import Ladder, SlotQuote
from gridpact.markets.order_book.io import ENERGY, PRICE, SIDES, explain_side, slot_name

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path


NAMES = ("order_id", "slot", "side")
WHOLE, LATER, PARENT = OF_BLOCKS = ("whole", "later_slots", "parent")
ANSWERS = {"yes": True, "no": False, "": False}
MISSPELT = 0.75
"""Similarity above which a column name counts as misspelt; `participant` is not `parent`."""
SLOTS_MAX = 4096
PLACEMENTS_MAX = 100_000
"""Maximum total number of block start positions; beyond it one LP takes minutes."""


class FileOrder(NamedTuple):
    """One row of an order file."""

    line: int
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


def read_day(path: Path) -> FileDay:
    """Read a file of orders.

    Raises:
        InputError: all that is wrong with the file, by line.
    """
    table = open_table(path, known_columns=NAMES)
    columns = number_columns(table, NAMES, {"energy": ENERGY, "price": PRICE}, {})
    problem_log = ProblemLog(path.name, table.row_term)
    texts = [*NAMES, *(name for name in OF_BLOCKS if table.column_index(name) >= 0)]
    absent = [name for name in OF_BLOCKS if name not in texts]
    for name in table.header:
        if get_close_matches(name, absent, cutoff=MISSPELT):
            problem_log.note_file(f"column {shown(name)} is not known{closest(name, absent)}")
    frame = filled_rows(table, [*texts, *(name for name, _ in columns.values())], problem_log)
    rows = _Rows(problem_log, columns)
    month_first = require_month_first(frame["1"], path.name)
    times = Clock(UTC, IntervalLabel.START, 0, month_first=month_first).times(frame["1"]).tolist()
    names = (*texts, *columns)
    orders = [
        rows.read(line, time_s, dict(zip(names, (text.strip() for text in fields), strict=True)))
        for time_s, (line, *fields) in zip(times, frame.iter_rows(), strict=True)
    ]
    valid_orders = [order for order in orders if order is not None]
    if not orders:
        problem_log.note_file("has no orders; add one row per order")
    if not problem_log.count:
        _check_links(valid_orders, problem_log)
    if problem_log.count:
        raise InputError(problem_log.problems())
    day = _day(valid_orders, rows.in_time, problem_log)
    if problem_log.count:
        raise InputError(problem_log.problems())
    return day


class _Rows(RowReader):
    def __init__(self, problem_log: ProblemLog, columns: Mapping[str, tuple[str, int]]) -> None:
        super().__init__(problem_log, columns)
        self._lines: dict[str, int] = {}
        self.in_time: bool | None = None
        """Whether slots are times rather than numbers; None before the first row."""

    def read(self, line: int, time_s: int, texts: Mapping[str, str]) -> FileOrder | None:
        """Return one order, or None if the row is invalid."""
        before = self.problem_log.count
        side = self._side(line, texts)
        energy_wh = [
            self.number(line, "energy", text, 1, QUANTITY_MAX)
            for text in texts["energy"].split() or [""]
        ]
        price = self.number(line, "price", texts["price"], 0, QUANTITY_MAX)
        whole = ANSWERS.get(texts.get(WHOLE, "").casefold())
        if whole is None:
            self.note(line, f"{WHOLE} {shown(texts[WHOLE])} is not allowed; write yes or no")
        later, parent = texts.get(LATER, "") or "0", texts.get(PARENT, "")
        if not later.isdecimal() or int(later) >= SLOTS_MAX:
            self.note(line, f"{LATER} {shown(later)} is not allowed; allowed: 0 to {SLOTS_MAX - 1}")
            later = "0"
        if whole is False and (parent or int(later)):
            message = (
                f"only an all-or-nothing order can start later or have a parent; set {WHOLE} to yes"
            )
            self.note(line, message)
        slot = self._slot(line, time_s, texts["slot"])
        if self.problem_log.count > before:
            return None
        return FileOrder(
            line, texts["order_id"], slot, side, price, energy_wh, bool(whole), int(later), parent
        )

    def _side(self, line: int, texts: Mapping[str, str]) -> Side:
        """Return the side of an order, and check that its id is unique."""
        order_id = texts["order_id"]
        first = self._lines.setdefault(order_id, line)
        if not order_id:
            self.note(line, "has no order_id; give every order a unique id")
        elif first != line:
            place = f"{self.problem_log.unit} {first}"
            self.note(line, f"order_id {shown(order_id)} is already used in {place}; rename one")
        side = texts["side"].casefold()
        if side not in SIDES:
            self.note(line, explain_side(f"side {shown(texts['side'])}", side))
        return SIDES.get(side, Side.BID)

    def _slot(self, line: int, time_s: int, text: str) -> int:
        """Return a slot's number or start time; a file must not mix the two."""
        number = int(text) if text.isdecimal() and len(text) < 10 else None
        if number is None and time_s < 0:
            self.note(line, f"slot {shown(text)} is neither a number nor a time in UTC")
            return 0
        if self.in_time not in (None, number is None):
            message = f"slot {shown(text)}: the file mixes times and numbers; use only one form"
            self.note(line, message)
        self.in_time = number is None
        return time_s if number is None else number


def _check_links(orders: Sequence[FileOrder], problem_log: ProblemLog) -> None:
    """Report parents that are not blocks, and cycles of linked blocks."""
    blocks = {order.order_id: order for order in orders if order.whole}
    for order in orders:
        if not order.parent:
            continue
        if order.parent not in blocks:
            hint = closest(order.parent, list(blocks))
            message = f"parent {shown(order.parent)} is not an all-or-nothing order{hint}"
            problem_log.note(order.line, message)
            continue
        above = [order.order_id]
        while (parent := blocks[above[-1]].parent) in blocks and parent not in above:
            above.append(parent)
        if parent == order.order_id:
            message = (
                f"is its own parent: {' -> '.join([*above, parent])}; remove one of these links"
            )
            problem_log.note(order.line, message)


def _day(orders: Sequence[FileOrder], in_time: bool | None, problem_log: ProblemLog) -> FileDay:
    """Arrange orders into the consecutive slots of one day, including empty slots."""
    first = min(order.slot for order in orders)
    step = gcd(*(order.slot - first for order in orders)) if in_time else 1
    if not step:
        if any(order.slots > 1 for order in orders):
            problem_log.note_file(
                "has only one start time, so the slot length is unknown; use a slot number instead"
            )
        step = 1
    count = max((order.slot - first) // step + order.slots for order in orders)
    placements = sum(order.later_slots + 1 for order in orders if order.whole)
    if count > SLOTS_MAX:
        problem_log.note_file(f"spans {count} slots; allowed: up to {SLOTS_MAX}")
    if placements > PLACEMENTS_MAX:
        message = (
            f"has blocks that have {placements} possible starts; allowed: up to {PLACEMENTS_MAX}"
        )
        problem_log.note_file(f"{message}; lower {LATER}")
    if problem_log.count:
        return FileDay(Day([], []), [], [], [])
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
