"""Day chart of a live market, with each slot placed at its local time."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING

from gridpact.apps.web.day_chart import DayCurve
from gridpact.core.units import SECONDS_PER_DAY

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import tzinfo


def curve_by_clock(
    zone: tzinfo, slot_length_s: int, slots: Iterable[tuple[int, tuple[int, int, int, int]]]
) -> DayCurve:
    """Place each slot's energies at its local time of day, and fill the other slots with zero.

    A member's day has no slots from before it first took or gave energy. On the day on which
    clocks go back, the second of two equal hours is drawn.

    Args:
        zone: of the members.
        slot_length_s: of the market.
        slots: start, and energies in the order of `DayCurve`.

    >>> from datetime import UTC
    >>> curve_by_clock(UTC, 21_600, [(43_200, (0, 0, 700, 300))]).given
    (0, 0, 700, 0)
    """
    rows = [(0, 0, 0, 0)] * -(-SECONDS_PER_DAY // slot_length_s)
    for start_s, energies_wh in slots:
        clock = datetime.fromtimestamp(start_s, zone)
        rows[(clock.hour * 3600 + clock.minute * 60) // slot_length_s] = energies_wh
    return DayCurve(*zip(*rows, strict=True))
