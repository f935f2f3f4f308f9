"""Reading bilateral contracts from a CSV file."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, tzinfo
from pathlib import Path

from gridpact.core.errors import InputError, shown
from gridpact.core.model import IntervalLabel, SlotTariff
from gridpact.core.units import QUANTITY_MAX, WH_PER_KWH
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.row_tables import RowReader, filled_rows, number_columns
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock, require_month_first
from gridpact.markets.bilateral.rules import price_band
from gridpact.markets.order_book.io import ENERGY, PRICE

START, SELLER, BUYER = NAMES = ("start", "seller", "buyer")
CURTAILED = {"curtailed_wh": 1, "curtailed_kwh": WH_PER_KWH}
OPTIONAL = {"curtailed": CURTAILED}
NUMBER = "number"
INTERVAL_S = 3600


@dataclass(frozen=True, slots=True)
class FileContract:
    """One row of a contract file."""

    where: str
    """File and line, for messages."""
    label: str
    """Start time exactly as written in the file."""
    start_s: int
    seller: str
    buyer: str
    energy_wh: int
    price_micro_per_kwh: int
    curtailed_wh: int
    number: str = ""
    """Optional contract number, which distinguishes contracts that are otherwise identical."""


def read_contracts(path: Path, tariff: SlotTariff, zone: tzinfo) -> list[FileContract]:
    """Read a file of contracts.

    Args:
        tariff: grid tariff; each price must leave both parties better off than with it.
        zone: time zone of times without an offset.

    Raises:
        InputError: all problems of the file, by line.
    """
    table = open_table(path, known_columns=NAMES)
    columns = number_columns(table, NAMES, {"energy": ENERGY, "price": PRICE}, OPTIONAL)
    problem_log = ProblemLog(path.name, table.row_term)
    texts = [*NAMES, *([NUMBER] if table.column_index(NUMBER) >= 0 else [])]
    frame = filled_rows(table, [*texts, *(name for name, _ in columns.values())], problem_log)
    month_first = require_month_first(frame["0"], path.name)
    clock = Clock(zone, IntervalLabel.START, INTERVAL_S, month_first=month_first)
    rows = _Rows(problem_log, texts, columns, tariff, zone, clock)
    times = clock.times(frame["0"]).tolist()
    contracts = [
        rows.read(line, time_s, [text.strip() for text in fields])
        for time_s, (line, *fields) in zip(times, frame.iter_rows(), strict=True)
    ]
    if not contracts:
        problem_log.note_file("has no rows; give one for each contract and interval")
    if problem_log.count:
        raise InputError(problem_log.problems())
    return sorted(
        (contract for contract in contracts if contract is not None),
        key=lambda contract: contract.start_s,
    )


class _Rows(RowReader):
    def __init__(
        self,
        problem_log: ProblemLog,
        texts: Sequence[str],
        columns: Mapping[str, tuple[str, int]],
        tariff: SlotTariff,
        zone: tzinfo,
        clock: Clock,
    ) -> None:
        super().__init__(problem_log, columns)
        self._texts, self._prices = texts, price_band(tariff)
        self._zone = zone
        self._clock = clock
        self._lines: dict[tuple[object, ...], int] = {}
        """First line of each distinct set of terms, to detect duplicates."""

    def read(self, line: int, time_s: int, fields: Sequence[str]) -> FileContract | None:
        """Parse one row into a contract; return None if the row is invalid.

        `time_s` is the start in Unix seconds. It is negative if the time could not be parsed or is
        at a clock change.
        """
        texts = dict(zip(self._texts, fields, strict=False))
        numbers = dict(zip(self.columns, fields[len(texts) :], strict=True))
        label, seller, buyer = (texts[name] for name in NAMES)
        before = self.problem_log.count
        start_s = self._start_s(line, label, time_s) if time_s < 0 else time_s
        if not seller or not buyer or seller == buyer:
            self.note(
                line,
                f"has seller {shown(seller)} and buyer {shown(buyer)}; name two different members",
            )
        energy_wh = self.number(line, "energy", numbers["energy"], 1, QUANTITY_MAX)
        lowest, highest = self._prices.start, self._prices.stop - 1
        remedy = "both sides gain only within this range"
        price = self.number(line, "price", numbers["price"], lowest, highest, remedy)
        curtailed_wh = 0
        if numbers.get("curtailed"):
            curtailed_wh = self.number(line, "curtailed", numbers["curtailed"], 0, energy_wh)
        if self.problem_log.count > before:
            return None
        number = texts.get(NUMBER, "")
        terms = (start_s, seller, buyer, energy_wh, price, curtailed_wh, number)
        first = self._lines.setdefault(terms, line)
        if first != line:
            message = f"duplicates {self.problem_log.unit} {first}; remove one of them, or, if "
            message += f"both are intended, give them different values in a column {NUMBER!r}"
            self.note(line, message)
        where = self.problem_log.place(line)
        return FileContract(
            where, label, start_s, seller, buyer, energy_wh, price, curtailed_wh, number
        )

    def _start_s(self, line: int, label: str, mark: int) -> int:
        """Resolve a local time near a clock change to a unique instant, or report a problem."""
        if mark == NOT_A_TIME:
            self.note(line, f"start {shown(label)} is not a valid time; write 2024-06-01 00:15")
            return 0
        instants, _ = self._clock.candidates(mark, INTERVAL_S)
        if len(instants) == 1:
            return instants[0]
        if instants:
            both = " or ".join(
                datetime.fromtimestamp(instant, self._zone).isoformat(timespec="minutes")
                for instant in instants
            )
            self.note(
                line,
                f"start {shown(label)} occurs twice, because clocks are set back; write {both}",
            )
        else:
            message = f"start {shown(label)} does not exist: a clock change skips it"
            self.note(line, f"{message}; correct it, or name the zone of the file's times")
        return 0
