"""Warnings about storages that ended a day below their target."""

from typing import TYPE_CHECKING

from gridpact.core.text.amounts import counted
from gridpact.core.units import MICRO_PER_CURRENCY, UWH_PER_KWH
from gridpact.markets.microgrid.settings import storage_of
from gridpact.simulation.scenario.homes import list_member_days
from gridpact.simulation.scenario.setting_effects import MISSED_TARGET

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.markets.microgrid.outcome import MicrogridSlot
    from gridpact.markets.microgrid.simulated.days import Data

TOLERANCE_PERCENT = 1
"""Share of its capacity by which a storage may miss, since the last slot's forecast can be off."""


def list_missed_targets(data: Data, slots: Sequence[MicrogridSlot]) -> Iterator[str]:
    """Yield a warning for each microgrid whose storage ended a day below its target."""
    scenario = data.scenario
    penalty = data.bargain_prices.end_micro_per_kwh / MICRO_PER_CURRENCY
    day_ends = {day: end for day, (_, end) in enumerate(data.profiles.days) if end <= len(slots)}
    for row, member in enumerate(scenario.members):
        storage = storage_of(member, scenario.slot_length_s)
        tolerance_uwh = storage.content_max_uwh * TOLERANCE_PERCENT // 100
        ends = (day_ends[day] for day in list_member_days(scenario, member) if day in day_ends)
        gaps_uwh = (storage.content_end_uwh - slots[end - 1].content_uwh[row] for end in ends)
        if missed_uwh := [uwh for uwh in gaps_uwh if uwh > tolerance_uwh]:
            yield (
                f"{member.participant_id}: its storage{MISSED_TARGET}on "
                f"{counted(len(missed_uwh), 'day')}, by up to {max(missed_uwh) / UWH_PER_KWH:.2f} "
                f"kWh; it charges only green energy, and for at most the penalty of {penalty:g} "
                f"{scenario.currency} per kWh; lower the target, or raise end_micro_per_kwh"
            )
