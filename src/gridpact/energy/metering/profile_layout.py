"""Application of a format profile to a table, which yields the table's layout."""

import re
from dataclasses import dataclass
from functools import partial
from itertools import pairwise
from typing import TYPE_CHECKING
from unicodedata import normalize

import numpy as np

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message, verbatim
from gridpact.energy.metering.catalogue import (
    describe_missing_column,
    describe_unexplained_column,
    matches,
    select_rules,
)
from gridpact.energy.metering.file_format import unit_in
from gridpact.energy.metering.layout import Channel, Layout, RowGroup, Term
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.profile_times import ACROSS_VALUE, parse_duration_s, read_times
from gridpact.energy.metering.rows import factorize, load_rows, split_rows
from gridpact.energy.metering.types import Flag

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence
    from datetime import tzinfo

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.profile import ColumnRule, FormatProfile, QualityCodes
    from gridpact.energy.metering.rows import Rows
    from gridpact.energy.tables.problems import ProblemLog
    from gridpact.energy.tables.table import Table

_NUMBER = r"^\s*[+-]?(?:\d[\d.,' ]*|[.,]\d+)(?:[eE][+-]?\d+)?\s*$"
_REPEATED = re.compile(r" \(\d+\)$")
"""The suffix that distinguishes columns with the same name."""


@dataclass(frozen=True, slots=True)
class SeriesInfo:
    """The meaning of one series of a file."""

    meter: str
    """Name of the meter; empty if the file does not name it."""
    role: Role
    role_is_stated: bool
    labels: tuple[str, ...]


