"""Merging of grid operators' messages into series, in which the newest version of a value wins."""

from collections import defaultdict
from datetime import date, datetime
from itertools import accumulate
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.metering.gaps import SPARE_SLOTS
from gridpact.energy.metering.messages.files import read_message_file
from gridpact.energy.metering.profile import ColumnRule, FormatProfile, Role, TimeFormat
from gridpact.energy.metering.types import Delivery, FileFormat, Flag, MeterData, MeterSeries
from gridpact.energy.tables.calendar import (
    days_between,
    edges_s,
    local_text,
    parse_zone,
    slots_of_days,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from datetime import tzinfo
    from pathlib import Path

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.messages.types import LoadCurve
    from gridpact.energy.metering.types import ReadOptions

_PAIRS = ((Role.IMPORT, Role.ALLOCATED), (Role.EXPORT, Role.SURPLUS))
_PROFILE = FormatProfile(
    "Messages of a grid operator",
    TimeFormat(("start",)),
    tuple(ColumnRule(role.value, role, "kwh") for pair in _PAIRS for role in pair),
)


def read_messages(files: Sequence[Path], options: ReadOptions) -> MeterData:
    """Read messages, together with the earlier ones for the same metering points and days.

    Raises:
        InputError: a message is faulty, or two of the same age contradict each other.
    """
    zone = parse_zone(options.time_zone)
    curves: list[LoadCurve] = []
    formats: list[FileFormat] = []
    problems: list[Problem] = []
    for path in files:
        try:
            own = options.parsed.get(path) or read_message_file(path)
        except InputError as error:
            problems += error.problems
            continue
        if own:
            curves += own
            formats.append(_describe_file(path, own, zone))
    if problems or not curves:
        text = Message("The messages have no energy that is billed.")
        raise InputError(problems or [Problem(files[0].name, text)])
    new_days: defaultdict[str, set[date]] = defaultdict(set)
    first, last = find_days(curves, zone)
    if (len({curve.point for curve in curves}) + 20) * (last - first).days * 96 > SPARE_SLOTS:
        text = Message("The messages span too long a time. Import shorter periods separately.")
        raise InputError([Problem(files[0].name, text)])
    for curve in curves:
        new_days[curve.point].update(days_between(*find_days([curve], zone)))
    if options.list_earlier:
        ids = {"", *options.communities, *(curve.community for curve in curves)}
        curves += [
            curve
            for path in options.list_earlier(new_days, set().union(*new_days.values()))
            for curve in read_message_file(path)
            if curve.point in new_days and (curve.community in ids or not options.communities)
        ]
    days = days_between(first, last)
    slot_s = options.slot_length_s or max(curve.interval_s for curve in curves)
    slots = slots_of_days(first, len(days), zone, slot_s)
    edges, counts = edges_s(slots), list(map(len, slots))
    series = []
    for (point, role), versions in sorted(_group_curves(curves).items()):
        _require_one_community(point, versions, options.communities)
        merged = _merge_versions(point, role, versions, edges, zone)
        # Earlier messages only complete the days of the new ones, and repeat no other day.
        is_old = np.repeat([day not in new_days[point] for day in days], counts)
        merged.energy_wh[is_old], merged.flags[is_old] = 0, Flag.MISSING
        series.append(merged)
    first_slots = list(accumulate(counts[:-1], initial=0))
    return MeterData(days, first_slots, edges[:-1], slot_s, series, formats, [])


def find_days(curves: Sequence[LoadCurve], zone: tzinfo) -> tuple[date, date]:
    """Return the first and the last local day of some curves."""
    first_s = min(int(curve.starts_s[0]) for curve in curves)
    last_s = max(int(curve.starts_s[-1]) for curve in curves)
    return datetime.fromtimestamp(first_s, zone).date(), datetime.fromtimestamp(last_s, zone).date()


def _describe_file(path: Path, curves: Sequence[LoadCurve], zone: tzinfo) -> FileFormat:
    points = frozenset(curve.point for curve in curves)
    description = Message(
        "{file}: message of a grid operator with {count} metering point",
        "{file}: messages of a grid operator with {count} metering points",
        file=path.name,
        count=len(points),
    )
    communities = frozenset(curve.community for curve in curves if curve.community)
    times_s = [curve.created_s for curve in curves]
    created_s = min(times_s), max(times_s)
    delivery = Delivery(*find_days(curves, zone), points, communities, created_s)
    return FileFormat(path, _PROFILE, "bundled", description, delivery=delivery)


def _group_curves(curves: Sequence[LoadCurve]) -> dict[tuple[str, Role], list[LoadCurve]]:
    groups: dict[tuple[str, Role], list[LoadCurve]] = {}
    for curve in curves:
        groups.setdefault((curve.point, curve.role), []).append(curve)
    if any(curve.community or curve.role in {Role.ALLOCATED, Role.SURPLUS} for curve in curves):
        # A total and its allocation may arrive separately. The absent one is missing, not zero.
        for point, role in list(groups):
            for partner in next(pair for pair in _PAIRS if role in pair):
                groups.setdefault((point, partner), [])
    return groups


def _require_one_community(point: str, curves: Sequence[LoadCurve], ids: Collection[str]) -> None:
    """Reject a point in two of our communities at once, whose values would replace each other."""
    own = [curve for curve in curves if curve.community in ids] if len(ids) > 1 else []
    pairs = {(start, curve.community) for curve in own for start in curve.starts_s.tolist()}
    if len(pairs) > len({start for start, _ in pairs}):
        text = Message(
            "The metering point has readings for the same time under two of your community IDs. "
            "Bill each of these communities in a folder of its own."
        )
        raise InputError([Problem(point, text)])


def _merge_versions(
    point: str, role: Role, curves: Sequence[LoadCurve], edges: IntArray, zone: tzinfo
) -> MeterSeries:
    """Choose the newest value of each interval, and add up the intervals of each slot."""
    slot_s, slot_count = int(edges[1] - edges[0]), len(edges) - 1
    step_s = max((curve.interval_s for curve in curves), default=slot_s)
    if slot_s % step_s or any(
        curve.interval_s != step_s or ((curve.starts_s - edges[0]) % step_s).any()
        for curve in curves
    ):
        text = Message(
            "The intervals of the messages differ from each other or from the slots. Ask the grid "
            "operator for quarter-hour values."
        )
        raise InputError([Problem(point, text)])
    size = slot_count * (slot_s // step_s)
    wh, flags = np.zeros(size, np.int64), np.full(size, Flag.MISSING, np.uint8)
    ranks, is_disputed = np.zeros(size), np.zeros(size, np.bool_)
    versions = sorted({curve.version for curve in curves})
    numbers = {version: number for number, version in enumerate(versions, 1)}
    for curve in curves:
        index = (curve.starts_s - edges[0]) // step_s
        is_used = (index >= 0) & (index < size) & (curve.flags != Flag.MISSING)
        index, new_wh, new_flags = index[is_used], curve.wh[is_used], curve.flags[is_used]
        # A final value outranks every provisional one.
        rank = numbers[curve.version] + len(versions) * (new_flags != Flag.PROVISIONAL)
        is_tied, wins = rank == ranks[index], rank > ranks[index]
        is_disputed[index] = (is_disputed[index] & ~wins) | (is_tied & (new_wh != wh[index]))
        flags[index[is_tied]] = np.maximum(flags[index], new_flags)[is_tied]
        index = index[wins]
        wh[index], flags[index], ranks[index] = new_wh[wins], new_flags[wins], rank[wins]
    if is_disputed.any():
        text = Message(
            "Two messages that were created at the same time have different values at {time}. Ask "
            "the grid operator for a new message.",
            time=local_text(int(edges[0] + is_disputed.argmax() * step_s), zone),
        )
        raise InputError([Problem(point, text)])
    slot_flags = flags.reshape(slot_count, -1).max(axis=1)
    slot_wh = wh.reshape(slot_count, -1).sum(axis=1) * (slot_flags != Flag.MISSING)
    return MeterSeries(point, role, True, point, (point,), slot_wh, slot_flags)
