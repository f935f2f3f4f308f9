"""The import of a published series of carbon intensities, with one transaction for each day."""

import re
from collections import Counter
from dataclasses import dataclass, field, replace
from datetime import date, datetime, timedelta
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple
from unicodedata import normalize

from gridpact.community.findings import Finding, Level, build_stop
from gridpact.community.office import MARKET, Task
from gridpact.community.readings.gaps import spans_of
from gridpact.community.readings.import_log import hash_file
from gridpact.community.trading.fuels import find_first_open_day, require_carbon_rules
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import DayRange, Message, join_messages, verbatim
from gridpact.energy.carbon.io.intensity_series import read_intensity_series
from gridpact.energy.tables.calendar import days_between, midnight_s
from gridpact.ledger.carbon.intensities import Intensities, SetIntensities, get_intensities
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.energy.carbon.io.intensity_series import IntensitySeries

_AHEAD = timedelta(days=366)
"""How far ahead days are signed. A mistyped year would otherwise fill the ledger's state."""
_SPANS_MAX = 5
"""The number of spans of days that a finding names."""
_SOURCE_MAX = 60
_STEP_MIN_S = 300
"""Shorter slots share a value, because a day of them would not fit in one transaction."""


class IntensityImport(NamedTuple):
    """The result of comparing series of intensities with the ledger."""

    tasks: Sequence[Task] = ()
    days: Sequence[date] = ()
    """The days with new or changed values."""
    findings: Sequence[Finding] = ()
    """Empty unless a series was among the files."""


@dataclass(frozen=True, slots=True)
class _SlotCounts:
    """The number of a file's slots by day, for each outcome."""

    taken: Counter[date] = field(default_factory=Counter)
    replaced: Counter[date] = field(default_factory=Counter)
    """The part of `taken` that had another value before."""
    known: Counter[date] = field(default_factory=Counter)
    late: Counter[date] = field(default_factory=Counter)
    missing: Counter[date] = field(default_factory=Counter)
    """The slots of open days that have no value after the import."""
    outside: list[DayRange] = field(default_factory=list)
    """The days before the market or too far ahead, whose slots are not counted."""


def read_series(path: Path) -> IntensitySeries:
    """Read a file that has no readings of a member as a series of intensities.

    Raises:
        InputError: it is no such series either.
    """
    try:
        return read_intensity_series(path)
    except InputError as error:
        text = Message(
            "is neither a meter file that names a member's meter, nor a valid series of carbon "
            "intensities"
        )
        raise InputError([Problem(path.name, text), *error.problems]) from None


def plan_intensities(office: Office, paths: Sequence[Path]) -> IntensityImport:
    """Plan the open days whose values differ from the ledger's. A later file outranks an earlier.

    Raises:
        InputError: a file is unreadable, or the ledger cannot take intensities.
    """
    planned: dict[date, Intensities] = {}
    findings: list[Finding] = []
    for path in paths:
        if office.market.carbon is None:
            text = Message(
                "This is a series of carbon intensities, but the community does not account for "
                "carbon. Leave the file out."
            )
            raise build_stop("carbon_not_kept", [Problem(path.name, text)])
        require_carbon_rules(office, path.name)
        series = read_series(path)
        slots = _add_series(office, path, series, planned)
        findings += (
            replace(item, message=join_messages(": ", verbatim(path.name), item.message))
            for item in _describe_slots(slots)
        )
        findings += _describe_rows(series)
    days = sorted(planned)
    tasks = [
        Task(Kind.INTENSITIES, body, None, f"intensities of {day}")
        for day in days
        for body in [SetIntensities(MARKET, str(day), planned[day], 0)]
    ]
    return IntensityImport(tasks, days, findings)


