"""Assignment of the series in meter files to the metering points of the member table."""

import re
from collections import defaultdict
from contextlib import suppress
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.community.member_types import key_of
from gridpact.community.readings.directions import require_directions
from gridpact.community.readings.operator_report import describe_excess, map_report
from gridpact.community.readings.register_ends import combine_directions
from gridpact.community.readings.register_sums import find_sums, scale_copies
from gridpact.community.readings.series import FED_IN, TAKEN, Readings
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Energy, Message
from gridpact.energy.metering.adapters.dispatch import open_meter_tables
from gridpact.energy.metering.detection.channels import is_solar, local_hours
from gridpact.energy.metering.detection.vocabulary import id_of, owner_in
from gridpact.energy.metering.double_counts import describe_double_count, is_same_curve
from gridpact.energy.metering.plausibility import SOLAR_WH_MIN
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.reader import read_meter_files, read_with_gaps
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.calendar import parse_zone

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import tzinfo
    from pathlib import Path

    from numpy.typing import NDArray

    from gridpact.community.member_types import Holding, Member
    from gridpact.community.readings.series import RegisterSum
    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.types import (
        FileFormat,
        MeterData,
        MeterSeries,
        ReadOptions,
        RegisterEnds,
    )

ID_LENGTH_MIN = 8
"""A metering point's id of at least this many letters and digits is found inside other text."""
EXPORTS = (Role.EXPORT, Role.GENERATION)


class MeterFiles(NamedTuple):
    """The members' readings in some meter files."""

    readings: Readings
    formats: Sequence[FileFormat]
    notes: list[str | Message]
    """Sentences on how the files were read."""
    warnings: list[Message]
    """Sentences on energy that the member table has no place for, and on estimates."""
    miscounts: list[Message]
    """Sentences on members' energy that seems to count twice or not at all."""
    absent: dict[str, Role]
    """The direction that no message has, by metering point with both directions."""


def read_member_readings(
    files: Sequence[Path], members: Sequence[Member], options: ReadOptions
) -> MeterFiles:
    """Read the consumption and feed-in of the members' metering points.

    The grid operator's reports also state the allocation. In other files, a gap is filled from the
    week or the day before if possible, and flagged.

    Raises:
        InputError: a file cannot be read, or no series belongs to a member.
    """
    finder = PointFinder(members)
    options = finder.add_to(options)
    data = read_meter_files(files, options)
    # A stored or scripted profile would give next month's file the same days.
    if undated := [item.path.name for item in data.formats if item.profile.time.first]:
        message = Message(
            "its profile states time.first, but billed readings need their own times; add a column "
            "with the times, and name it in time.columns"
        )
        raise InputError([Problem(name, message) for name in undated])
    absent: dict[str, Role] = {}
    if is_message := any(file_format.delivery for file_format in data.formats):
        data, absent = require_directions(data, members)
    notes = [*(file_format.description for file_format in data.formats), *data.notes]
    if len(data.formats) > 1 and is_message:
        notes[: len(data.formats)] = [
            Message("{number} files with messages of a grid operator", number=len(data.formats))
        ]
    zone = parse_zone(options.time_zone)
    if report := map_report(data, members, zone):
        excess = list(describe_excess(data, zone))
        return MeterFiles(report, data.formats, notes, [], excess, absent)
    readings, warnings, miscounts = _assign_series(data, members, finder, zone)
    is_known = any(map(finder.find_holdings, data.series))
    # A member's message may complete no interval, because its other direction comes later.
    if readings.unread.all() and not (is_message and is_known):
        if is_known and (skipped := [*miscounts, *warnings]):  # They name the missing direction.
            raise InputError([Problem("", text) for text in skipped])
        if not members:
            message = Message("The community has no members yet. Import the member table first.")
            raise InputError([Problem(files[0].name, message)])
        message = Message(
            "No series belongs to a member. The files have {meters}; the member table has {points}",
            meters=", ".join(list(dict.fromkeys(series.meter for series in data.series))[:5]),
            points=", ".join(readings.points[:3]),
        )
        raise InputError([Problem(files[0].name, message)])
    holdings = (holding for member in members for holding in member.holdings)
    if not any(series.role_is_stated for series in data.series) and all(
        holding.takes == holding.gives for holding in holdings
    ):
        message = Message(
            "Neither this file nor the member table says which metering points feed in; add a "
            "column 'Richtung' or 'direction' with consumption or generation to the member table"
        )
        raise InputError([Problem(files[0].name, message)])
    miscounts += data.warnings
    if any(rule.values == "total" for item in data.formats for rule in item.profile.columns):
        if divided := _divide_rises(files, members, options, finder):
            sums = find_sums(readings, divided, data.slot_length_s)
            readings = replace(readings, divided=[(divided, sums)])
            if options.fill_whole_days:  # Otherwise the copies cover only the ends of a long gap.
                scale_copies(readings, sums)
        else:
            # A preview has only those copies, whereas an import merges the sums of its files.
            if not options.fill_whole_days:
                readings = replace(readings, divided=_divide_each(files, members, options, finder))
            if not readings.divided:
                message = Message(
                    "The files overlap and have different gaps, so estimates would not add up to "
                    "the registers. Merge them into one file with one row for each time, and "
                    "import that."
                )
                warnings.append(message)
    return MeterFiles(readings, data.formats, notes, warnings, miscounts, absent)


