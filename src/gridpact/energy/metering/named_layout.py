"""The layout of a file whose columns and meters a scenario names, instead of a format profile."""

from dataclasses import replace
from typing import TYPE_CHECKING
from unicodedata import normalize

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.model import IntervalLabel, ProfileLayout
from gridpact.energy.metering.file_format import add_time_column, label_of, unit_in
from gridpact.energy.metering.layout import Channel, Layout, RowGroup, Term, TimeRules
from gridpact.energy.metering.rows import load_rows, split_rows
from gridpact.energy.metering.series_names import HALVES, SUM, Part, parts_of
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.table import missing_columns

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence
    from datetime import tzinfo

    from gridpact.core.model import ProfileSource
    from gridpact.energy.metering.rows import TextColumn
    from gridpact.energy.tables.problems import ProblemLog
    from gridpact.energy.tables.table import Table

QUALITY_WORDS = {
    "measured": Flag.MEASURED,
    "estimated": Flag.SUBSTITUTE,
    "substituted": Flag.FILLED,
}

MeterParts = dict[str, list[tuple[str, Part]]]
"""For each series, the (meter, column) pairs that are summed; the meter is "" in wide layout."""


def lay_out_series(
    table: Table, source: ProfileSource, zone: tzinfo, series: Sequence[str], problems: ProblemLog
) -> tuple[Layout, dict[str, str]]:
    """Return the layout of the named series, and for each series that the file lacks the reason.

    Raises:
        InputError: a column is missing.
    """
    source = add_time_column(table, source)
    long, times = source.long, [source.time_column]
    if table.column_index(source.time_column) < 0:
        times = source.time_column.split(SUM)
    parts: MeterParts
    if long is None:
        parts = {name: [("", p) for p in parts_of(name, table.column_index)] for name in series}
        values = list(dict.fromkeys(part.column for terms in parts.values() for _, part in terms))
        columns = [*times, *values]
    else:
        values = [column for _, column in long.values]
        parts = _split_long_names(series, dict(long.values))
        columns = [long.meter, *times, *values, *filter(None, [long.quality])]
    if missing := missing_columns(table, list(dict.fromkeys(columns))):
        place = problems.place(table.header_line) if table.header_line else table.path.name
        raise InputError([Problem(place, message) for message in missing.values()])
    rows = load_rows(table, sorted(columns, key=table.column_index), times[0], problems)
    labels = rows.labels(times)
    groups, absent = {"": RowGroup("", np.arange(len(rows.lines)))}, {}
    if long is not None:
        groups = group_by_meter(rows.text(long.meter))
        allowed = " or ".join(repr(f"NAME{suffix}") for suffix, _ in long.values)
        absent = explain_absent(series, parts, groups, allowed)
        add_empty_groups(parts, groups)
        _join_successive(parts, groups, labels)
    sample = (cell for row in table.sample for cell in row)
    unit = source.unit or unit_in(values) or unit_in(table.preamble) or unit_in(sample)
    template = Channel(
        RowGroup("", rows.lines[:0]),
        "",
        unit.name.lower() if unit else "",
        source.total,
        quality=long.quality if long else "",
    )
    terms = {
        name: [Term(replace(template, group=groups[m], column=p.column), p.sign) for m, p in pairs]
        for name, pairs in parts.items()
    }
    # A register's reading belongs to an instant, and what it counted lies before that instant.
    label = IntervalLabel.END if source.total else source.label
    time = TimeRules(
        zone,
        label or label_of(pl.Series(labels.texts, dtype=pl.String), zone, source.month_first),
        source.month_first,
        fixed_day="end" if source.layout is ProfileLayout.UCI else None,
    )
    layout = Layout(
        rows,
        labels,
        time,
        terms,
        source.decimal,
        flag_of=lambda text: QUALITY_WORDS.get(text.lower()),
        quality_hint=f"allowed: {', '.join(QUALITY_WORDS)}",
    )
    return layout, absent


def group_by_meter(meters: TextColumn) -> dict[str, RowGroup]:
    """Return the rows of each meter."""
    numbers: dict[str, int] = {}
    by_code = [numbers.setdefault(normalize("NFC", text), len(numbers)) for text in meters.texts]
    rows = split_rows(np.array(by_code, dtype=np.uint32)[meters.codes], len(numbers))
    return {name: RowGroup(name, rows[number]) for name, number in numbers.items()}


def add_empty_groups(parts: MeterParts, groups: dict[str, RowGroup]) -> None:
    """Add a group without rows for each named meter that the file lacks; another may have it."""
    for meter in {meter for pairs in parts.values() for meter, _ in pairs} - groups.keys():
        groups[meter] = RowGroup(meter, np.zeros(0, dtype=np.int64))


def explain_absent(
    series: Iterable[str], parts: MeterParts, meters: Collection[str], allowed: str
) -> dict[str, str]:
    """Return a message for each series that the file lacks; `allowed` describes valid names."""
    messages = {}
    for name in series:
        if name not in parts:
            messages[name] = f"{shown(name)} does not name a value of a meter; allowed: {allowed}"
        for meter, _ in parts.get(name, ()):
            if meter not in meters:
                messages[name] = (
                    f"{shown(meter)} is not one of its meters{closest(meter, set(meters))}; it "
                    f"has: {shown(', '.join(sorted(meters)))}"
                )
    return messages


def _split_long_names(series: Iterable[str], columns: Mapping[str, str]) -> MeterParts:
    """Split series names like `m1/import + m2/import` into (meter, column) pairs, if valid."""
    by_suffix = {suffix: Part(column) for suffix, column in columns.items()}
    if "" in columns:
        by_suffix = {suffix: Part(columns[""], sign) for suffix, sign in HALVES.items()} | by_suffix
    parts = {}
    for name in series:
        pairs = []
        for term in name.split(SUM):
            suffix = next((s for s in by_suffix if term.endswith(s) and term != s), None)
            if suffix is None:
                break
            pairs.append((term.removesuffix(suffix), by_suffix[suffix]))
        else:
            parts[name] = pairs
    return parts


def _join_successive(parts: MeterParts, groups: dict[str, RowGroup], labels: TextColumn) -> None:
    """Merge the rows of meters that a series adds up, if their readings never coincide in time.

    Examples are the registers of two tariffs, and a meter and its replacement.
    """
    uses = [{meter for meter, _ in pairs} for pairs in parts.values()]
    for name, pairs in parts.items():
        meters = [meter for meter, _ in pairs]
        if len(meters) < 2 or len({part for _, part in pairs}) > 1:
            continue
        if any(0 < len(used.intersection(meters)) < len(meters) for used in uses):
            continue  # another series needs one of the meters on its own
        times = np.concatenate([np.unique(labels.codes[groups[meter].rows]) for meter in meters])
        if len(np.unique(times)) == len(times):
            rows = np.sort(np.concatenate([groups[meter].rows for meter in meters]))
            key = SUM.join(meters)
            groups.setdefault(key, RowGroup(meters[0], rows))
            parts[name] = [(key, pairs[0][1])]
