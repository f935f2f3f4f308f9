"""Reading order files and writing the cleared trades.

Order files have the columns `order_id,participant,slot,side,price_micro_per_kwh,energy_wh` and
optionally `limit_micro_per_kwh` and `submitted_ms`, in any order and case. The columns `price`,
`limit` and `energy_kwh` are alternatives in currency and kWh. Extra text columns are ignored. All
problems of a file are reported together, with file and line.
"""

from __future__ import annotations

import csv
import io
from collections import defaultdict
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from decimal import Decimal
from operator import itemgetter
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, closest, shown
from gridpact.core.model import PlacedOrder, Side
from gridpact.core.output_files import write_output
from gridpact.core.spreadsheets import cell_text
from gridpact.core.text.amounts import HIGHEST_PRICES
from gridpact.core.units import INT64_MAX, MICRO_PER_CURRENCY, QUANTITY_MAX, WH_PER_KWH
from gridpact.energy.tables.fixed_point import whole_number
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.row_tables import RowReader, filled_rows, number_columns
from gridpact.ledger.orderbook.matching import Matching
from gridpact.ledger.orderbook.orders import Orders, Senders
from gridpact.simulation.scenario.tariffs import LOWEST_RETAIL_MICRO_PER_KWH

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence
    from pathlib import Path

    import polars as pl

NAMES = ("order_id", "participant", "slot", "side")
ENERGY = {"energy_wh": 1, "energy_kwh": WH_PER_KWH}
PRICE = {"price_micro_per_kwh": 1, "price": MICRO_PER_CURRENCY, "price_per_kwh": MICRO_PER_CURRENCY}
LIMIT = {"limit_micro_per_kwh": 1, "limit": MICRO_PER_CURRENCY, "limit_per_kwh": MICRO_PER_CURRENCY}
OPTIONAL = {"limit": LIMIT, "submitted": {"submitted_ms": 1}}
"""Optional columns; the limit defaults to the order's price, and the time to 0."""
SIDES = {"bid": Side.BID, "offer": Side.OFFER}
TRADE_COLUMNS = (
    "trade_id",
    "stage",
    "seller_order",
    "buyer_order",
    "energy_wh",
    "price_sum_micro_per_kwh",
    "payment_nano",
)


@dataclass(frozen=True, slots=True)
class SlotBook:
    """All orders of one delivery slot. Row i of `bids` has the id `bid_ids[i]`, and so on."""

    slot: str
    """The slot's number, or its start time as `2024-06-01T12:00:00Z`."""
    bid_ids: tuple[str, ...]
    bid_participants: tuple[str, ...]
    bids: Orders
    offer_ids: tuple[str, ...]
    offer_participants: tuple[str, ...]
    offers: Orders


@dataclass(frozen=True, slots=True)
class OrderFile:
    """The order books of one file."""

    books: tuple[SlotBook, ...]
    """One book per slot, earliest first; never empty. Each side is sorted by id as text."""


def read_orders(path: Path) -> OrderFile:
    """Read an order file.

    Raises:
        InputError: everything that is wrong with the file, by line.
    """
    table = open_table(path, known_columns=NAMES)
    columns = number_columns(table, NAMES, {"price": PRICE, "energy": ENERGY}, OPTIONAL)
    problem_log = ProblemLog(path.name, table.row_term)
    known = [*NAMES, *(name for name, _ in columns.values())]
    known_indexes = {table.column_index(name) for name in known}
    others = [name for index, name in enumerate(table.header) if index not in known_indexes]
    frame = filled_rows(table, [*known, *others], problem_log)
    _check_others(frame, others, len(known), problem_log)
    rows = _Rows(problem_log, columns)
    for line, *fields in frame.iter_rows():
        rows.take(line, dict(zip((*NAMES, *columns), map(str.strip, fields), strict=False)))
    if not frame.height and not problem_log.count:
        problem_log.note_file("has no orders below the header; add one line per order")
    if problem_log.count:
        raise InputError(problem_log.problems())
    return OrderFile(
        tuple(
            _book(slot_name(slot, in_time=rows.in_time), orders)
            for slot, orders in sorted(rows.orders.items())
        )
    )


