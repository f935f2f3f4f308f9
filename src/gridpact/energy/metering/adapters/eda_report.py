"""The energy report of the Austrian data exchange (EDA), from its portal or from eegfaktura.

Several header rows name each column by metering point and meter code. The adapter calls the billed
columns `POINT import`, `POINT allocated`, `POINT export` and `POINT surplus`, and puts a column
such as `POINT import quality` after each.
"""

from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.metering.adapters.cell_fills import find_filled_cells
from gridpact.energy.metering.profile import Role
from gridpact.energy.tables.limits import WORKBOOK_CELLS_MAX
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.sheets import load_sheets
from gridpact.energy.tables.table import Table

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    import polars as pl

METER_CODES = {
    Role.IMPORT: ("verbrauch lt. messung entsprechend", "gesamtverbrauch lt. messung"),
    Role.ALLOCATED: ("eigendeckung gemeinschaftliche erzeugung",),
    Role.EXPORT: ("erzeugung lt. messung entsprechend", "gesamte gemeinschaftliche erzeugung"),
    Role.SURPLUS: ("restüberschuss bei eg", "gesamt/überschusserzeugung"),
}
"""German column labels ("meter codes") of each role, in order of preference. Energy that is scaled
by the participation factor is preferred to the total."""
QUALITY_POINTS = {"MM", "QoV"}
"""Header cells that mark a column of quality codes; they replace the metering point's id."""
QUALITY_SHEET = "[QoV Log]"
PROVISIONAL_COLOUR = "FF5429"


class _Source(NamedTuple):
    """The columns of one series in a report."""

    values: str
    quality: str
    """Name of the column with the quality codes; empty if the sheet has none."""


type _Sources = dict[tuple[str, Role], list[_Source]]
"""eegfaktura writes a block of columns for each member who has held a metering point."""


def adapt_reports(tables: Sequence[Table]) -> list[Table]:
    """Replace each EDA report among a file's tables by a view with uniform column names.

    Raises:
        InputError: a report has a surplus without its generation, or has lost its colours.
    """
    # eegfaktura has no codes beside its values. Its older exports have them on a second sheet.
    log = next((t for t in tables if t.points and t.name.endswith(QUALITY_SHEET)), None)
    adapted: list[Table] = []
    for table in tables:
        if table is not log:
            sources = _find_sources(table)
            is_report = any(role is Role.ALLOCATED for _, role in sources)
            adapted.append(_ReportTable(table, sources, log) if is_report else table)
    return adapted


def _find_sources(table: Table) -> _Sources:
    """Return the columns of each metering point and role; none if the table is not a report."""
    points = [*table.points[: len(table.header)], ""]
    sources: _Sources = {}
    for role, codes in METER_CODES.items():
        for code in reversed(codes):
            found: _Sources = {}
            for index, (point, name) in enumerate(zip(points, table.header, strict=False)):
                if point not in {"", "TOTAL"} and code in name.lower():
                    quality = table.header[index + 1] if points[index + 1] in QUALITY_POINTS else ""
                    found.setdefault((point, role), []).append(_Source(name, quality))
            sources |= found
    for point, role in list(sources):
        if role is Role.SURPLUS and (point, Role.EXPORT) not in sources:
            # Early exports of eegfaktura give a producer's generation the code of consumption.
            if (point, Role.IMPORT) not in sources or (point, Role.ALLOCATED) in sources:
                message = Message(
                    "The report has the surplus of {point} but not its generation. "
                    "Export it with all columns.",
                    point=point,
                )
                raise InputError([Problem(table.name, message)])
            sources[point, Role.EXPORT] = sources.pop((point, Role.IMPORT))
    return sources


