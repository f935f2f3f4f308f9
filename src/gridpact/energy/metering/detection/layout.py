"""Classification of a table's columns into values, and keys that identify or qualify a row."""

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal, get_args

import numpy as np

from gridpact.core.errors import shown
from gridpact.core.text.translation import Message
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.metering.detection import vocabulary as words
from gridpact.energy.metering.detection.questions import UndecidedError, reject
from gridpact.energy.metering.detection.time_axis import sample_cells
from gridpact.energy.metering.profile import QualityCodes
from gridpact.energy.tables.fixed_point import decimal_point
from gridpact.energy.tables.header import NOTES
from gridpact.energy.tables.table import missing_columns

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.detection.time_axis import TimeAxis
    from gridpact.energy.metering.types import ReadOptions
    from gridpact.energy.tables.table import Table

SAMPLE_TEXTS = 200
"""Number of distinct cells that are sampled to classify a column."""
REPEATED_SHARE = 0.2
"""Share of rows with duplicate times above which a further column, such as a meter id, must
distinguish them. Fewer duplicates are left to the reader, which resolves the repeated hour in
autumn and reports the others."""
COLUMN_KEYS = ("meter_column", "quality_column", "value_column", "import_column", "export_column")
NUMBER = re.compile(
    r"[+-]?[.,]?\d[\d.,' \u00a0\u202f\u2019]*([eE][+-]?\d+)?( ?[kK]?[wW][hH]?)?", re.ASCII
)
_DOTTED_CODE = re.compile(r"\d+\.\d{1,2}\.[\d.]+|\d\.\d+\.\d")
"""An OBIS or status code, such as 1.8.0 or 1.5.259, whose points cannot separate thousands."""
_ID = re.compile(r"\d{6}")
_FALSE = frozenset({"false", "falsch", "no", "nein", "n"})
_TRUE = frozenset({"true", "wahr", "yes", "y", "ja", "1", "x"})


@dataclass(frozen=True, slots=True, eq=False)
class Layout:
    """The purpose of each column apart from the times."""

    values: Sequence[str]
    """Columns with numbers that may be energy."""
    selectors: Sequence[str]
    """Columns whose cells state a row's direction, register or unit."""
    meter: str
    """The column that names each row's meter, or ""."""
    qualities: Sequence[str]
    unused: Mapping[str, str]
    """The reason why each other column is not used."""
    decimal: Literal[".", ","] | None
    """The decimal mark, or None if no number has one."""


def find_layout(table: Table, axis: TimeAxis, options: ReadOptions) -> Layout:
    """Classify the columns. Empty ones are omitted, so that a later value in them is noticed.

    Raises:
        InputError: no column holds energy, or rows of the same time cannot be told apart.
        UndecidedError: the decimal mark is unknown.
    """
    settings = options.settings
    for message in missing_columns(table, filter(None, map(settings.get, COLUMN_KEYS))).values():
        raise reject(table, message)
    chosen = {
        table.header[table.column_index(settings[k])]: k for k in COLUMN_KEYS if k in settings
    }
    unused = {name: "another time" for name in axis.all_columns if name not in axis.columns}
    unused |= _find_second_table(table, axis)
    unused |= {
        name: "not active energy"
        for name, unit in table.units.items()
        if f"[{unit.strip('[]()')}]" in words.OTHER_QUANTITY
        and not (name in chosen or f"columns.{name}" in settings)
    }
    points = zip(table.header, table.points, strict=False)
    unused |= {name: "the sum of all meters" for name, point in points if point == "TOTAL"}
    cells = {
        name: texts
        for name in table.header
        if name not in axis.all_columns and name not in unused and (texts := _texts(axis, name))
    }
    kinds = {name: _classify(name, cells[name], chosen.get(name), settings) for name in cells}
    if words.units_in(*table.preamble, *(name for name in cells if kinds[name] == "value")):
        # The header states the unit, so a W among single letters is a quality code and no watt.
        letters = (name for name in cells if all(len(text) == 1 for text in cells[name]))
        kinds |= {name: "quality" for name in letters if kinds[name] == "selector"}
    for name, texts in cells.items():
        is_open = name not in chosen and f"columns.{name}" not in settings
        if is_open and _holds_remarks(axis, name, kinds[name], texts):
            kinds[name] = "text"
            unused[name] = ""
    values, selectors, qualities = (
        [name for name in cells if kinds[name] == kind] for kind in ("value", "selector", "quality")
    )
    others = [name for name in cells if kinds[name] in {"id", "text"}]
    meter = next((name for name in chosen if chosen[name] == "meter_column"), "")
    # Small whole numbers can be either meters or energy; only repeated times show which.
    integers = [
        name
        for name in values[:-1]
        if all(map(str.isdecimal, cells[name]))
        and not (words.units_in(name) or words.role_in(name))
    ]
    # pandas writes ids as 1.0 if the column has ever had a gap.
    integers += [name for name in values if name in words.HOME_ID and values[1:]]
    # The member table recognises metering points under any column name.
    known = [
        name
        for name in others
        if options.meter_of and any(map(options.meter_of, filter(_ID.search, cells[name])))
    ]
    meter = meter or _find_meter_column(table, axis, selectors, [*others, *integers], cells, known)
    if not {"meter_column", "duplicates"} & settings.keys():
        _check_repeated_times(axis, [*selectors, *filter(None, [meter])], others)
    values = [name for name in values if name != meter]
    unused.pop(meter, None)
    if not values:
        raise reject(
            table,
            Message(
                "no column holds energy; its columns: {columns}", columns=", ".join(table.header)
            ),
        )
    unused |= {name: "an identifier" for name in others if name != meter and kinds[name] == "id"}
    unused |= {name: "" for name in others if settings.get(f"columns.{name}") == "unused"}
    return Layout(
        values=values,
        selectors=selectors,
        meter=meter,
        qualities=qualities,
        unused=unused,
        decimal=_choose_decimal_mark([cells[name] for name in values], settings),
    )


