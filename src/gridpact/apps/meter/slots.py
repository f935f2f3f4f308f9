"""Energy of a slot, from what each register had counted at its start and at its end."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from typing import NamedTuple

from gridpact.apps.meter.registers import MILLIWH_PER_WH, Edge
from gridpact.core.model import Quality


class Direction(StrEnum):
    """Which way energy passed the meter."""

    IMPORT = "import"
    EXPORT = "export"


class Register(NamedTuple):
    """One of a meter's registers, such as the night tariff of what it took."""

    direction: Direction
    name: str


class SlotEnergy(NamedTuple):
    """What passed the meter in one slot."""

    start_s: int
    import_wh: int
    export_wh: int
    quality: Quality


def energy_of(
    start_s: int, before: Mapping[Register, Edge], after: Mapping[Register, Edge], *, silent: bool
) -> SlotEnergy | None:
    """Add up what all registers counted in a slot; None where one began in the middle of it.

    Args:
        start_s: of the slot.
        before: what the registers had counted when it began.
        after: the same when it ended.
        silent: whether there is another register, not heard since. It counts as if it stood still;
            when it is heard again the slot is computed anew.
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
