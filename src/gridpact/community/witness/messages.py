"""The witness's import of grid operators' messages, with their pieces and versions."""

from collections import defaultdict
from datetime import date, datetime
from typing import TYPE_CHECKING

import numpy as np

from gridpact.community.readings.operator_values import list_operator_values
from gridpact.core.errors import InputError, Problem
from gridpact.energy.metering.messages.assembly import find_days, read_messages
from gridpact.energy.metering.messages.content import Cause, Content
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.types import Flag, ReadOptions
from gridpact.energy.tables.calendar import days_between, midnight_s, parse_zone

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import tzinfo
    from pathlib import Path

    from gridpact.community.readings.operator_values import OperatorValues
    from gridpact.community.witness.store import WitnessStore
    from gridpact.energy.metering.messages.types import Cancellation, LoadCurve


def store_messages(
    store: WitnessStore, path: Path, content: Content, delivery: int, time_zone: str
) -> set[date]:
    """Merge a file's messages with the stored ones, and return the days that they concern.

    Raises:
        InputError: a message is faulty, or contradicts an earlier one.
    """
    zone, curves = parse_zone(time_zone), content.curves
    cancelled = _cancel(store, path, content.cancellations, delivery, time_zone)
    if faults := content.list_texts(Cause.FAULT):
        raise InputError([Problem(path.name, faults[0])])
    pieces = [piece for curve in curves for piece in _split_by_day(curve, zone)]
    versions: defaultdict[str, list[LoadCurve]] = defaultdict(list)
    for curve in curves:
        versions[curve.point].append(curve)
    for point, own in versions.items():
        own.extend(store.read_curves(store.add_series((point,)), *find_days(own, zone)))
        if len(ids := {curve.community for curve in own} - {""}) > 1:
            text = (
                f"the messages of {point} name different energy communities "
                f"({', '.join(sorted(ids))}); give the witness only those of this one"
            )
            raise InputError([Problem(path.name, text)])
    days = _merge(store, path, versions, delivery, time_zone)
    for day, piece in pieces:
        store.add_curve(store.add_series((piece.point,)), day, piece)
    return days | cancelled


def _cancel(
    store: WitnessStore,
    path: Path,
    cancellations: Sequence[Cancellation],
    delivery: int,
    time_zone: str,
) -> set[date]:
    """Apply a file's cancellations, so that the values count as gaps until they are replaced."""
    days, zone = set(), parse_zone(time_zone)
    for item in cancellations:
        series = store.add_series((item.point,))
        store.add_cancellation(series, item)
        first, last = (datetime.fromtimestamp(s, zone).date() for s in (item.start_s, item.end_s))
        if curves := store.read_curves(series, first, last):
            days |= _merge(store, path, {item.point: curves}, delivery, time_zone)
    return days


def _merge(
    store: WitnessStore,
    path: Path,
    versions: Mapping[str, Sequence[LoadCurve]],
    delivery: int,
    time_zone: str,
) -> set[date]:
    """Replace the values of the curves' points and days by the newest version of each interval."""
    zone = parse_zone(time_zone)
    series = {point: store.add_series((point,)) for point in versions}
    # Read together, all points would get the longest interval, and would need an allocation.
    groups: defaultdict[tuple[int, bool], list[LoadCurve]] = defaultdict(list)
    for point, own in versions.items():
        is_stated = any(c.community or c.role in {Role.ALLOCATED, Role.SURPLUS} for c in own)
        cancellations = store.read_cancellations(series[point])
        groups[own[0].interval_s, is_stated] += (_blank(curve, cancellations) for curve in own)
    merged: list[tuple[int, date, OperatorValues]] = []
    for curves in groups.values():
        data = read_messages([path], ReadOptions(time_zone, parsed={path: curves}))
        for item, by_day in list_operator_values(data, zone, delivery):
            merged += ((series[item.meter], day, values) for day, values in by_day.items())
    # Nothing is changed up to here, so that a file that is held leaves no values behind.
    places = {
        (series[point], day)
        for point, own in versions.items()
        for curve in own
        for day in days_between(*find_days([curve], zone))
    }
    for place in places:
        store.delete_merged(*place)
    for row in merged:
        store.add_values(*row)
    days = {day for _, day in places}
    store.mark_changed(days)
    return days


def _blank(curve: LoadCurve, cancellations: Sequence[Cancellation]) -> LoadCurve:
    """Return a curve in which the cancelled values are missing."""
    for item in cancellations:
        is_foreign = len({item.community, curve.community} - {""}) > 1
        if curve.version <= item.version and item.role in {None, curve.role} and not is_foreign:
            is_cancelled = (item.start_s <= curve.starts_s) & (curve.starts_s < item.end_s)
            flags = np.where(is_cancelled, Flag.MISSING.value, curve.flags).astype(np.uint8)
            curve = curve._replace(flags=flags)
    return curve


def _split_by_day(curve: LoadCurve, zone: tzinfo) -> Iterator[tuple[date, LoadCurve]]:
    days = days_between(*find_days([curve], zone))
    firsts = np.searchsorted(curve.starts_s, [midnight_s(day, zone) for day in days]).tolist()
    for day, first, end in zip(days, firsts, [*firsts[1:], len(curve.wh)], strict=True):
        if first < end:
            starts_s, wh = curve.starts_s[first:end], curve.wh[first:end]
            yield day, curve._replace(starts_s=starts_s, wh=wh, flags=curve.flags[first:end])