class _ReportTable(Table):
    """A view of a report with uniform column names, which keeps the report's line numbers."""

    def __init__(self, report: Table, sources: _Sources, log: Table | None) -> None:
        self._report, self._log = report, log
        logged = _find_sources(log) if log else {}
        has_fixed_days = _has_fixed_days(report)
        time = "Start (24 hours every day)" if has_fixed_days else "Start"
        red_lines = _find_provisional_lines(report) if has_fixed_days and not log else {}
        self._columns = {time: report.header[:1]}
        """The report's columns for each column of this table."""
        self._log_columns: dict[str, list[str]] = {}
        self._provisional_lines: dict[str, list[int]] = {}
        for (point, role), blocks in sources.items():
            quality = f"{point} {role} quality"
            self._columns[f"{point} {role}"] = [block.values for block in blocks]
            self._columns[quality] = [block.quality for block in blocks if block.quality]
            if names := [block.quality for block in logged.get((point, role), ()) if block.quality]:
                self._log_columns[quality] = names
            if lines := [line for block in blocks for line in red_lines.get(block.values, ())]:
                self._provisional_lines[quality] = lines
        used = set(chain.from_iterable(self._columns.values()))
        for point, name in zip(report.points, report.header, strict=False):
            if name not in used and point not in QUALITY_POINTS:
                self._columns[f"other: {name}"] = [name]
        header = list(self._columns)
        self.row_term = report.row_term
        super().__init__(report.path, [(report.header_line, header)], header)
        self.name = report.name

    def compact_rows(
        self, columns: Sequence[str], problems: ProblemLog
    ) -> tuple[pl.DataFrame, list[int]]:
        """Return the requested columns for all rows of the report, as `Table.compact_rows` does."""
        import polars as pl

        own = {name: self._columns[name] for name in columns if name not in self._log_columns}
        frame, malformed = _merge_blocks(self._report, own, problems)
        if self._log:
            logged = {name: self._log_columns[name] for name in columns if name not in own}
            codes = _merge_blocks(self._log, logged, problems)[0].drop("line")
            frame = frame.join(
                codes.unique("time", keep="last"), "time", "left", maintain_order="left"
            )
        cells = [frame["line"]]
        for index, name in enumerate(columns):
            column = frame[name]
            if lines := self._provisional_lines.get(name):
                column = column.scatter(frame["line"].is_in(lines).arg_true(), "L3")
            cells.append(column.alias(str(index)))
        return pl.DataFrame(cells), malformed


def _merge_blocks(
    table: Table, columns: Mapping[str, Sequence[str]], problems: ProblemLog
) -> tuple[pl.DataFrame, list[int]]:
    """Return `line`, `time`, and for each key the cells that any of its columns has filled.

    Raises:
        InputError: two of those columns differ in a row.
    """
    import polars as pl

    names = list(dict.fromkeys(chain(table.header[:1], *columns.values())))
    frame, malformed = table.compact_rows(names, problems)
    by_name = dict(zip(names, frame.get_columns()[1:], strict=True))
    empty = pl.repeat(None, frame.height, dtype=pl.String, eager=True)
    merged = {"line": frame["line"], "time": frame["0"].cast(pl.String)}
    for key, blocks in columns.items():
        if len(blocks) < 2:
            merged[key] = by_name[blocks[0]] if blocks else empty.clone()
            continue
        merged[key] = empty
        for name in blocks:
            cells = by_name[name].cast(pl.String).str.strip_chars().replace("", None)
            if len(lines := frame["line"].filter(cells != merged[key])):
                message = Message(
                    "The report has two different values for {series}. Export it again.", series=key
                )
                raise InputError([Problem(f"{table.name}:{lines[0]}", message)])
            merged[key] = merged[key].fill_null(cells)
    return pl.DataFrame(merged), malformed


def _find_provisional_lines(report: Table) -> dict[str, list[int]]:
    """Return the rows of each column's L3 values, which eegfaktura marks only by their colour.

    Raises:
        InputError: the summary counts such values for a point whose cells have lost that colour.
    """
    if not report.sheet:
        return {}
    red = find_filled_cells(report.path, report.sheet, PROVISIONAL_COLOUR)
    with report.path.open("rb") as file:
        sheets = load_sheets(file, report.path.name, WORKBOOK_CELLS_MAX)
    rows = sheets["Summary"].rows() if "Summary" in sheets else []
    column = next((row.index("L3") for row in rows if "L3" in row), None)
    counted = {row[0] for row in rows if column and (row[column] or "").isdigit()}
    marked = {point for index, point in enumerate(report.points) if index in red}
    if unmarked := counted.intersection(report.points) - marked:
        message = Message(
            "The summary counts provisional values (L3) for {point}, but no cell is marked red. "
            "Import the XLSX file as eegfaktura wrote it.",
            point=min(unmarked),
        )
        raise InputError([Problem(report.name, message)])
    return {name: red[index] for index, name in enumerate(report.header) if index in red}


def _has_fixed_days(report: Table) -> bool:
    """Test whether a report is in eegfaktura's form, which has 96 rows even if the clocks change.

    That form adds up the two passes of the repeated hour. The portal's report instead repeats the
    timestamps, and has had quality codes beside its values since 2023.
    """
    if not QUALITY_POINTS.isdisjoint(report.points):
        return False
    # Malformed rows are reported later, when the values are read.
    frame, _ = report.rows(report.header[:1], ProblemLog(report.name, report.row_term))
    times = frame["0"].drop_nulls()
    return not times.filter(times != "").is_duplicated().any()
