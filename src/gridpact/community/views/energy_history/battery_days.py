"""The past days from which a battery plans in a sharing community.

A plan shows the demand that it expects, so it uses only what the member may see.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from gridpact.community.views.energy.types import Slot, SlotQuality
from gridpact.community.views.energy_history.visible_days import VisibleDay
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.operations.agents.battery import BatteryReport, BatterySize
from gridpact.operations.agents.battery_history import PastSlot, measure_battery_wh


def list_battery_days(
    days: Sequence[VisibleDay], battery: BatterySize, reports: Sequence[BatteryReport]
) -> Iterator[list[PastSlot]]:
    """Yield the days of 24 hours that have readings and reports throughout."""
    for day in days:
        if sum(own.end_s - own.start_s for own in day.own) != SECONDS_PER_DAY:
            continue
        public = {slot.start_s: slot for slot in day.public}
        slots = []
        for own in day.own:
            battery_wh = measure_battery_wh(battery, reports, own.start_s, own.end_s)
            if battery_wh is None or own.quality is SlotQuality.ESTIMATED:
                break
            slots.append(_estimate_neighbours(own, public.get(own.start_s), battery_wh))
        else:
            yield slots


def _estimate_neighbours(own: Slot, public: Slot | None, battery_wh: int) -> PastSlot:
    """Fill in withheld sums from the shares that the member sold and bought, as if pro rata."""
    surplus_wh = own.export_wh - own.import_wh + battery_wh
    demand_wh = max(public.import_wh if public else 0, own.import_wh, own.sold_wh)
    supply_wh = max(public.export_wh if public else 0, own.export_wh)
    is_supply_withheld = public is None or not public.export_wh
    if is_supply_withheld and own.import_wh:
        supply_wh = max(supply_wh, demand_wh * own.bought_wh // own.import_wh)
    elif is_supply_withheld and surplus_wh > 0 and not own.export_wh:
        supply_wh = demand_wh  # The sun shines, so a few other plants may have met all demand.
    if own.sold_wh < own.export_wh:
        # This also leaves out the demand that a key with fixed shares does not serve.
        demand_wh = supply_wh * own.sold_wh // own.export_wh
    return PastSlot(surplus_wh, max(0, demand_wh - own.import_wh), supply_wh - own.export_wh)
