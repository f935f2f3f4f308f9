"""The grid operator's allocation: its mapping to readings, and its comparison with the key.

Members pay for what the operator allocated. The community's own allocation only serves as a check.
"""

from typing import TYPE_CHECKING, NamedTuple

import msgspec
import numpy as np

from gridpact.community.member_types import key_of
from gridpact.community.readings.series import ALLOCATED, FED_IN, SHARED, TAKEN, Readings, split
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Energy, Message
from gridpact.energy.metering.profile import ALLOCATIONS, Role
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.calendar import local_text

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import tzinfo

    from gridpact.community.member_types import Member
    from gridpact.energy.metering.types import MeterData
    from gridpact.markets.sharing.rules import SharingRules

DIFFERENCES = "differences.csv"
ROUNDING_WH = 1
"""Difference between two allocations of an interval that rounding to whole Wh explains."""


def map_report(data: MeterData, members: Sequence[Member], zone: tzinfo) -> Readings | None:
    """Return the readings of the grid operator's reports, or None if the files have no allocation.

    Metering points that no member has are included, so that callers can name them.

    Raises:
        InputError: only some files are reports, or energy is higher after sharing than before.
    """
    others = [
        file.path.name
        for file in data.formats
        if not any(rule.role in ALLOCATIONS for rule in file.profile.columns)
    ]
    if not data.has_allocation:
        return None
    if others:
        message = Message(
            "has no allocation, unlike the other files; import reports and meter files separately"
        )
        raise InputError([Problem(others[0], message)])
    rows = {meter: row for row, meter in enumerate(sorted({s.meter for s in data.series}))}
    wh = np.zeros((4, len(rows), len(data.starts_s)), dtype=np.int64)
    flags = np.zeros(wh.shape[1:], dtype=np.uint8)
    registers = {Role.IMPORT: TAKEN, Role.ALLOCATED: ALLOCATED, Role.EXPORT: FED_IN}
    by_role = {(series.meter, series.role): series for series in data.series}
    for series in data.series:
        row, known = rows[series.meter], series.flags < Flag.FILLED
        np.maximum(flags[row], series.flags, out=flags[row])
        # Energy copied from another day was never allocated, so a gap stays zero.
        if series.role in registers:
            wh[registers[series.role], row] = series.energy_wh * known
        elif series.role is Role.SURPLUS and (export := by_role.get((series.meter, Role.EXPORT))):
            known &= export.flags < Flag.FILLED
            wh[SHARED, row] = (export.energy_wh - series.energy_wh) * known
            if (negative := wh[SHARED, row] < 0).any():
                text = Message(
                    "The surplus exceeds the generation at {time}. Ask the grid operator for a "
                    "corrected report.",
                    time=local_text(int(data.starts_s[negative.argmax()]), zone),
                )
                raise InputError([Problem(series.origin, text)])
        elif series.role is Role.RESIDUAL and (drawn := by_role.get((series.meter, Role.IMPORT))):
            known &= drawn.flags < Flag.FILLED
            wh[ALLOCATED, row] = (drawn.energy_wh - series.energy_wh) * known
            if (negative := wh[ALLOCATED, row] < 0).any():
                text = Message(
                    "The consumption after sharing exceeds that before sharing at {time}. Ask the "
                    "grid operator for a corrected report.",
                    time=local_text(int(data.starts_s[negative.argmax()]), zone),
                )
                raise InputError([Problem(series.origin, text)])
    spellings = {key_of(held.point): held.point for member in members for held in member.holdings}
    points = [spellings.get(key_of(meter), meter) for meter in rows]
    return Readings(points, data.days, data.first_slots, data.starts_s, wh, flags, stated=True)


def describe_excess(data: MeterData, zone: tzinfo) -> Iterator[Message]:
    """Name the metering points that were allocated more energy than they consumed."""
    imports = {series.meter: series for series in data.series if series.role is Role.IMPORT}
    for series in data.series:
        if series.role is Role.ALLOCATED and (drawn := imports.get(series.meter)):
            known = np.maximum(series.flags, drawn.flags) < Flag.FILLED
            excess_wh = (series.energy_wh - drawn.energy_wh) * known
            if (is_excess := excess_wh > ROUNDING_WH).any():
                yield Message(
                    "The allocation of {point} exceeds its consumption by {energy}, first at "
                    "{time}. Ask the grid operator for corrected values.",
                    point=series.meter,
                    energy=Energy(int(excess_wh[is_excess].sum())),
                    time=local_text(int(data.starts_s[is_excess.argmax()]), zone),
                )


class Difference(NamedTuple):
    """An interval in which the operator's allocation differs from that of the community's key."""

    start: str
    point: str
    operator_wh: int
    computed_wh: int


def differences(readings: Readings, rules: SharingRules, zone: tzinfo) -> Iterator[Difference]:
    """Allocate a report's energy by the community's rules, and yield the differences."""
    # The report already reflects the dates and factors of participation.
    rules = msgspec.structs.replace(rules, participations=[])
    taken, allocated, fed_in, _ = readings.wh
    computed, _ = split(rules, readings.points, readings.starts_s, taken, fed_in)
    differs = np.abs(computed - allocated) > ROUNDING_WH
    for slot in np.flatnonzero(differs.any(axis=0)).tolist():
        start = local_text(int(readings.starts_s[slot]), zone)
        for row in np.flatnonzero(differs[:, slot]).tolist():
            operator_wh, computed_wh = int(allocated[row, slot]), int(computed[row, slot])
            yield Difference(start, readings.points[row], operator_wh, computed_wh)
