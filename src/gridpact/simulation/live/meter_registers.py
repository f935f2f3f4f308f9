"""The cumulative import and export registers of a simulated home's meter."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.simulation.runner.metering import registers_wh

if TYPE_CHECKING:
    from gridpact.simulation.runner import DayTrader


@dataclass(frozen=True, slots=True)
class MeterRegisters:
    """Register values of a meter at one time."""

    time_s: int
    """Market time, in Unix seconds."""
    import_wh: int
    """Energy imported since the meter was installed."""
    export_wh: int
    """Energy exported since the meter was installed."""


def register_at(
    trader: DayTrader, row: int, time_s: int, before_wh: tuple[int, int]
) -> MeterRegisters:
    """Return a home's cumulative import and export at a given time.

    Both registers are constant during the first and last tenth of a slot, so a program that reads
    them a few seconds late still gets the exact energy of each slot.

    Args:
        trader: has simulated the slots that started before `time_s`.
        row: index of the member.
        time_s: market time.
        before_wh: register values before the first slot.
    """
    scenario, profiles = trader.scenario, trader.profiles
    import_wh, export_wh = before_wh
    for index, slot in enumerate(profiles.slots[: trader.delivered]):
        if slot.start_s >= time_s:
            break
        net_wh = int(trader.net_wh[row, index])
        slot_import_wh, slot_export_wh = registers_wh(
            scenario.members[row], profiles, row, index, net_wh
        )
        rest_s = slot.length_s // 10
        rising_s = slot.length_s - 2 * rest_s
        elapsed_s = min(max(time_s - slot.start_s - rest_s, 0), rising_s)
        import_wh += slot_import_wh * elapsed_s // rising_s
        export_wh += slot_export_wh * elapsed_s // rising_s
    return MeterRegisters(time_s, import_wh, export_wh)