class ProfileLayouts:
    """The layouts of a table under a profile: one for each interval length that it states.

    Args:
        zone: the time zone, unless the profile names one.

    Raises:
        InputError: the table lacks a column that the profile needs, or has no readings.
    """

    def __init__(
        self, table: Table, profile: FormatProfile, zone: tzinfo, problems: ProblemLog
    ) -> None:
        profile = select_rules(profile, table)
        self._table, self._profile, self._problems = table, profile, problems
        self.series: dict[str, SeriesInfo] = {}
        """The series of all layouts, by their key."""
        self.unused: dict[str, str] = {}
        """Columns and kinds of rows that the profile skips, each with its reason or ""."""
        time_columns = [self._require(pattern) for pattern in profile.time.columns]
        self._meter = self._require(profile.meter.column) if profile.meter.column else ""
        self._duration = self._require(profile.time.duration) if profile.time.duration else ""
        self._filters = {
            pattern: self._find(pattern) for rule in profile.columns for pattern in rule.where
        }
        keys = [name for name in (self._meter, self._duration, *self._filters.values()) if name]
        self._rules = self._match_columns({*time_columns, self._meter, self._duration}, keys)
        # A footer has words in place of a time, or else in the first column that is no key.
        first = [*time_columns, *(name for name in table.header if name not in keys), *keys][0]
        rows = load_rows(table, table.header, first, problems)
        self.footer = rows.footer
        """Lines with totals at the end of the table, which are skipped."""
        if not len(rows.lines):
            fault = Problem(
                problems.file, Message("has no rows after the header; add the intervals")
            )
            raise InputError(problems.problems() or [fault])
        self._check_unexplained(rows, {*time_columns, *keys})
        rows, labels, time_rules = read_times(
            profile, rows, time_columns, list(self._rules), keys, zone, problems
        )
        if profile.time.kind in {"across", "down"}:
            self._rules = {ACROSS_VALUE: next(iter(self._rules.values()))}
        by_duration: dict[int | None, dict[str, list[Term]]] = {}
        for cells, indices in _group_rows(rows, list(dict.fromkeys(keys))):
            line = int(rows.lines[indices[0]])
            if terms := list(self._list_terms(cells, indices, line)):
                series = by_duration.setdefault(self._interval_s(cells, line), {})
                for key, term in terms:
                    series.setdefault(key, []).append(term)
        if not by_duration:
            fault = Problem(problems.file, Message("has no readings that its profile uses"))
            raise InputError(problems.problems() or [fault])
        self.layouts = [
            Layout(
                rows,
                labels,
                time_rules(interval_s),
                series,
                profile.decimal,
                profile.blanks,
                partial(_flag_of, profile.quality),
                verbatim(
                    "add --set quality.CODE=measured, substitute, provisional or missing"
                ).in_browser(Message("enter the code under “Reading options”")),
                tariffs_alternate=True,
                means_zero=partial(_means_zero, profile.quality) if profile.quality.zero else None,
            )
            for interval_s, series in by_duration.items()
        ]

    def _find(self, pattern: str, after: int = -1) -> str:
        """Return the next matching column right of index `after`, wrapping around; "" if none."""
        header = self._table.header
        names = (*header[after + 1 :], *header[: after + 1])
        return next((name for name in names if _matches_column(pattern, name)), "")

    def _require(self, pattern: str) -> str:
        if name := self._find(pattern):
            return name
        message = describe_missing_column(pattern, self._table)
        raise InputError([Problem(self._problems.file, message)])

    def _match_columns(
        self, reserved: set[str], keys: Sequence[str]
    ) -> dict[str, list[tuple[ColumnRule, str]]]:
        """Return the rules that can apply to each value column, each with its quality column."""
        profile, header = self._profile, self._table.header
        # Detected profiles of wide files have a rule per column, so plain names are looked up.
        plain: dict[str, list[int]] = {}
        patterns = []
        for number, rule in enumerate(profile.columns):
            if "*" in rule.name:
                patterns.append(number)
            else:
                plain.setdefault(_fold(rule.name), []).append(number)
        rules: dict[str, list[tuple[ColumnRule, str]]] = {}
        for index, name in enumerate(header):
            numbers = plain.get(_fold(name)) or plain.get(_fold(_REPEATED.sub("", name)), [])
            if name not in keys:
                matching = (n for n in patterns if _matches_column(profile.columns[n].name, name))
                numbers = sorted([*numbers, *matching])
            for rule in (profile.columns[number] for number in numbers if name not in reserved):
                pattern = "" if rule.role is Role.UNUSED else rule.quality or profile.quality.column
                quality = self._find(pattern, index) if pattern else ""
                rules.setdefault(name, []).append((rule, quality))
                if not rule.where:
                    break
        quality_columns = {quality for pairs in rules.values() for _, quality in pairs}
        self._explained = {*rules, *quality_columns}
        used = {}
        for name, pairs in rules.items():
            if name in quality_columns:
                continue
            if any(rule.role is not Role.UNUSED for rule, _ in pairs):
                used[name] = pairs
            elif name not in keys:
                self.unused[name] = pairs[0][0].reason
        if not used:
            names = (rule.name for rule in profile.columns if rule.role is not Role.UNUSED)
            message = Message(
                "has none of the columns {columns}", columns=shown(", ".join(dict.fromkeys(names)))
            )
            raise InputError([Problem(self._problems.file, message)])
        return used

    def _check_unexplained(self, rows: Rows, keys: set[str]) -> None:
        """Report columns that have numbers but no rule, so that no energy is dropped silently."""
        patterns = {self._profile.quality.column, *(rule.quality for rule in self._profile.columns)}
        for name in self._table.header:
            if name in keys or name in self._explained:
                continue
            if any(_matches_column(pattern, name) for pattern in patterns):
                continue
            cells = rows.text(name)
            if not any(cells.texts):
                self.unused[name] = "empty"
            has_number = cells.test(re.compile(_NUMBER).match)
            if has_number.any():
                line = int(rows.lines[has_number.argmax()])
                self._problems.note(line, describe_unexplained_column(name))

    def _list_terms(
        self, cells: Mapping[str, str], indices: IntArray, line: int
    ) -> Iterator[tuple[str, Term]]:
        """Yield a series key and summand per value column, for one meter's or register's rows."""
        kind = ", ".join(cells[name] for name in dict.fromkeys(self._filters.values()) if name)
        row_meter = _clean_id(cells.get(self._meter, ""))
        group = RowGroup(" ".join(filter(None, [row_meter, kind])), indices)
        is_explained = False
        for column, pairs in self._rules.items():
            pair = next((pair for pair in pairs if self._applies(pair[0], cells)), None)
            if pair is None:
                continue
            is_explained = True
            rule, quality = pair
            if rule.role is Role.UNUSED:
                self.unused[kind if len(self._rules) == 1 else f"{column} ({kind})"] = rule.reason
                continue
            if self._meter and not row_meter and not rule.meter:
                message = Message(
                    "the column {column} is empty; name the meter", column=self._meter
                )
                self._problems.note(line, message)
                return
            unit = rule.unit or self._find_unit(column, cells.values())
            channel = Channel(group, column, unit, rule.values == "total", rule.negate, quality)
            meter = rule.name_meter(column) or row_meter or self._meter_above()
            labels = (meter, column, *self._table.preamble, self._table.path.stem)
            signs = {Role.IMPORT: 1, Role.EXPORT: -1} if rule.role is Role.NET else {rule.role: 0}
            for role, sign in signs.items():
                key = f"{meter}/{role}"
                info = SeriesInfo(meter, role, not rule.assumed, tuple(filter(None, labels)))
                self.series.setdefault(key, info)
                yield key, Term(channel, sign)
        if not is_explained:
            self._problems.note(
                line,
                Message(
                    "the profile has no rule for rows with {kind}; add one with a role, or with "
                    "the role 'unused' to skip them",
                    kind=shown(kind),
                ),
            )

    def _applies(self, rule: ColumnRule, cells: Mapping[str, str]) -> bool:
        return all(
            matches(pattern, cells.get(self._filters[column], ""))
            for column, pattern in rule.where.items()
        )

    def _interval_s(self, cells: Mapping[str, str], line: int) -> int | None:
        if not self._duration:
            return None
        interval_s = parse_duration_s(cells[self._duration])
        if interval_s is None:
            message = Message(
                "{text} is not a duration; write minutes or PT15M",
                text=shown(cells[self._duration]),
            )
            raise InputError([Problem(self._problems.locate(line), message)])
        return interval_s

    def _find_unit(self, column: str, cells: Iterable[str]) -> str:
        unit = unit_in([column]) or unit_in(cells) or unit_in(self._table.preamble)
        if unit is None:
            remedy = verbatim(self._problems.names.advise("unit", "kwh", "wh")).in_browser(
                Message("choose the unit under “Reading options”")
            )
            message = Message(
                "the column {column} has no unit; {remedy}", column=shown(column), remedy=remedy
            )
            raise InputError([Problem(self._problems.file, message)])
        return unit.name.lower()

    def _meter_above(self) -> str:
        """Return the meter's id from the cells above the header, or "" if it is not there."""
        pattern, cells = self._profile.meter.above, [cell for cell in self._table.preamble if cell]
        if not pattern:
            return ""
        pairs = pairwise(cells)
        return next((_clean_id(cell) for label, cell in pairs if matches(pattern, label)), "")