def _divide_rises(
    files: Sequence[Path], members: Sequence[Member], options: ReadOptions, finder: PointFinder
) -> Readings | None:
    """Divide each register's rise over its gap; return None if the files do so differently."""
    try:
        data = read_with_gaps(files, replace(options, divides_rises=True))
    except InputError:  # The files agree on all readings, so they differ only within a gap.
        return None
    is_wrong = any(finder.find_holdings(item) for item in data.series if not item.matches_rises)
    zone = parse_zone(options.time_zone)
    return None if is_wrong else _assign_series(data, members, finder, zone)[0]


def _divide_each(
    files: Sequence[Path], members: Sequence[Member], options: ReadOptions, finder: PointFinder
) -> list[tuple[Readings, list[RegisterSum]]]:
    """Divide the rises of each file on its own; return nothing if that fails for one of them."""
    parts = []
    for path in files:
        divided = _divide_rises([path], members, options, finder)
        if divided is None:
            return []
        data = read_with_gaps([path], options)
        readings = _assign_series(data, members, finder, parse_zone(options.time_zone))[0]
        parts.append((divided, find_sums(readings, divided, data.slot_length_s)))
    return parts


def names_member(path: Path, members: Sequence[Member], options: ReadOptions) -> bool:
    """Tell whether a file names a member's meter, even if its readings are faulty or ambiguous."""
    finder = PointFinder(members)
    with suppress(InputError):
        data = read_meter_files([path], finder.add_to(options))
        return any(map(finder.find_holdings, data.series))
    texts = {path.stem, *options.settings.values()}
    with suppress(InputError):
        for table in open_meter_tables(path, None):
            texts.update(table.preamble, table.header, chain.from_iterable(table.sample))
    return any(map(finder.identify_column, texts))


def _assign_series(
    data: MeterData, members: Sequence[Member], finder: PointFinder, zone: tzinfo
) -> tuple[Readings, list[Message], list[Message]]:
    """Sum the series by metering point and direction; return warnings and miscounts with them."""
    points = sorted({holding.point for member in members for holding in member.holdings})
    rows = {point: row for row, point in enumerate(points)}
    wh = np.zeros((4, len(points), len(data.starts_s)), dtype=np.int64)
    sources: dict[tuple[int, int], tuple[str, NDArray[np.uint8]]] = {}
    ends: dict[tuple[int, int], list[RegisterEnds | None]] = defaultdict(list)
    seams_s: dict[str, set[int]] = defaultdict(set)
    warnings: list[Message] = []
    miscounts: list[Message] = []
    hours = local_hours(data.starts_s, zone)
    for series in select_grid_series(data.series, miscounts):
        candidates = finder.find_holdings(series)
        target = _choose_holding(series, candidates)
        if target is None:
            if series.energy_wh.any():
                warnings.append(_describe_unassigned(series, candidates))
            continue
        direction, holding = target
        if direction == TAKEN and any(candidate.gives for candidate in candidates):
            miscounts += _check_assumed_consumption(series, hours)
        place, flags = (direction, rows[holding.point]), series.flags
        if place in sources:
            flags = _merge_flags(holding.point, series, *sources[place], len(candidates))
            if is_same_curve(wh[place], series.energy_wh):
                miscounts.append(describe_double_count(f"{sources[place][0]} + {series.origin}"))
            elif not series.role_is_stated and series.energy_wh[wh[place] > 0].any():
                miscounts += _check_assumed_sum(sources[place][0], series, direction, candidates)
        sources[place] = series.origin, flags
        wh[place] += series.energy_wh
        ends[place].append(series.ends)
        seams_s[holding.point] |= series.seams_s
    point_flags = np.zeros(wh.shape[1:], dtype=np.uint8)
    for (_, row), (_, flags) in sources.items():
        np.maximum(point_flags[row], flags, out=point_flags[row])
    point_flags[sorted(set(rows.values()) - {row for _, row in sources})] = Flag.MISSING
    readings = Readings(points, data.days, data.first_slots, data.starts_s, wh, point_flags)
    register_ends = [
        pair
        for point, row in rows.items()
        for pair in combine_directions(point, ends[TAKEN, row], ends[FED_IN, row])
    ]
    return (
        replace(readings, register_ends=register_ends, seams_s=dict(seams_s)),
        warnings,
        miscounts,
    )


