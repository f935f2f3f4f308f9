"""Compute the energy of a slot from the register totals at its start and end."""

from collections.abc import Mapping
from typing import NamedTuple

from gridpact.apps.meter.registers import MILLIWH_PER_WH, Boundary
from gridpact.core.model import Quality
from gridpact.operations.agents.history import Direction, SlotEnergy


class Register(NamedTuple):
    """One of a meter's registers, such as import at the night tariff."""

    direction: Direction
    name: str


def compute_slot_energy(
    start_s: int,
    before: Mapping[Register, Boundary],
    after: Mapping[Register, Boundary],
    *,
    silent: bool,
) -> SlotEnergy | None:
    """Sum the energy of all registers in a slot; return None if one first appeared during it.

    Args:
        start_s: start of the slot.
        before: register totals at the start of the slot.
        after: register totals at the end of the slot.
        silent: whether another register has not reported since. It is treated as unchanged,
            and the slot is recomputed when it reports again.
    """
    if not after or after.keys() - before.keys():
        return None
    sums = dict.fromkeys(Direction, 0)
    for register, boundary in after.items():
        # Rounding the totals instead of their differences makes the slots add up to the register.
        first = before[register].total_milliwh // MILLIWH_PER_WH
        sums[register.direction] += boundary.total_milliwh // MILLIWH_PER_WH - first
    is_estimated = [boundary.estimated or boundary.lost for boundary in after.values()]
    is_estimated += [boundary.estimated for boundary in before.values()]
    is_incomplete = silent or before.keys() != after.keys()
    quality = Quality.ESTIMATED if is_incomplete or any(is_estimated) else Quality.MEASURED
    return SlotEnergy(start_s, sums[Direction.IMPORT], sums[Direction.EXPORT], quality)