def _texts(axis: TimeAxis, column: str) -> list[str]:
    """Return a sample of a column's distinct texts, without placeholders for missing values."""
    texts = map(str.strip, axis.data.text(column).texts[:SAMPLE_TEXTS])
    return list(dict.fromkeys(text for text in texts if text.casefold() not in words.NO_VALUE))


def _classify(name: str, texts: list[str], key: str | None, settings: Mapping[str, str]) -> str:
    """Return the kind of a column: `value`, `selector`, `quality`, `id` or `text`."""
    if key:
        return {"meter_column": "id", "quality_column": "quality"}.get(key, "value")
    is_numeric = sum(NUMBER.fullmatch(text) is not None for text in texts) * 2 >= len(texts)
    is_numeric = is_numeric and not _DOTTED_CODE.fullmatch(texts[0])
    is_whole = all(text.replace(" ", "").isdecimal() for text in texts)
    if f"columns.{name}" in settings:
        return "value" if is_numeric else "text"
    if is_numeric:
        if words.units_in(name) or words.role_in(name) or not is_whole:
            return "value"
        if name in words.STATUS:
            return "quality"
        is_named = name in words.IDENTIFIER or name in words.METERING_POINT
        is_named |= name in words.HOME_ID and name.casefold().endswith("id")
        return "id" if is_named or min(map(len, texts)) > 9 else "value"
    if name in words.STATUS or all(len(text) > 1 and words.quality_of(text) for text in texts):
        return "quality"
    is_record = any(text.startswith("{") for text in texts)  # such as a tariff's details in JSON
    if name in words.METERING_POINT or name in words.IDENTIFIER or is_record:
        return "text"
    directions = (words.role_in(text) or text in words.TWO_SIDED for text in texts)
    units = (words.units_in(text) and not words.owner_in(text) for text in texts)
    is_tariff = len(texts) > 1 and all(text in words.TARIFF for text in texts)
    is_other = any(text in words.OTHER_QUANTITY for text in texts)
    return "selector" if any(directions) or any(units) or is_tariff or is_other else "text"


def _holds_remarks(axis: TimeAxis, name: str, kind: str, texts: Sequence[str]) -> bool:
    """Test whether a column has free text, in which "PV cleaned" states no direction."""
    if kind != "selector":
        return kind != "quality" and NOTES.fullmatch(name) is not None
    is_sparse = axis.data.text(name).test(bool).mean() < REPEATED_SHARE
    is_free = NOTES.fullmatch(name) and not all(map(words.role_in, texts))
    return bool(is_sparse or is_free) and any(map(words.owner_in, texts))


def _find_second_table(table: Table, axis: TimeAxis) -> dict[str, str]:
    """Find the columns of a shorter table beside the readings, such as one with daily sums."""
    if axis.columns[0] == f"{table.header[0]} (2)":
        left = table.header[: table.column_index(axis.columns[0])]
        return dict.fromkeys(left, "a second table with daily sums")
    height = len(sample_cells(table, axis.columns[0]))
    for name in axis.all_columns:
        cells = sample_cells(table, name)
        if len(cells) <= 1 + height * axis.interval_s // SECONDS_PER_DAY < height or (
            axis.interval_s < SECONDS_PER_DAY
            and name.startswith(f"{axis.columns[0]} (")
            and len({cell[10:] for cell in cells}) == 1
        ):
            start = table.column_index(name)
            if any(other not in axis.all_columns for other in table.header[:start]):
                return dict.fromkeys(table.header[start:], "a second table with daily sums")
    return {}


