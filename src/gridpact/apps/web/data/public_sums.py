"""The energy sums that visitors may see, none of which describes a single household.

A visitor can subtract what the page shows: one series from another, the chart from the total, and
today's page from yesterday's. Therefore every such difference has to cover enough members too.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from gridpact.apps.web.data.history.day_table import (
    BOUGHT,
    EXPORT,
    IMPORT,
    OWN_SOLAR,
    QUALITY,
    SOLD,
    DayTable,
    Rows,
)
from gridpact.apps.web.day_chart import DayCurve
from gridpact.community.office import MARKET
from gridpact.ledger.days.types import CommunityDay, MemberDay, day_key, member_day_key

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from datetime import date

    from gridpact.apps.web.data.energy import Energies
    from gridpact.community.office import Office

MEMBERS_MIN = 5
DAYS_MAX = 7
"""Number of recent days that the page covers. Each has to be split among all members again."""


def sum_public_days(
    office: Office, energies: Energies, members: Collection[str]
) -> dict[date, DayCurve]:
    """Return the public sums of the latest settled days, without the days that have none."""
    public = {}
    for day in office.open_days()[-DAYS_MAX:]:
        # Two versions of a day can differ by one member, so only the first is ever shown.
        results = (office.value(member_day_key(m, MARKET, str(day)), MemberDay) for m in members)
        if any(result and result.settled > 1 for result in results):
            continue
        curves = [curve for member in members if (curve := energies.curve(member, day))]
        settled = office.value(day_key(MARKET, str(day)), CommunityDay)
        if settled and _is_current(settled, curves) and (sums := sum_curves(curves)):
            public[day] = sums
    return public


def sum_curves(curves: Sequence[DayCurve]) -> DayCurve | None:
    """Add up members' curves, with zero in place of each sum over too few members.

    Returns:
        None if no shared energy can be shown in any interval.
    """
    intervals = []
    for index in range(len(curves[0].taken) if curves else 0):
        consumption = [(curve.taken[index], curve.from_community[index]) for curve in curves]
        feed_in = [(curve.given[index], curve.to_community[index]) for curve in curves]
        taken_wh, given_wh = (_sum_if_public(side) for side in (consumption, feed_in))
        # The shared energy is a part of both directions, and often equals one of them.
        is_public = _can_be_split(consumption) and _can_be_split(feed_in)
        shared_wh = sum(part_wh for _, part_wh in consumption) if is_public else 0
        intervals.append((taken_wh, shared_wh, given_wh, shared_wh))
    if not any(shared_wh for _, shared_wh, _, _ in intervals):
        return None
    return DayCurve(*zip(*intervals, strict=True))


def _sum_if_public(amounts: Sequence[tuple[int, int]]) -> int:
    active = [total_wh for total_wh, _ in amounts if total_wh]
    return sum(active) if len(active) >= MEMBERS_MIN else 0


def _can_be_split(amounts: Sequence[tuple[int, int]]) -> bool:
    """Check that the shared part, and the rest if there is any, each cover enough members."""
    sharing = sum(part_wh > 0 for _, part_wh in amounts)
    with_rest = sum(total_wh > part_wh for total_wh, part_wh in amounts)
    return sharing >= MEMBERS_MIN and not 0 < with_rest < MEMBERS_MIN


def _is_current(settled: CommunityDay, curves: Sequence[DayCurve]) -> bool:
    """Check that no reading or membership has changed since the day was settled."""
    series = ((curve.taken, curve.given, curve.from_community) for curve in curves)
    sums = [list(map(sum, zip(*rows, strict=True))) for rows in zip(*series, strict=True)]
    return sums == [settled.taken_wh, settled.given_wh, settled.shared_wh]


def sum_public_rows(table: DayTable) -> Rows:
    """Add up a day's members, with zero in place of each sum that describes too few of them."""
    if not table.members:
        return table.sum_members()
    members, sums = np.stack(list(table.members.values())), table.sum_members()
    is_shared_public = np.ones(len(table.times), dtype=np.bool_)
    for metered, shared in ((IMPORT, BOUGHT), (EXPORT, SOLD)):
        active = np.count_nonzero(members[:, metered], axis=0)
        sharing = np.count_nonzero(members[:, shared], axis=0)
        with_rest = np.count_nonzero(members[:, metered] - members[:, shared], axis=0)
        sums[metered, active < MEMBERS_MIN] = 0
        # The shared energy is a part of both directions, and often equals one of them.
        is_shared_public &= (sharing >= MEMBERS_MIN) & (
            (with_rest == 0) | (with_rest >= MEMBERS_MIN)
        )
    sums[BOUGHT:, ~is_shared_public] = 0
    # A grid operator's allocation may differ between the two sides by one member's amount.
    sums[SOLD] = sums[BOUGHT]
    sums[[OWN_SOLAR, QUALITY]] = 0
    # Two versions of a slot can differ by one member, so only the first is ever shown.
    sums[:, sorted(table.revised)] = 0
    return sums