def _check_assumed_consumption(series: MeterSeries, hours: IntArray) -> Iterator[Message]:
    """Doubt a solar curve whose direction neither its file nor the member table decides."""
    is_read = series.flags < Flag.FILLED
    energy_wh = series.energy_wh[is_read]
    # Behind a battery, the last few Wh of real consumption can have any shape.
    is_doubtful = not series.role_is_stated and energy_wh.sum() >= SOLAR_WH_MIN
    if is_doubtful and is_solar(hours[is_read], energy_wh):
        yield Message(
            "{origin} states no direction and is read as consumption, but looks like solar power; "
            "if it is the feed-in, {remedy}",
            origin=series.origin,
            remedy=Message("add --set columns.NAME=export").in_browser(
                Message("say so under “Map columns”")
            ),
        )


def _check_assumed_sum(
    origin: str, series: MeterSeries, direction: int, candidates: Sequence[Holding]
) -> Iterator[Message]:
    """Doubt a second series for a member's only consumption point, such as a turbine's or gas."""
    if direction == TAKEN and sum(candidate.takes for candidate in candidates) == 1:
        yield Message(
            "{second} states no direction and is added to the consumption in {first}; if it is "
            "the feed-in, {remedy}",
            first=origin,
            second=series.origin,
            remedy=Message("add --set columns.NAME=export").in_browser(
                Message("say so under “Map columns”")
            ),
        )


def _merge_flags(
    point: str, series: MeterSeries, origin: str, flags: NDArray[np.uint8], candidates: int
) -> NDArray[np.uint8]:
    """Combine the flags of two series of one metering point, such as those of two months.

    Raises:
        InputError: they overlap, although they cannot be different meters of one member.
    """
    overlap = (flags < Flag.MISSING) & (series.flags < Flag.MISSING)
    if overlap.any() and candidates == 1:
        message = Message(
            "{first} and {second} have values for the same times; import only the right one",
            first=origin,
            second=series.origin,
        )
        raise InputError([Problem(point, message)])
    return np.where(overlap, np.maximum(flags, series.flags), np.minimum(flags, series.flags))


def select_grid_series(
    all_series: Sequence[MeterSeries], warnings: list[Message]
) -> Iterator[MeterSeries]:
    """Yield the series that describe each meter's exchange with the grid."""
    meters: dict[str, dict[Role, MeterSeries]] = defaultdict(dict)
    for series in all_series:
        meters[series.meter][series.role] = series
    for roles in meters.values():
        load, generation = roles.get(Role.LOAD), roles.get(Role.GENERATION)
        if load and generation and not {Role.IMPORT, Role.EXPORT} <= roles.keys():
            # A household uses its own generation first, so only the difference reaches the grid.
            net_wh = load.energy_wh - generation.energy_wh
            flags = np.maximum(load.flags, generation.flags)
            # No register shows that difference.
            load, generation = replace(load, ends=None), replace(generation, ends=None)
            roles.setdefault(
                Role.IMPORT, replace(load, role=Role.IMPORT, energy_wh=net_wh.clip(0), flags=flags)
            )
            roles.setdefault(
                Role.EXPORT,
                replace(generation, role=Role.EXPORT, energy_wh=(-net_wh).clip(0), flags=flags),
            )
        elif generation and Role.IMPORT in roles and Role.EXPORT not in roles:
            del roles[Role.GENERATION]
            warnings.append(
                Message(
                    "{origin} is generation behind the meter, of which an unknown part was fed in, "
                    "so it is skipped; if it is the feed-in, {remedy}",
                    origin=generation.origin,
                    remedy=Message("add --set columns.NAME=export").in_browser(
                        Message("say so under “Map columns”")
                    ),
                )
            )
        for net, gross in ((Role.IMPORT, Role.LOAD), (Role.EXPORT, Role.GENERATION)):
            if chosen := roles.get(net) or roles.get(gross):
                yield chosen


