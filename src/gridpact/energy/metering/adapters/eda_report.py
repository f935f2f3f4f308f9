"""The energy report of the Austrian data exchange (EDA), from its portal or from eegfaktura.

Several header rows name each column by metering point and meter code. The adapter calls the billed
columns `POINT import`, `POINT allocated`, `POINT export` and `POINT surplus`, and puts a column
such as `POINT import quality` after each.
"""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.metering.profile import Role
from gridpact.energy.tables.limits import WORKBOOK_CELLS_MAX
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.sheets import WORKBOOK_MAGIC, load_sheets
from gridpact.energy.tables.table import Table

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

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


class _Source(NamedTuple):
    """The columns of one series in a report."""

    values: str
    quality: str
    """Name of the column with the quality codes; empty if the sheet has none."""


def adapt_reports(tables: Sequence[Table]) -> list[Table]:
    """Replace each EDA report among a file's tables by a view with uniform column names.

    Raises:
        InputError: a report has the same series twice, or a surplus without its generation.
    """
    # eegfaktura has no codes beside its values. It repeats the affected rows on a second sheet.
    log = next((t for t in tables if t.points and t.name.endswith(QUALITY_SHEET)), None)
    adapted: list[Table] = []
    for table in tables:
        if table is not log:
            sources = _find_sources(table)
            is_report = any(role is Role.ALLOCATED for _, role in sources)
            adapted.append(_ReportTable(table, sources, log) if is_report else table)
    return adapted


def _find_sources(table: Table) -> dict[tuple[str, Role], _Source]:
    """Return the columns of each metering point and role; none if the table is not a report."""
    points = [*table.points[: len(table.header)], ""]
    sources: dict[tuple[str, Role], _Source] = {}
    for role, codes in METER_CODES.items():
        for code in reversed(codes):
            seen = set()
            for index, (point, name) in enumerate(zip(points, table.header, strict=False)):
                if point in {"", "TOTAL"} or code not in name.lower():
                    continue
                if point in seen:
                    message = Message(
                        "The report has two columns with the same meter code for {point}. "
                        "Export it again.",
                        point=point,
                    )
                    raise InputError([Problem(table.name, message)])
                seen.add(point)
                quality = table.header[index + 1] if points[index + 1] in QUALITY_POINTS else ""
                sources[point, role] = _Source(name, quality)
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

    def __init__(
        self, report: Table, sources: dict[tuple[str, Role], _Source], log: Table | None
    ) -> None:
        self._report, self._log = report, log
        logged = _find_sources(log) if log else {}
        has_fixed_days = _has_fixed_days(report)
        time = "Start (24 hours every day)" if has_fixed_days else "Start"
        points = _read_provisional_points(report.path) if has_fixed_days and not log else set()
        self._codes = {f"{p} {role} quality": "L3" for p, role in sources if p in points}
        self._columns = {time: report.header[0]}
        """The report's column for each column of this table; empty if it has none."""
        self._log_columns = {}
        for (point, role), source in sources.items():
            quality = f"{point} {role} quality"
            self._columns |= {f"{point} {role}": source.values, quality: source.quality}
            if (point, role) in logged and logged[point, role].quality:
                self._log_columns[quality] = logged[point, role].quality
        used = set(self._columns.values())
        for point, name in zip(report.points, report.header, strict=False):
            if name not in used and point not in QUALITY_POINTS:
                self._columns[f"other: {name}"] = name
        header = list(self._columns)
        self.row_term = report.row_term
        super().__init__(report.path, [(report.header_line, header)], header)
        self.name = report.name

    def compact_rows(
        self, columns: Sequence[str], problems: ProblemLog
    ) -> tuple[pl.DataFrame, list[int]]:
        """Return the requested columns for all rows of the report, as `Table.compact_rows` does."""
        import polars as pl

        sources = {"time": self._report.header[0]} | {
            str(index): self._columns[name]
            for index, name in enumerate(columns)
            if self._columns[name] and name not in self._log_columns
        }
        frame, malformed = self._report.compact_rows(list(sources.values()), problems)
        frame.columns = ["line", *sources]
        if self._log:
            logged = {"time": self._log.header[0]} | {
                str(index): self._log_columns[name]
                for index, name in enumerate(columns)
                if name in self._log_columns
            }
            codes, _ = self._log.rows(list(logged.values()), problems)
            codes = codes.drop("line")
            codes.columns = list(logged)
            frame = frame.cast({"time": pl.String}).join(
                codes.unique("time", keep="last"), "time", "left", maintain_order="left"
            )
        names = [str(index) for index in range(len(columns))]
        absent = set(names).difference(frame.columns)
        blanks = [pl.lit(self._codes.get(columns[int(n)]), pl.String).alias(n) for n in absent]
        return frame.with_columns(blanks).select("line", *names), malformed


def _read_provisional_points(path: Path) -> set[str]:
    """Return the points with L3 values in eegfaktura's summary. Only colours tell the intervals."""
    with path.open("rb") as file:
        is_workbook = file.peek().startswith(WORKBOOK_MAGIC)
        sheets = load_sheets(file, path.name, WORKBOOK_CELLS_MAX) if is_workbook else {}
    rows = sheets["Summary"].rows() if "Summary" in sheets else []
    column = next((row.index("L3") for row in rows if "L3" in row), None)
    return {row[0] for row in rows if column and (row[column] or "").isdigit()}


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
