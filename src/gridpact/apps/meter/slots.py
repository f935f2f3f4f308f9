"""Compute the energy of a slot from the register totals at its start and end."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from typing import NamedTuple

from gridpact.apps.meter.registers import MILLIWH_PER_WH, Edge
from gridpact.core.model import Quality


class Direction(StrEnum):
    """Direction of energy flow through the meter."""

    IMPORT = "import"
    EXPORT = "export"


class Register(NamedTuple):
    """One of a meter's registers, such as import at the night tariff."""

    direction: Direction
    name: str


class SlotEnergy(NamedTuple):
    """Metered import and export of one slot."""

    start_s: int
    import_wh: int
    export_wh: int
    quality: Quality


def energy_of(
    start_s: int, before: Mapping[Register, Edge], after: Mapping[Register, Edge], *, silent: bool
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
    for register, edge in after.items():
        # Each total is rounded, not each difference: so the slots of a day add up to the register.
        first = before[register].total_milliwh // MILLIWH_PER_WH
        sums[register.direction] += edge.total_milliwh // MILLIWH_PER_WH - first
    unsure = [edge.estimated or edge.lost for edge in after.values()]
    unsure += [edge.estimated for edge in before.values()]
    quality = Quality.ESTIMATED if silent or any(unsure) else Quality.MEASURED
    return SlotEnergy(start_s, sums[Direction.IMPORT], sums[Direction.EXPORT], quality)