def _choose_holding(
    series: MeterSeries, candidates: Sequence[Holding]
) -> tuple[int, Holding] | None:
    """Return the direction of a series, and the first candidate metering point that allows it."""
    directions = [FED_IN, TAKEN] if series.role in EXPORTS else [TAKEN, FED_IN]
    # Some portals label every meter's energy as consumption, so the member table decides.
    if series.role_is_stated and series.role is not Role.LOAD:
        directions.pop()
    for direction in directions:
        for holding in candidates:
            if holding.gives if direction == FED_IN else holding.takes:
                return direction, holding
    return None


def _describe_unassigned(series: MeterSeries, candidates: Sequence[Holding]) -> Message:
    consumption, feed_in = Message("consumption"), Message("feed-in")
    quantity, other = (feed_in, consumption) if series.role in EXPORTS else (consumption, feed_in)
    energy = Energy(int(series.energy_wh.sum()))
    file, _, column = series.origin.partition(", column ")
    origin = Message("{file}, column {column}", file=file, column=column) if column else file
    if not candidates:
        return Message(
            "{origin}: {quantity} of {energy} is skipped, because it belongs to no member",
            origin=origin,
            quantity=quantity,
            energy=energy,
        ).in_browser(
            Message(
                "{origin}: {energy} is skipped, because it belongs to no member. "
                "You can choose its meter under “Map columns”.",
                origin=origin,
                energy=energy,
            )
        )
    return Message(
        "{origin}: {quantity} of {energy} is skipped, because the member table lists {point} for "
        "{other} only",
        origin=origin,
        quantity=quantity,
        energy=energy,
        point=candidates[0].point,
        other=other,
    )


class PointFinder:
    """Finds the metering points of a series by their ids, or else by a member's name."""

    def __init__(self, members: Sequence[Member]) -> None:
        holdings = {holding.point: holding for member in members for holding in member.holdings}
        self._by_key = {key_of(point): holding for point, holding in holdings.items()}
        self._positions = {key: position for position, key in enumerate(self._by_key)}
        self._id_lengths = {len(key) for key in self._by_key if len(key) >= ID_LENGTH_MIN}
        self._by_id = {id_of(point): holding for point, holding in holdings.items()}
        self._members = [
            (_split_words(member.name), list({h.point: h for h in member.holdings}.values()))
            for member in members
        ]
        self._columns: dict[str, str] = {}
        """Results of `identify_column`, which every file of a month asks for again."""

    def add_to(self, options: ReadOptions) -> ReadOptions:
        """Return the options with which the reader knows the members' metering points."""
        return replace(options, meter_of=self.identify_column, only_feeds_in=self._only_feeds_in)

    def find_holdings(self, series: MeterSeries) -> list[Holding]:
        """Return the metering points to which a series can belong; none for a stranger's."""
        # Lines above the header may list both of a household's points, so they count together.
        for text in (series.meter, " ".join(series.labels[:2]), " ".join(series.labels)):
            if holdings := self._find_by_id(text):
                return holdings
        for name in (series.meter, owner_in(series.meter)):
            if holdings := self._find_by_name(name):
                return holdings
        # The columns `load_1` and `pv_1` form the meter "1", but may each be a short id.
        return [self._by_key[key] for key in map(key_of, series.labels[:2]) if key in self._by_key]

    def identify_column(self, column: str) -> str:
        """Return the metering points that a column's name refers to, or ""."""
        if column not in self._columns:
            self._columns[column] = " ".join(holding.point for holding in self._find(column))
        return self._columns[column]

    def _only_feeds_in(self, name: str) -> bool:
        return {holding.takes for holding in self._find(name)} == {False}

    def _find(self, name: str) -> list[Holding]:
        return self._find_by_id(name) or self._find_by_name(owner_in(name))

    def _find_by_id(self, text: str) -> list[Holding]:
        text = key_of(text)
        parts = {
            text[start : start + length]
            for length in self._id_lengths
            for start in range(len(text) - length + 1)
        }
        keys = sorted(parts & self._by_key.keys(), key=self._positions.__getitem__)
        return [self._by_key[key] for key in keys]

    def _find_by_name(self, name: str) -> list[Holding]:
        if not name:
            return []
        if holding := self._by_id.get(id_of(name)):
            return [holding]
        # A surname suffices if only one member has it, and `huber-2` is Huber's second meter.
        for words in map(_split_words, (name, re.sub(r"-\d+$", "", id_of(name)))):
            named = [holdings for full, holdings in self._members if full == words]
            named = named or [holdings for full, holdings in self._members if words < full]
            if len(named) == 1:
                return named[0]
        return []


def _split_words(name: str) -> frozenset[str]:
    """Return the words of a name, regardless of spelling and order."""
    return frozenset(id_of(name).split("-"))
