"""Tables of meter files as readings: whose they are, their times and values as text."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING
from unicodedata import normalize

import numpy as np

from gridpact.core.errors import closest, shown
from gridpact.core.model import Quality
from gridpact.energy.metering.series_names import HALVES, SUM, Part, parts_of
from gridpact.energy.tables.timestamps import by_text

if TYPE_CHECKING:
    from collections.abc import Sequence

    import polars as pl
    from numpy.typing import NDArray

    from gridpact.core.model import LongColumns
    from gridpact.core.quantize import IntArray
    from gridpact.energy.tables.problems import Complaints
    from gridpact.energy.tables.reader import MeterTable

    ByteArray = NDArray[np.uint8]

LAST_ROWS = 5
"""Of a file, which can hold totals."""
QUALITIES = {
    "measured": Quality.MEASURED,
    "estimated": Quality.ESTIMATED,
    "substituted": Quality.SUBSTITUTED,
}


@dataclass(frozen=True, slots=True)
class Readings:
    """N readings of the wanted meters, each with the same values, in the order of the file."""

    lines: IntArray
    """Shape (N,): where each stands."""
    meters: IntArray
    """Shape (N,): index of the meter."""
    labels: pl.Series
    """N texts: the time."""
    values: dict[str, pl.Series]
    """By column N texts."""
    unread: Sequence[int]
    """Lines that stand for an interval but could not be read; it has been said why."""
    places: dict[str, tuple[tuple[int, Part], ...]]
    """For each series, which parts of which meters make it up."""
    names: Sequence[str]
    """Of the meters; empty where columns name them."""
    quality: ByteArray | None = None
    """Shape (N,): `Quality` as the file tells it."""

    def name(self, meter: int, column: str) -> str:
        """Name a value of a meter for messages."""
        if not self.names:
            return f"column {column}"
        return f"{column} of {self.names[meter]}" if column else self.names[meter]


def wide_readings(
    table: MeterTable, time_column: str, series: Sequence[str], complaints: Complaints
) -> Readings:
    """One row per interval, one column per series: readings of one meter with many values."""
    places = {name: tuple((0, part) for part in parts_of(name, table.place_of)) for name in series}
    asked = {part.column for parts in places.values() for _, part in parts}
    columns = sorted(asked, key=table.place_of)  # problems come in the order of the file
    times = time_column.split(SUM) if table.place_of(time_column) < 0 else [time_column]
    frame, unread = table.rows([*times, *columns], complaints)
    frame = without_totals(without_empty_rows(frame), "0")
    return Readings(
        lines=frame["line"].to_numpy(),
        meters=np.zeros(frame.height, dtype=np.int64),
        labels=joined(frame, len(times)),
        values={name: frame[str(i)] for i, name in enumerate(columns, start=len(times))},
        unread=unread,
        places=places,
        names=(),
    )


def long_readings(
    table: MeterTable,
    time_column: str,
    columns: LongColumns,
    series: Sequence[str],
    complaints: Complaints,
) -> tuple[Readings, dict[str, str]]:
    """One row per meter and interval, with one value or with import and export.

    Returns:
        the readings, and for each series that the file does not have why.
    """
    import polars as pl

    meters: dict[str, int] = {}
    places: dict[str, tuple[tuple[int, Part], ...]] = {}
    by_suffix = dict(columns.values)
    for name in series:
        found = [_place(one, by_suffix) for one in name.split(SUM)]
        places[name] = tuple(
            (meters.setdefault(place[0], len(meters)), place[1]) for place in found if place
        )
        if None in found:
            del places[name]
    times = time_column.split(SUM) if table.place_of(time_column) < 0 else [time_column]
    values = [column for _, column in columns.values]
    extra = [columns.quality] if columns.quality else []
    frame, unread = table.rows([columns.meter, *times, *values, *extra], complaints)
    frame = without_totals(frame, "1")
    present: set[str] = set()

    def index_of(text: str) -> int:
        meter = normalize("NFC", text.strip())
        present.add(meter)
        return meters.get(meter, -1)

    index = by_text(frame["0"], index_of)
    wanted = frame if (index >= 0).all() else frame.filter(pl.Series(index >= 0))
    labels = joined(wanted.drop("0"), len(times), first=1)
    readings = Readings(
        lines=wanted["line"].to_numpy(),
        meters=_taking_turns(index[index >= 0], labels, places),
        labels=labels,
        values={name: wanted[str(i)] for i, name in enumerate(values, start=1 + len(times))},
        unread=unread,
        places=places,
        names=list(meters),
    )
    if extra:
        words = wanted[str(1 + len(times) + len(values))]
        readings = replace(readings, quality=_quality(words, readings, columns.quality, complaints))
    allowed = " or ".join(repr(f"NAME{suffix}") for suffix in by_suffix)
    return readings, absent(series, places, readings.names, present, allowed)


def _taking_turns(
    meters: IntArray, labels: pl.Series, places: dict[str, tuple[tuple[int, Part], ...]]
) -> IntArray:
    """Join what is added up and never has a reading at the same time: one counts after the other.

    Such are the registers of two tariffs in a row for each interval, and a meter that was replaced.

    Args:
        meters: index of each row's meter.
        labels: its time.
        places: see `Readings`; a series that was joined has one meter then.
    Returns:
        the meters after that.
    """
    import polars as pl

    used = [{meter for meter, _ in found} for found in places.values()]
    for name, found in places.items():
        together = [meter for meter, _ in found]
        if len(together) < 2 or len({part for _, part in found}) > 1:
            continue
        if any(0 < len(other.intersection(together)) < len(together) for other in used):
            continue  # somebody else has one of them alone
        rows = np.isin(meters, together)
        held = pl.DataFrame({"time": labels.filter(pl.Series(rows)), "meter": meters[rows]})
        if held.unique().height == held["time"].n_unique():
            meters = np.where(rows, together[0], meters)
            places[name] = found[:1]
    return meters


def _place(series: str, by_suffix: dict[str, str]) -> tuple[str, Part] | None:
    """Find the meter and the column that a series of a long file names; None without one."""
    for suffix, column in by_suffix.items():
        if suffix and series.endswith(suffix) and series != suffix:
            return series.removesuffix(suffix), Part(column)
    if "" not in by_suffix:
        return None
    for suffix, sign in HALVES.items():
        if series.endswith(suffix):
            return series.removesuffix(suffix), Part(by_suffix[""], sign)
    return series, Part(by_suffix[""])


def absent(
    series: Sequence[str],
    places: dict[str, tuple[tuple[int, Part], ...]],
    meters: Sequence[str],
    present: set[str],
    allowed: str,
) -> dict[str, str]:
    """Say of each series that a file does not have why; `allowed` is what can name one."""
    messages = {}
    for name in series:
        if name not in places:
            messages[name] = f"{shown(name)} does not name a value of a meter; allowed: {allowed}"
            continue
        for meter in (meters[index] for index, _ in places[name]):
            if meter not in present:
                messages[name] = (
                    f"{shown(meter)} is not one of its meters{closest(meter, present)}; it has: "
                    f"{shown(', '.join(sorted(present)))}"
                )
    return messages


def _quality(
    texts: pl.Series, readings: Readings, column: str, complaints: Complaints
) -> ByteArray:
    """Read what a column says about the readings; report other words."""
    quality: ByteArray = by_text(texts, lambda text: QUALITIES.get(text.strip().lower(), 0)).astype(
        np.uint8
    )
    for row in np.flatnonzero(quality == 0).tolist():
        complaints.note(
            int(readings.lines[row]),
            f"column {column}: {shown(texts[row] or '')} is no quality; allowed: "
            f"{', '.join(QUALITIES)}",
        )
    return quality


def without_empty_rows(frame: pl.DataFrame) -> pl.DataFrame:
    """Drop rows that hold nothing, as spreadsheets leave them behind."""
    import polars as pl

    first = pl.col("0")
    if not frame.select((first.is_null() | (first == "")).any()).item():
        return frame
    cells = pl.exclude("line")
    return frame.filter(pl.any_horizontal(cells.is_not_null() & (cells.str.strip_chars() != "")))


def without_totals(frame: pl.DataFrame, time: str) -> pl.DataFrame:
    """Drop the last rows where they have words such as `Total` instead of a time."""
    last = frame[time].tail(LAST_ROWS).fill_null("")
    timed = last.str.contains("[0-9]").to_list()
    words = timed[::-1].index(True) if True in timed else 0
    return frame.head(frame.height - words)


def joined(frame: pl.DataFrame, count: int, first: int = 0) -> pl.Series:
    """Join the time of each row, from one column or from a date and a time of day.

    Workbooks write both of a date and of a time of day; then the date of the one and the time of
    the other counts.
    """
    import polars as pl

    if count == 1:
        return frame[str(first)]
    day = pl.col(str(first)).str.strip_chars().str.extract(r"^(\S+)")
    clock = pl.col(str(first + 1)).str.strip_chars().str.extract(r"(\d\d?[:.]\d\d.*)$")
    return frame.select(pl.concat_str(day, clock, separator=" ").alias("label"))["label"]
