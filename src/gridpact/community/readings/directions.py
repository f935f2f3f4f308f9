"""Completeness of metering points whose consumption and feed-in come in separate messages."""

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.community.ledger_days import energy_of
from gridpact.community.member_types import key_of
from gridpact.community.members.terms import ledger_point_id
from gridpact.core.text.translation import Message, join_names
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.types import Flag, MeterSeries

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from gridpact.community.member_types import Holding, Member, Person
    from gridpact.community.office import Office
    from gridpact.energy.metering.types import MeterData

_FEED_IN_ROLES = (Role.EXPORT, Role.SURPLUS)
NAMED_MAX = 5


def require_directions(
    data: MeterData, members: Sequence[Member]
) -> tuple[MeterData, dict[str, Role]]:
    """Flag a direction as missing on exactly the days for which the member table needs it.

    The other direction is cleared. Some grid operators repeat a member's feed-in under the id of
    their consumption point.

    Returns:
        The data, and the role that no message has, for each such point with both directions.
    """
    holdings: defaultdict[str, list[Holding]] = defaultdict(list)
    for holding in (holding for member in members for holding in member.holdings):
        holdings[key_of(holding.point)].append(holding)
    meters: defaultdict[str, list[MeterSeries]] = defaultdict(list)
    for series in data.series:
        meters[series.meter].append(series)
    counts = np.diff([*data.first_slots, len(data.starts_s)])
    days, added, absent = np.repeat([day.toordinal() for day in data.days], counts), [], {}
    excluded = []
    for meter, own in meters.items():
        takes, gives = np.zeros((2, len(days)), np.bool_)
        for holding in holdings[key_of(meter)]:
            is_held = (holding.first_day.toordinal() <= days) & (
                days <= holding.last_day.toordinal()
            )
            takes[is_held], gives[is_held] = holding.takes, holding.gives
        for role, is_needed in ((Role.IMPORT, takes), (Role.EXPORT, gives)):
            side = [item for item in own if (item.role in _FEED_IN_ROLES) == (role is Role.EXPORT)]
            if not side and is_needed.any():
                wh, flags = (
                    np.zeros(len(days), np.int64),
                    np.full(len(days), Flag.MISSING, np.uint8),
                )
                side = [replace(own[0], role=role, energy_wh=wh, flags=flags)]
                added += side
                if (takes & gives & (own[0].flags < Flag.FILLED)).any():
                    absent[holdings[key_of(meter)][0].point] = role
            is_spare = (takes | gives) & ~is_needed
            if any(series.energy_wh[is_spare].any() for series in side):
                excluded.append(meter)
            for series in side:
                series.energy_wh[is_spare], series.flags[is_spare] = 0, Flag.MEASURED
    notes = list(data.notes)
    if excluded:
        text = Message(
            "The messages also have a direction that the member table excludes for {points}. It is "
            "not billed.",
            points=join_names(excluded, NAMED_MAX),
        )
        notes.append(text)
    return replace(data, series=[*data.series, *added], notes=notes), absent


def describe_unseen_directions(
    office: Office, people: Sequence[Person], absent: Mapping[str, Role]
) -> Iterator[Message]:
    """Warn of absent directions that never had energy, for which a day might wait forever."""
    seen = {
        holding.point
        for person in people
        for holding in person.member.holdings
        if holding.point in absent
        and _has_energy(
            office, person.id, ledger_point_id(office, holding.point), absent[holding.point]
        )
    }
    return describe_absent(absent.keys() - seen)


def describe_absent(absent: Collection[str]) -> Iterator[Message]:
    """Warn of metering points of which the messages lack one direction."""
    if points := sorted(absent):
        yield Message(
            "The messages have only one direction of {points}, but the member table expects "
            "consumption and feed-in. Wait for the other direction. If there is none, first enter "
            "the only direction in the table.",
            points=join_names(points, NAMED_MAX),
        )


def _has_energy(office: Office, member: str, point: str, role: Role) -> bool:
    return any(
        any(item.taken_wh if role is Role.IMPORT else item.given_wh)
        for day in office.entries.list_days("energy")
        if (energy := energy_of(office, member, day))
        for item in energy.points
        if item.point == point
    )
