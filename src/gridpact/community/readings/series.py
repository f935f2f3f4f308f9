"""Energy of metering points by interval and by day, and its split among members."""

from dataclasses import dataclass, field
from datetime import date, timedelta
from typing import TYPE_CHECKING

import msgspec
import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.core.units import QUANTITY_MAX
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.calendar import midnight_s
from gridpact.ledger.days.types import Participation, Share
from gridpact.markets.sharing.allocation import Community
from gridpact.markets.sharing.rules import KEYS, MIDDLE, WITH_SHARES, SharingRules, rule_problems

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from datetime import tzinfo

    from numpy.typing import NDArray

    from gridpact.community.member_types import Member
    from gridpact.core.quantize import IntArray


TABLE_KEYS = ("dynamic", "static", "static-then-dynamic")
"""Sharing keys that can be computed from the member table alone."""


TAKEN, ALLOCATED, FED_IN, SHARED = range(4)
"""Indices on the first axis of energy arrays: consumption, the part of it supplied by the
community, feed-in, and the part of it delivered to the community.
"""


@dataclass(frozen=True, slots=True, eq=False)
class Energies:
    """Energies of P metering points on D local days."""

    points: Sequence[str]
    days: Sequence[date]
    wh: IntArray
    """Energy by quantity (`TAKEN` to `SHARED`), metering point and day; shape (4, P, D)."""
    unread: NDArray[np.bool_]
    """Shape (P, D): whether any interval of the day lacks a measured value."""


class RegisterSum(msgspec.Struct, frozen=True):
    """The energy that a metering point's registers counted between two times, in Unix seconds."""

    point: str
    start_s: int
    end_s: int
    taken_wh: int
    given_wh: int


class RegisterReading(msgspec.Struct, frozen=True):
    """The values of a metering point's cumulative registers at one time, in Unix seconds."""

    point: str
    time_s: int
    taken_wh: list[int]
    """One value for each tariff, like `given_wh`."""
    given_wh: list[int]


@dataclass(frozen=True, slots=True, eq=False)
class Readings:
    """Energies of P metering points in the T intervals of D local days."""

    points: Sequence[str]
    days: Sequence[date]
    firsts: Sequence[int]
    """Index of the first interval of each day."""
    starts_s: IntArray
    """Shape (T,): start of each interval, seconds UTC."""
    wh: IntArray
    """Energy by quantity (`TAKEN` to `SHARED`), metering point and interval; shape (4, P, T).

    The two allocated quantities are filled only if `stated`.
    """
    flags: NDArray[np.uint8]
    """Shape (P, T): the `Flag` of each reading, the worse one if a point has two directions."""
    stated: bool = False
    """Whether the files contain the grid operator's allocation."""
    register_ends: Sequence[tuple[RegisterReading, RegisterReading]] = ()
    """The first and the last reading of each point that has only cumulative registers."""
    divided: Sequence[tuple[Readings, Sequence[RegisterSum]]] = ()
    """The files with each register's rise divided over its gap, and the sums of the days with gaps.

    There is one pair for all files, or one for each if they overlap and have different gaps.
    """
    seams_s: Mapping[str, Collection[int]] = field(default_factory=dict)
    """The times at which a file of a metering point begins or ends, in Unix seconds."""
    unread: NDArray[np.bool_] = field(init=False)
    """Shape (P, T): whether the files have no value, so that the energy is zero or filled in."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "unread", self.flags >= Flag.FILLED)


def rules_for(members: Sequence[Member], key: str, zone: tzinfo) -> SharingRules:
    """Return sharing rules with the days, factors and shares of a member table.

    Raises:
        InputError: there is no such key, or the shares do not fit it.
    """
    if key not in TABLE_KEYS:
        raise InputError([Problem("--key", f"{key!r} is not one of: {', '.join(TABLE_KEYS)}")])
    participations, shares = [], []
    for holding in (row for member in members for row in member.holdings):
        span = (
            midnight_s(holding.first_day, zone),
            midnight_s(holding.last_day + timedelta(days=1), zone),
        )
        participations.append(Participation(holding.point, *span, holding.percent, QUANTITY_MAX))
        if holding.share_ppm:
            shares.append(Share(holding.point, "", *span, holding.share_ppm))
    rules = SharingRules(KEYS[key], MIDDLE, participations, shares)
    problems = rule_problems(rules)
    if KEYS[key] in WITH_SHARES and not shares:
        problems = [
            Message(
                "{key} splits by shares; give the member table a column 'Anteil' or 'share'",
                key=key,
            )
        ]
    if problems:
        raise InputError([Problem(Message("shares"), problem) for problem in problems])
    return rules


def split(
    rules: SharingRules,
    points: Sequence[str],
    starts_s: IntArray,
    taken_wh: IntArray,
    fed_in_wh: IntArray,
) -> tuple[IntArray, IntArray]:
    """Allocate the feed-in of P metering points among them, in each of T slots.

    Args:
        starts_s: shape (T,), start of each slot, seconds UTC.
        taken_wh: shape (P, T), like `fed_in_wh` and both results.

    Returns:
        The consumption supplied by the community, and the feed-in delivered to it.
    """
    community = Community(rules, points)
    allocated, shared = (np.zeros_like(taken_wh) for _ in range(2))
    intervals = zip(starts_s.tolist(), fed_in_wh.T, taken_wh.T, strict=True)
    for slot, (start_s, fed_in, taken) in enumerate(intervals):
        allocation = community.split(start_s, fed_in.tolist(), taken.tolist())
        allocated[:, slot], shared[:, slot] = allocation.allocated_wh, allocation.shared_wh
    return allocated, shared


def by_day(readings: Readings, rules: SharingRules) -> Energies:
    """Sum each day's intervals, allocating by `rules` unless the grid operator already did."""
    wh = readings.wh
    if not readings.stated:
        taken, _, fed_in, _ = wh
        allocated, shared = split(rules, readings.points, readings.starts_s, taken, fed_in)
        wh = np.stack([taken, allocated, fed_in, shared])
    sums = np.add.reduceat(wh, readings.firsts, axis=2)
    unread = np.logical_or.reduceat(readings.unread, readings.firsts, axis=1)
    return Energies(readings.points, readings.days, sums, unread)
