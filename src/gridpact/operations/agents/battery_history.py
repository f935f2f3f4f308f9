"""A member's past days as they would have been without its battery.

The meter shows the home and its battery together. The change of the reported state of charge gives
the battery's part, so a forecast does not mistake earlier plans for the home's habits.
"""

from bisect import bisect_left
from collections.abc import Sequence
from typing import NamedTuple

from gridpact.core.units import PERMILLE, WH_PER_KWH
from gridpact.operations.agents.battery import REPORT_AGE_MAX_S, BatteryReport, BatterySize


class PastSlot(NamedTuple):
    """A home and its neighbours in a settled slot."""

    surplus_wh: int
    """The home's net energy without its battery; positive for a surplus."""
    demand_wh: int
    """Import of all other members; `supply_wh` is their export."""
    supply_wh: int
    price_permille: int = PERMILLE // 2
    """Position of the local price in the price band, which carries over to other tariffs."""


def measure_battery_wh(
    battery: BatterySize, reports: Sequence[BatteryReport], start_s: int, end_s: int
) -> int | None:
    """Return the energy that a battery took, negative if it gave; None in a gap of the reports."""
    before, after = _interpolate_permille(reports, start_s), _interpolate_permille(reports, end_s)
    if before is None or after is None:
        return None
    change_wh = (after - before) * battery.capacity_kwh * WH_PER_KWH / PERMILLE
    efficiency = battery.efficiency_percent / 100
    return round(change_wh / efficiency if change_wh > 0 else change_wh * efficiency)


def _interpolate_permille(reports: Sequence[BatteryReport], at_s: int) -> float | None:
    index = bisect_left(reports, at_s, key=lambda report: report.at_s)
    if index == len(reports):
        return None
    before, after = reports[max(0, index - 1)], reports[index]
    if after.at_s == at_s:
        return after.charge_permille
    if index == 0 or max(at_s - before.at_s, after.at_s - at_s) > REPORT_AGE_MAX_S:
        return None
    part = (at_s - before.at_s) / (after.at_s - before.at_s)
    return before.charge_permille + part * (after.charge_permille - before.charge_permille)