def _group_rows(rows: Rows, keys: Sequence[str]) -> Iterator[tuple[dict[str, str], IntArray]]:
    """Yield each combination of cells in the key columns with its rows, in the file's order."""
    columns = {name: rows.text(name) for name in keys}
    codes, count = np.zeros(len(rows.lines), dtype=np.uint32), 1
    for column in columns.values():
        # Texts that differ only in spaces or quoting name the same meter.
        same: dict[str, int] = {}
        ids = np.array([same.setdefault(_clean_id(text), len(same)) for text in column.texts])
        combined = ids[column.codes]
        combined *= count
        combined += codes
        distinct, codes = factorize(combined)
        count = len(distinct)
    for indices in sorted(filter(len, split_rows(codes, count)), key=lambda group: group[0]):
        yield {name: column[indices[0]] for name, column in columns.items()}, indices


def _fold(name: str) -> str:
    return " ".join(normalize("NFC", name).replace("\ufeff", "").casefold().split())


def _matches_column(pattern: str, name: str) -> bool:
    return matches(pattern, name) or matches(pattern, _REPEATED.sub("", name))


def _clean_id(text: str) -> str:
    """Remove the quoting that keeps a spreadsheet from reading an id as a number.

    >>> _clean_id('="541400000000000001"'), _clean_id("'0012")
    ('541400000000000001', '0012')
    """
    return normalize("NFC", text.removeprefix("=").strip('"').removeprefix("'").strip())


def _means_zero(codes: QualityCodes, text: str) -> bool:
    return any(matches(pattern, text) for pattern in codes.zero)


def _flag_of(codes: QualityCodes, text: str) -> Flag | None:
    flags = (
        (codes.measured, Flag.MEASURED),
        (codes.substitute, Flag.SUBSTITUTE),
        (codes.provisional, Flag.PROVISIONAL),
        (codes.missing, Flag.MISSING),
    )
    return next((flag for patterns, flag in flags if any(matches(p, text) for p in patterns)), None)