def _check_others(
    frame: pl.DataFrame, others: Sequence[str], first: int, problem_log: ProblemLog
) -> None:
    """Report unknown columns with numbers or times, which may be misspelt data columns."""
    for index, name in enumerate(others, first):
        lines = frame.filter(frame[str(index)].str.contains(r"^\s*[.,]?\d"))
        if lines.height:
            fact = (
                f"{shown(name)} is not a known column, but contains {shown(lines[str(index)][0])}"
            )
            problem_log.note(lines["line"][0], f"{fact}; rename or remove it")


def explain_cents(file: Path, prices_micro_per_kwh: Iterable[int]) -> str | None:
    """Return a warning if an order file's highest price is so high or low that it suggests cents.

    This is no error, because the file names no currency and 30 JPY is a normal price.
    """
    micro = max(prices_micro_per_kwh)
    price = micro / MICRO_PER_CURRENCY
    in_micro = 0 < micro < LOWEST_RETAIL_MICRO_PER_KWH
    if not in_micro and price <= HIGHEST_PRICES["EUR"]:
        return None
    cents = micro if in_micro else price
    highest = f"{price:f}".rstrip("0").rstrip(".")
    return (
        f"{file.name}: the highest price is {highest} per kWh. Did you mean cents? {cents:g} cents "
        f"are {cents / 100:g} in a column price, {cents * 10_000:.0f} in price_micro_per_kwh"
    )


def write_trades(path: Path, cleared: Sequence[tuple[SlotBook, Matching]]) -> None:
    """Write the cleared trades of all slots to a CSV file, which is replaced atomically.

    Columns: `TRADE_COLUMNS`, with `slot` before them when there is more than one slot. A trade's
    id is its slot and its number in the clearing; `payment_nano` is the buyer's payment, with half
    a nano rounded up.

    Raises:
        StoreError: the file cannot be written.
    """
    with_slot = len(cleared) > 1
    text = io.StringIO(newline="")
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(("slot", *TRADE_COLUMNS) if with_slot else TRADE_COLUMNS)
    for book, result in cleared:
        slot = (book.slot,) if with_slot else ()
        writer.writerows((*slot, *row) for row in _trade_rows(book, result))
    write_output(path, text.getvalue().encode())


def _trade_rows(
    book: SlotBook, result: Matching
) -> Iterator[tuple[str, int, str, str, int, int, int]]:
    """Return the values of `TRADE_COLUMNS` of every trade."""
    trades = zip(
        result.trades.stage.tolist(),
        result.trades.offer.tolist(),
        result.trades.bid.tolist(),
        result.trades.energy_wh.tolist(),
        result.trades.price_sum_micro_per_kwh.tolist(),
        result.trades.payment_nano.tolist(),
        strict=True,
    )
    for number, (stage, offer, bid, energy_wh, price_sum, paid) in enumerate(trades):
        yield (
            f"{book.slot}.{number}",
            stage,
            cell_text(book.offer_ids[offer]),
            cell_text(book.bid_ids[bid]),
            energy_wh,
            price_sum,
            paid,
        )


class OrderReader(RowReader):
    """Parses the fields that the order files of all markets share."""

    def __init__(self, problem_log: ProblemLog, columns: Mapping[str, tuple[str, int]]) -> None:
        super().__init__(problem_log, columns)
        self._lines: dict[str, int] = {}
        self.in_time: bool | None = None
        """Whether slots are times rather than numbers; None before the first row."""

    def side(self, line: int, texts: Mapping[str, str]) -> Side:
        """Return the side of an order, and check that its id is unique."""
        order_id = texts["order_id"]
        first = self._lines.setdefault(order_id, line)
        if not order_id:
            self.note(line, "has no order_id; give every order a unique id")
        elif first != line:
            unit = self.problem_log.unit
            self.note(
                line, f"order_id {shown(order_id)} is already used in {unit} {first}; rename one"
            )
        side = texts["side"].casefold()
        if side not in SIDES:
            message = f"side {shown(texts['side'])} is not allowed{closest(side, SIDES)}"
            self.note(line, f"{message}; write bid to buy, offer to sell")
        return SIDES.get(side, Side.BID)

    def one_form(self, line: int, text: str, *, in_time: bool) -> None:
        """Report a row whose slot is a time while the previous row's is a number, or vice versa."""
        if self.in_time not in (None, in_time):
            self.note(
                line, f"slot {shown(text)}: the file mixes times and numbers; use only one form"
            )
        self.in_time = in_time


