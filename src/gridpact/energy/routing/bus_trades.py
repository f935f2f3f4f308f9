"""Reader for one slot's bus-to-bus trades from a CSV file, as input to routing."""

from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.model.grid import BusTrade
from gridpact.core.units import QUANTITY_MAX
from gridpact.energy.grid.rows import Row, Source
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.row_tables import filled_rows

if TYPE_CHECKING:
    from collections.abc import Collection
    from pathlib import Path

COLUMNS = ("trade", "seller_bus", "buyer_bus", "energy_wh")


def read_bus_trades(path: Path, buses: Collection[str]) -> list[BusTrade]:
    """Read one slot's trades from a table that has at least the columns in `COLUMNS`.

    Raises:
        InputError: all problems, by line: missing columns or values, numbers out of range,
            duplicate trade numbers and unknown buses.
    """
    source = Source(path.name)
    trades: dict[int, BusTrade] = {}
    for row in _read_rows(path, source):
        number = row.integer("trade", low=0, high=QUANTITY_MAX)
        if number in trades:
            row.problem(f"trade {number} occurs twice; give each trade one row and a unique number")
        ends = [_read_bus(row, column, buses) for column in ("seller_bus", "buyer_bus")]
        energy_wh = row.integer("energy_wh", low=0, high=QUANTITY_MAX)
        trades[number] = BusTrade(str(number), ends[0], ends[1], energy_wh, number)
    source.raise_if_invalid()
    return list(trades.values())


def _read_bus(row: Row, column: str, buses: Collection[str]) -> str:
    bus = row.text(column)
    if bus and bus not in buses:
        hint = closest(bus, buses) or "; correct it"
        row.problem(f"{column} {bus!r} is not in the network{hint}")
    return bus


def _read_rows(path: Path, source: Source) -> list[Row]:
    table = open_table(path, known_columns=COLUMNS)
    missing = [name for name in COLUMNS if table.column_index(name) < 0]
    if missing:
        message = f"has no column {', '.join(missing)}; needed: {', '.join(COLUMNS)}; add it"
        raise InputError([Problem(f"{path.name}:{table.header_line or 1}", message)])
    problem_log = ProblemLog(path.name, table.row_term)
    frame = filled_rows(table, COLUMNS, problem_log)
    source.problems += problem_log.problems()
    return [
        Row(source, problem_log.place(line), dict(zip(COLUMNS, cells, strict=True)))
        for line, *cells in frame.iter_rows()
    ]
