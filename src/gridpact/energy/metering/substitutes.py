"""Substitutes for readings that are missing: the same slot of the week or the day before.

Nothing is ever filled with zeros, and what is filled is marked as substituted.
"""

from __future__ import annotations

from itertools import pairwise, product
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import Quality
from gridpact.core.model.wall_clock import SECONDS_PER_DAY, as_long_as

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from gridpact.core.model import WallClock
    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.readings import ByteArray

LOOK_BACK_DAYS = 7
"""How many days of a file before the wanted slots are kept for substitutes."""


def mend(
    wh: IntArray, quality: ByteArray, missing: NDArray[np.bool_], clock: WallClock
) -> NDArray[np.bool_]:
    """Fill what is missing in place and mark it as substituted.

    The substitute is the reading at the same time of day a week before; where that is missing too,
    the one of the day before; where both are, what stands in for the one or the other. A slot that
    is shorter or longer than its substitute takes as much less or more.

    Args:
        wh: shape (T,), energies of T slots in a row.
        quality: the same shape.
        missing: the same shape.
        clock: the slots by the wall clock.
    Returns:
        the same shape: what no earlier slot could fill.
    """
    left = missing.copy()
    slots = len(wh)
    days = clock.start_s // SECONDS_PER_DAY
    firsts = np.flatnonzero(np.diff(days, prepend=days[0] - 1)).tolist()
    sources = {back: clock.days_before(np.arange(slots), back) for back in (7, 1)}
    for first, end in pairwise([*firsts, slots]):
        block = slice(first, end)
        for measured, back in product((True, False), (7, 1)):
            if not left[block].any():
                break
            source = sources[back][block]
            earlier = (source >= 0) & (source < first)
            usable = ~(missing if measured else left)[source] & left[block] & earlier
            found = as_long_as(wh[source], clock.length_s[source], clock.length_s[block])
            wh[block][usable] = found[usable]
            quality[block][usable] = Quality.SUBSTITUTED
            left[block][usable] = False
    return left
