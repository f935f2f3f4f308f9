"""Substitutes for missing readings: the same slot of the previous week or day."""

from itertools import pairwise, product
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import Quality
from gridpact.core.model.wall_clock import as_long_as
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.metering.import_warnings import READINGS_END
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.calendar import wall_text

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from gridpact.core.model import DataPolicy, WallClock
    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.slots import SlotEnergy
    from gridpact.energy.tables.calendar import Window

LOOK_BACK_DAYS = 7
"""Number of days before a run that are read as a source of substitutes."""


def substitute_missing(
    wh: IntArray, quality: NDArray[np.uint8], missing: NDArray[np.bool_], clock: WallClock
) -> NDArray[np.bool_]:
    """Fill missing slots in place, and mark them as substituted.

    The substitute is the reading at the same time of day a week before, or else a day before. If
    both are missing, it is the substitute of one of them. It is scaled to the length of the slot.

    Args:
        wh: shape (T,), the energy of T consecutive slots.
        quality: shape (T,), the `Quality` of each slot.
        missing: shape (T,), the slots to fill.
        clock: the slots in wall-clock time.

    Returns:
        Shape (T,): the missing slots that have no substitute.
    """
    unfilled = missing.copy()
    slots = len(wh)
    days = clock.start_s // SECONDS_PER_DAY
    firsts = np.flatnonzero(np.diff(days, prepend=days[0] - 1)).tolist()
    sources = {back: clock.days_before(np.arange(slots), back) for back in (7, 1)}
    for first, end in pairwise([*firsts, slots]):
        block = slice(first, end)
        for measured, back in product((True, False), (7, 1)):
            if not unfilled[block].any():
                break
            source = sources[back][block]
            earlier = (source >= 0) & (source < first)
            usable = ~(missing if measured else unfilled)[source] & unfilled[block] & earlier
            scaled = as_long_as(wh[source], clock.length_s[source], clock.length_s[block])
            wh[block][usable] = scaled[usable]
            quality[block][usable] = Quality.SUBSTITUTED
            unfilled[block][usable] = False
    return unfilled


def substitute_in_window(
    energy: SlotEnergy,
    window: Window,
    span: tuple[int, int],
    period: tuple[int, int],
    policy: DataPolicy,
) -> tuple[str, str]:
    """Fill the gaps of a scenario's series in place, and clear the slots outside its period.

    Args:
        span: the time that the files cover, in Unix seconds.
        period: the time in which the series counts.

    Returns:
        A note if the readings end early, and a problem if gaps remain; either may be "".
    """
    starts_s, ends_s, clock = window.edges_s[:-1], window.edges_s[1:], window.clock
    counts = (starts_s >= period[0]) & (ends_s <= period[1])
    required = counts & (starts_s >= span[0]) & (ends_s <= span[1])
    unfilled = missing = energy.covered_s < ends_s - starts_s
    covered, note = np.flatnonzero(energy.covered_s), ""
    wall_ends_s = clock.start_s + clock.length_s
    if policy.substitutes and len(covered) and (missing & required).any():
        days = clock.start_s // SECONDS_PER_DAY
        ended = days > days[covered[-1]]
        if policy.substitute_gaps and (ended & required).any():
            missing = missing & ~ended
            energy.flags[ended] = Flag.MEASURED
            end = wall_text(int(wall_ends_s[covered[-1]]))
            note = f"{energy.name}: its readings end at {end}; {READINGS_END}"
        unfilled = substitute_missing(energy.wh, energy.flags.copy(), missing, clock)
        energy.flags[missing] = Flag.FILLED
        if not policy.substitute_gaps:
            # Only absurd values may be substituted, and none lies outside the readings.
            unfilled[: covered[0]] = unfilled[covered[-1] + 1 :] = True
    energy.wh[~counts], energy.flags[~counts] = 0, Flag.MEASURED
    required[: window.lead] = False
    gaps = np.flatnonzero(unfilled & required)
    if policy.leave_gaps or not len(gaps):
        energy.wh[gaps], energy.flags[gaps] = 0, Flag.MISSING
        return note, ""
    remedy = f"add them, or {policy.names.advise('gaps', 'substitute')}"
    if policy.substitute_gaps:
        remedy = (
            "there is no week or day before to substitute them from: add them, or "
            + policy.names.advise("gaps", "leave")
        )
    if not len(covered) or gaps[0] < covered[0] or gaps[-1] > covered[-1]:
        remedy += "; if its member joins or leaves, set `from` or `to`"
    start, end = wall_text(int(clock.start_s[gaps[0]])), wall_text(int(wall_ends_s[gaps[-1]]))
    return note, f"{energy.name}: {len(gaps)} slots from {start} to {end} have no reading; {remedy}"
