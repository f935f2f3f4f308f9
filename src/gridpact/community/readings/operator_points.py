"""Compare the metering points of the grid operator's reports with the member table.

The points of the latest report are stored in the community's folder, so that the next member table
can be checked against them.
"""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING

import msgspec
import numpy as np

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.member_types import key_of
from gridpact.community.readings.series import FED_IN, TAKEN
from gridpact.core.text.translation import Message, Plain

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.community.member_types import Holding, Member
    from gridpact.community.readings.series import Readings

POINTS = "operator-points.json"


class OperatorPoints(msgspec.Struct, frozen=True):
    """Metering points of a report, with the days on which they had energy."""

    first_day: date
    last_day: date
    energy: dict[str, tuple[date, date] | None]
    """First and last day with energy, by metering point; None if the point had no energy."""


def points_of(readings: Readings) -> OperatorPoints:
    """List a report's metering points."""
    wh = np.add.reduceat(readings.wh[[TAKEN, FED_IN]].sum(axis=0), readings.firsts, axis=1)
    days = [[readings.days[index] for index in row.nonzero()[0]] for row in wh]
    spans = [(point_days[0], point_days[-1]) if point_days else None for point_days in days]
    energy = dict(zip(readings.points, spans, strict=True))
    return OperatorPoints(readings.days[0], readings.days[-1], energy)


def latest_points(folder: Path) -> OperatorPoints | None:
    """Read the metering points of the latest report; None if no report was imported yet."""
    return next(iter(read_list(folder / POINTS, OperatorPoints)), None)


def keep_points(folder: Path, points: OperatorPoints) -> None:
    """Store a report's metering points, unless those of a later report are already stored."""
    stored = latest_points(folder)
    if stored is None or stored.last_day <= points.last_day:
        write_list(folder / POINTS, [points])


def _describe_participation(holding: Holding, day: date) -> Message:
    """Name the state or the limit of a holding that keeps it from taking part on a day."""
    if not holding.takes_part:
        states = {
            "requested": Message("requested", context="member table"),
            "awaiting consent": Message("awaiting consent", context="member table"),
            "refused": Message("refused", context="member table"),
        }
        return states[holding.state]
    if day < holding.first_day:
        return Message("from {day}", context="member table", day=Plain(holding.first_day))
    return Message("to {day}", context="member table", day=Plain(holding.last_day))


def contradictions(
    reported: OperatorPoints, members: Sequence[Member], *, is_partial: bool = False
) -> Iterator[Message]:
    """Describe each difference between a report and the member table.

    Args:
        is_partial: whether the other points may follow, and a point without energy measured zero.
    """
    energy = {key_of(point): days for point, days in reported.energy.items()}
    rows: defaultdict[str, list[tuple[str, Holding]]] = defaultdict(list)
    for member in members:
        for holding in member.points:
            rows[key_of(holding.point)].append((f"{member.name}, {holding.point}", holding))
    if unknown := [point for point in reported.energy if key_of(point) not in rows]:
        yield Message(
            "the grid operator has metering points that no member has: {points}",
            points=", ".join(unknown),
        )
    silent = []
    for point, holdings in rows.items():
        active = [(name, holding) for name, holding in holdings if holding.takes_part]
        days = energy.get(point)
        if days is None:
            for name, holding in active:
                if (
                    holding.first_day <= reported.last_day
                    and holding.last_day >= reported.first_day
                ):
                    silent.append(name)
            continue
        for day in days:
            if not any(holding.first_day <= day <= holding.last_day for _, holding in active):
                name, holding = holdings[-1]
                yield Message(
                    "{name}: the grid operator reports energy on {day}, but the member table says "
                    "{entry}",
                    name=name,
                    day=Plain(day),
                    entry=_describe_participation(holding, day),
                )
                break
    if silent and not is_partial:
        first, last = Plain(reported.first_day), Plain(reported.last_day)
        span = Message("{first} to {last}", context="period", first=first, last=last)
        yield Message(
            "active metering points without energy in the grid operator's report of {days}: "
            "{points}; if one joined later, write its first day into the table",
            days=first if first == last else span,
            points="; ".join(silent),
        )
