"""The battery controller of simulated and real homes.

A plan rests on a forecast, so it fixes no power. It gives each slot a mode, in which the battery
reacts to the measured surplus. Ours.
"""

from enum import IntEnum
from typing import TYPE_CHECKING

import numpy as np

from gridpact.operations.agents.storage import step

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.quantize import IntArray
    from gridpact.operations.agents.storage import Path, Storage

ROUNDING_WH = 3
"""Difference between a plan and following the meter that may stem from rounding to whole Wh."""


class Mode(IntEnum):
    """The way in which a battery reacts to the meter in one slot."""

    FOLLOW = 0
    """Store any surplus, and cover any demand."""
    HOLD = 1
    """Store any surplus, but discharge no more than planned, which is usually nothing."""
    CHARGE = 2
    """Charge at least as planned, from the grid if necessary."""
    DISCHARGE = 3
    """Cover any demand, and put the planned export before charging. For that export, the battery
    discharges no more than planned, so it does not make up for missing sunshine."""


def choose_modes(
    storages: Sequence[Storage],
    stored_uwh: int,
    surplus_wh: Sequence[int],
    planned: Path,
    floor_uwh: Sequence[int],
) -> list[Mode]:
    """Return each slot's mode: `FOLLOW`, unless that would depart from the planned trajectory.

    Args:
        stored_uwh: drawable energy before the first slot.
        surplus_wh: forecast net energy without the battery; positive for a surplus.
        floor_uwh: the level after each slot that the battery keeps in every mode.
    """
    modes = []
    slots = zip(storages, surplus_wh, floor_uwh, *planned, strict=True)
    for storage, surplus, floor, battery_wh, after_uwh in slots:
        following_wh = surplus
        if battery_wh != surplus:
            following = step(storage, stored_uwh, surplus, floor_uwh=floor)
            following_wh = following.charged_wh - following.discharged_wh
        modes.append(choose_mode(battery_wh, following_wh, surplus))
        stored_uwh = after_uwh
    return modes


def choose_mode(battery_wh: int, following_wh: int, surplus_wh: int) -> Mode:
    """Return the mode for a planned energy, given that of a battery that follows the meter."""
    if abs(battery_wh - following_wh) <= ROUNDING_WH:
        return Mode.FOLLOW
    if battery_wh < surplus_wh:
        return Mode.DISCHARGE
    return Mode.CHARGE if battery_wh > 0 else Mode.HOLD


def compute_setpoints_wh(
    modes: IntArray, battery_wh: IntArray, net_wh: IntArray, surplus_wh: IntArray
) -> IntArray:
    """Return the energy to request of each battery; positive to charge.

    Args:
        battery_wh: planned energy of the battery; positive to charge.
        net_wh: planned energy at the meter; positive for export.
        surplus_wh: measured net energy without the battery.

    >>> planned_wh = np.array([[0, 0, 800, -500], [0, -200, -1000, 300]])
    >>> compute_setpoints_wh(np.array(list(Mode)), *planned_wh, np.full(4, -100)).tolist()
    [-100, 0, 800, -400]
    """
    if not np.count_nonzero(modes):
        return surplus_wh
    exporting_wh = np.maximum(np.minimum(surplus_wh, battery_wh), surplus_wh - net_wh)
    keeping_wh = np.maximum(surplus_wh, battery_wh)
    return np.choose(modes, (surplus_wh, keeping_wh, keeping_wh, exporting_wh))