def _add_series(
    office: Office, path: Path, series: IntensitySeries, planned: dict[date, Intensities]
) -> _SlotCounts:
    """Add the days with new values to `planned`, and count the slots of all the file's days."""
    source, digest = _name_source(path), bytes.fromhex(hash_file(path))
    first_day, last_day, today = (
        datetime.fromtimestamp(int(time_s), office.settings.zone).date()
        for time_s in (series.start_s[0], series.end_s[-1] - 1, office.now_s())
    )
    earliest = date.fromisoformat(office.terms.terms[0].first_day)
    latest = today + _AHEAD
    first_open_day = find_first_open_day(office)
    slots = _SlotCounts()
    if first_day < earliest:
        slots.outside.append(DayRange(first_day, min(last_day, earliest - timedelta(days=1))))
    if last_day > latest:
        slots.outside.append(DayRange(max(first_day, latest + timedelta(days=1)), last_day))
    for day in days_between(max(first_day, earliest), min(last_day, latest)):
        starts_s, values = _read_day(office, series, day)
        known = planned.get(day) or get_intensities(office.view, MARKET, str(day))
        before = [known.get_mg_per_kwh(start_s) if known else None for start_s in starts_s]
        # A file may begin or end within a day, so its gaps keep the values of earlier files.
        merged = [old if new is None else new for old, new in zip(before, values, strict=True)]
        changed = [old for old, new in zip(before, merged, strict=True) if old != new]
        slots.known[day] = len(values) - values.count(None) - len(changed)
        if day < first_open_day:
            slots.late[day] = len(changed)
            continue
        slots.taken[day] = len(changed)
        slots.replaced[day] = len(changed) - changed.count(None)
        slots.missing[day] = merged.count(None)
        if changed:
            earlier = known.source.split(" + ") if known and merged != values else []
            name = " + ".join(dict.fromkeys([*earlier[-2:], source]))
            planned[day] = Intensities(name, digest, starts_s.start, starts_s.step, merged)
    return slots


def _read_day(office: Office, series: IntensitySeries, day: date) -> tuple[range, list[int | None]]:
    """Return the starts of a day's slots, and their intensities in mg/kWh."""
    start_s = midnight_s(day, office.settings.zone)
    end_s = midnight_s(day + timedelta(days=1), office.settings.zone)
    starts_s = range(start_s, end_s, max(office.market.slot_length_s, _STEP_MIN_S))
    lengths_s = [end - start for start, end in pairwise([*starts_s, end_s])]
    return starts_s, series.list_means(starts_s, lengths_s)


def _name_source(path: Path) -> str:
    """Return a file's name in the printable ASCII that the ledger allows."""
    letters = normalize("NFKD", path.stem.replace("ß", "ss"))
    return re.sub(r"[^ -~]", "", letters)[:_SOURCE_MAX].strip() or "series"


def _describe_slots(slots: _SlotCounts) -> Iterator[Finding]:
    # A series is published again with more days. Its old gaps and late days must not warn for ever.
    is_used = slots.taken.total() or slots.known.total()
    unused_level = Level.NOTE if is_used else Level.WARNING
    if count := slots.taken.total():
        text = Message(
            "{count} slot gets its carbon intensity: {days}.",
            "{count} slots get their carbon intensities: {days}.",
            count=count,
            days=_name_days(slots.taken),
        )
        yield Finding("intensities_taken", Level.NOTE, text)
    if count := slots.replaced.total():
        text = Message(
            "{count} slot had another intensity before: {days}.",
            "{count} slots had other intensities before: {days}.",
            count=count,
            days=_name_days(slots.replaced),
        )
        yield Finding("intensities_replaced", Level.NOTE, text)
    if count := slots.known.total():
        text = Message(
            "{count} slot has this intensity already.",
            "{count} slots have these intensities already.",
            count=count,
        )
        yield Finding("intensities_known", Level.NOTE, text)
    if count := slots.late.total():
        text = Message(
            "{count} slot comes too late, because its day's carbon is final: {days}.",
            "{count} slots come too late, because their days' carbon is final: {days}.",
            count=count,
            days=_name_days(slots.late),
        )
        yield Finding("intensities_late", unused_level, text)
    if count := slots.missing.total():
        text = Message(
            "{count} slot lacks a value: {days}. It gets the market's factor, unless a later file "
            "has it in time.",
            "{count} slots lack a value: {days}. They get the market's factor, unless a later file "
            "has them in time.",
            count=count,
            days=_name_days(slots.missing),
        )
        yield Finding("intensities_missing", unused_level, text)
    for days in slots.outside:
        text = Message(
            "Days before the first trading day, or over a year ahead, are not used: {days}.",
            days=days,
        )
        yield Finding("intensities_unused", unused_level, text)


def _describe_rows(series: IntensitySeries) -> Iterator[Finding]:
    if faults := series.notes.faults:
        text = Message(
            "{count} row is faulty, and is skipped: {fault}",
            "{count} rows are faulty, and are skipped. The first is: {fault}",
            count=len(faults),
            fault=faults[0][1],
        )
        yield Finding("intensities_faulty", Level.WARNING, text)
    for choice in series.notes.choices:
        yield Finding("intensities_read", Level.NOTE, verbatim(choice))


def _name_days(counts: Counter[date]) -> Message:
    runs = spans_of({day: [""] for day in +counts})
    spans = [DayRange(first, last) for first, last, _ in runs]
    return join_messages(", ", *spans[:_SPANS_MAX], "…" if spans[_SPANS_MAX:] else "")