class _Rows(OrderReader):
    def __init__(self, problem_log: ProblemLog, columns: Mapping[str, tuple[str, int]]) -> None:
        super().__init__(problem_log, columns)
        self.orders: defaultdict[int, list[tuple[str, PlacedOrder]]] = defaultdict(list)
        """Orders with their ids, by slot."""

    def take(self, line: int, texts: Mapping[str, str]) -> None:
        """Validate every field of a row, and collect its order."""
        before = self.problem_log.count
        side = self.side(line, texts)
        if not texts["participant"]:
            self.note(line, "has no participant; enter the participant's id")
        for column in ("order_id", "participant"):
            if not texts[column].isprintable():
                message = f"{column} {shown(texts[column])} has control characters"
                self.note(line, f"{message}; remove them")
        slot = self._slot(line, texts["slot"])
        remedy = "0.45 per kWh is 450000, or name the column price"
        price = self.number(line, "price", texts["price"], 0, QUANTITY_MAX, remedy)
        remedy = "1.5 kWh is 1500 Wh; leave out an empty order"
        energy = self.number(line, "energy", texts["energy"], 1, QUANTITY_MAX, remedy)
        limit, submitted = price, 0
        if texts.get("limit"):
            limit = self.number(line, "limit", texts["limit"], 0, QUANTITY_MAX)
        if texts.get("submitted"):
            remedy = "give milliseconds since 1970-01-01 UTC, or nothing"
            submitted = self.number(line, "submitted", texts["submitted"], 0, INT64_MAX, remedy)
        if self.problem_log.count == before and (
            limit < price if side == Side.BID else limit > price
        ):
            worse = "below the bid's" if side == Side.BID else "above the offer's"
            unit = Decimal(self.columns["limit"][1])  # Both are shown in the limit's unit.
            message = f"limit {limit / unit} is {worse} price {price / unit}"
            self.note(line, f"{message}; correct the limit or the price")
        order = PlacedOrder(texts["participant"], side, price, energy, limit, submitted)
        self.orders[slot].append((texts["order_id"], order))

    def _slot(self, line: int, text: str) -> int:
        """Return a slot's number or its start in Unix seconds; 0 after reporting a problem."""
        slot, in_time = whole_number(text), False
        if slot is None:
            with suppress(ValueError, OverflowError):
                start = datetime.fromisoformat(text)
                if start.tzinfo is not None and not start.microsecond:
                    slot, in_time = int(start.astimezone(UTC).timestamp()), True
        if slot is None or not 0 <= slot <= INT64_MAX:
            message = f"slot {shown(text)} is neither a UTC time since 1970 nor a number"
            self.note(line, f"{message}; write 2024-06-01T12:00:00Z, or a whole number")
            return 0
        self.one_form(line, text, in_time=in_time)
        return slot


def slot_name(slot: int, *, in_time: bool | None) -> str:
    """Format a slot as in order files."""
    return f"{datetime.fromtimestamp(slot, UTC):%Y-%m-%dT%H:%M:%SZ}" if in_time else str(slot)


def _book(name: str, orders: list[tuple[str, PlacedOrder]]) -> SlotBook:
    """Build one slot's order book; an order's tie-break rank is its position in id order."""
    orders.sort(key=itemgetter(0))
    ids, participants, columns = {}, {}, {}
    for side in Side:
        rank = [rank for rank, (_, order) in enumerate(orders) if order.side == side]
        placed = [orders[index][1] for index in rank]
        ids[side] = tuple(orders[index][0] for index in rank)
        participants[side] = tuple(order.participant_id for order in placed)
        columns[side] = Orders.placed(placed, Senders(name, participants[side]), rank)
    return SlotBook(
        slot=name,
        bid_ids=ids[Side.BID],
        bid_participants=participants[Side.BID],
        bids=columns[Side.BID],
        offer_ids=ids[Side.OFFER],
        offer_participants=participants[Side.OFFER],
        offers=columns[Side.OFFER],
    )
