"""Detection of gross load and generation that are about to be billed as grid registers."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from gridpact.community.readings.series import FED_IN, TAKEN
from gridpact.core.text.translation import Energy, Message
from gridpact.core.units import SECONDS_PER_HOUR

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.member_types import Member
    from gridpact.community.readings.series import Readings

BASE_LOAD_W = 50
"""Mean power that a household's gross load hardly ever falls below."""
OVERLAP_SHARE = 0.75
"""Share of a member's export intervals that must also have import before a warning is given.

A meter at the grid connection records both only when the flow reverses within an interval.
"""
INTERVALS_MIN = 6


def warn_of_gross_values(readings: Readings, members: Sequence[Member]) -> Iterator[Message]:
    """Name the members who also import in most of the intervals in which they export."""
    if readings.stated or len(readings.starts_s) < INTERVALS_MIN:
        return
    interval_s = int(readings.starts_s[1] - readings.starts_s[0])
    if interval_s > SECONDS_PER_HOUR:
        return  # The flow reverses within most long intervals.
    threshold_wh = BASE_LOAD_W * interval_s / SECONDS_PER_HOUR
    rows = {point: row for row, point in enumerate(readings.points)}
    for member in members:
        own = sorted({rows[holding.point] for holding in member.holdings})
        measured_wh = (readings.wh[:, own] * ~readings.unread[own]).sum(axis=1)
        overlap_wh = np.minimum(measured_wh[TAKEN], measured_wh[FED_IN])
        exporting = int((measured_wh[FED_IN] >= threshold_wh).sum())
        both = int((overlap_wh >= threshold_wh).sum())
        if both >= max(INTERVALS_MIN, OVERLAP_SHARE * exporting):
            yield Message(
                "{name} also draws from the grid in {both} of {exporting} intervals with feed-in; "
                "{energy} count in both directions. That is right for a plant with its own grid "
                "connection. If the values are one household's load and generation, name the "
                "columns '{name} load' and '{name} PV' and import again, so that they are netted.",
                name=member.name,
                both=both,
                exporting=exporting,
                energy=Energy(int(overlap_wh.sum())),
            )