def _find_meter_column(
    table: Table,
    axis: TimeAxis,
    selectors: Sequence[str],
    candidates: Sequence[str],
    cells: Mapping[str, Sequence[str]],
    known: Sequence[str],
) -> str:
    """Find the meter column: it distinguishes rows of the same time, or holds metering points."""
    keys = combine_codes(axis, selectors, axis.rows)
    # Prefer the metering point to the meter's serial number, which changes with the device.
    ranked = sorted(
        candidates,
        key=lambda name: (
            name not in known,
            name not in words.METERING_POINT,
            name not in words.IDENTIFIER,
        ),
    )
    if _share_repeated(keys[axis.rows >= 0]) <= REPEATED_SHARE:
        for name in ranked:
            is_named = (
                name in known
                or name in words.METERING_POINT
                or (name in words.IDENTIFIER and cells[name][1:])
            )
            # A row number is also named like an identifier, but it has many more values.
            if is_named and len(axis.data.text(name).texts) * 20 <= len(keys):
                return name
        return ""
    for name in ranked:
        is_key = len(axis.data.text(name).texts) * 2 <= len(keys)
        if is_key and _share_repeated(combine_codes(axis, [name], keys)) <= REPEATED_SHARE:
            return name
    raise reject(
        table,
        Message(
            "has several rows for most times, and no column says which meter they belong to; add "
            "a column with the meter's id"
        ),
    )


def _check_repeated_times(axis: TimeAxis, known: Sequence[str], others: Sequence[str]) -> None:
    """Ask about a column that tells apart the rows of a short second series, or of corrections."""
    keys, is_timed = combine_codes(axis, known, axis.rows), axis.rows >= 0
    share = _share_repeated(keys[is_timed])
    if share * len(keys) * axis.interval_s < SECONDS_PER_DAY:
        return  # So few may be the repeated hour in autumn.
    for name in others:
        is_key = len(axis.data.text(name).texts) * 20 <= len(keys)
        if is_key and _share_repeated(combine_codes(axis, [name], keys)[is_timed]) < share / 10:
            raise UndecidedError(
                Message("some rows have the same time, and differ in {column}", column=shown(name)),
                {
                    Message("the energy of another meter"): {"meter_column": name},
                    Message("corrections, of which the last counts"): {"duplicates": "last"},
                },
            )


def combine_codes(axis: TimeAxis, columns: Sequence[str], keys: IntArray) -> IntArray:
    """Return a group number per row, equal for rows that agree in `keys` and in all the columns."""
    for name in columns:
        column = axis.data.text(name)
        keys = keys * len(column.texts) + column.codes
    return keys


def _share_repeated(keys: IntArray) -> float:
    return float((np.diff(np.sort(keys)) == 0).sum()) / max(len(keys), 1)


def _choose_decimal_mark(
    columns: Sequence[Sequence[str]], settings: Mapping[str, str]
) -> Literal[".", ","] | None:
    import polars as pl

    texts = [text for column in columns for text in column]
    if "decimal" not in settings and not any("." in text or "," in text for text in texts):
        return None
    mark = settings.get("decimal") or decimal_point(map(pl.Series, columns))
    if mark is None:
        example = next(text for text in texts if "," in text)
        raise UndecidedError(
            Message("the comma in {number} can mark decimals or thousands", number=shown(example)),
            {Message("a decimal comma"): {"decimal": ","}, Message("thousands"): {"decimal": "."}},
        )
    return "," if mark == "," else "."


def find_quality_codes(axis: TimeAxis, layout: Layout, settings: Mapping[str, str]) -> QualityCodes:
    """Classify each quality code in a table as measured, substitute, provisional or missing.

    Raises:
        UndecidedError: a code is unknown.
    """
    meanings: dict[str, str | None] = {}
    for name in layout.qualities:
        for code in map(str.strip, axis.data.text(name).texts):
            meaning = settings.get(f"quality.{code}") or words.quality_of(code)
            if meaning is None and code.casefold() in words.NO_VALUE:
                meaning = "measured"
            if meaning is None and name in words.ESTIMATED and code.casefold() in _FALSE | _TRUE:
                meaning = "substitute" if code.casefold() in _TRUE else "measured"
            if meaning not in get_args(words.Quality):
                key = f"quality.{code}"
                raise UndecidedError(
                    Message(
                        "the code {code} in column {column} is unknown",
                        code=shown(code),
                        column=repr(name),
                    ),
                    {
                        Message("it marks measured values"): {key: "measured"},
                        Message("it marks substitute values"): {key: "substitute"},
                        Message("it marks provisional values"): {key: "provisional"},
                        Message("it marks missing values"): {key: "missing"},
                    },
                )
            meanings[code] = meaning
    codes = {
        quality: tuple(sorted(code for code in meanings if meanings[code] == quality))
        for quality in get_args(words.Quality)
    }
    return QualityCodes(layout.qualities[0] if len(layout.qualities) == 1 else "", **codes)
