"""What the meter of a simulated home shows: two registers that only rise."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.simulation.runner.metering import registers_wh

if TYPE_CHECKING:
    from gridpact.simulation.runner import DayTrader


@dataclass(frozen=True, slots=True)
class MeterRegisters:
    """What a meter shows at one moment."""

    time_s: int
    """The market's time, seconds UTC."""
    import_wh: int
    """Taken from the grid since the meter was installed."""
    export_wh: int
    """Given to it."""


def register_at(
    trader: DayTrader, row: int, time_s: int, before_wh: tuple[int, int]
) -> MeterRegisters:
    """Add up what a home has taken and given until a time.

    Both registers rest in the first and the last tenth of a slot. So a program that reads them some
    seconds late still finds the energy of each slot.

    Args:
        trader: whose homes have delivered the slots that began before.
        row: of the member.
        time_s: the market's.
        before_wh: what the registers showed before the first slot.
    """
    scenario, profiles = trader.scenario, trader.profiles
    import_wh, export_wh = before_wh
    for index, slot in enumerate(profiles.slots[: trader.delivered]):
        if slot.start_s >= time_s:
            break
        net_wh = int(trader.net_wh[row, index])
        taken, given = registers_wh(scenario.members[row], profiles, row, index, net_wh)
        rest_s = slot.length_s // 10
        rising_s = slot.length_s - 2 * rest_s
        passed_s = min(max(time_s - slot.start_s - rest_s, 0), rising_s)
        import_wh += taken * passed_s // rising_s
        export_wh += given * passed_s // rising_s
    return MeterRegisters(time_s, import_wh, export_wh)
