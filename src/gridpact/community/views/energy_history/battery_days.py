"""The past days from which a battery plans.

A plan shows the demand that it expects, so it uses only what the member may see.
"""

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
        surpluses_wh = []
        for own in day.own:
            battery_wh = measure_battery_wh(battery, reports, own.start_s, own.end_s)
            if battery_wh is None or own.quality is SlotQuality.ESTIMATED:
                break
            surpluses_wh.append(own.export_wh - own.import_wh + battery_wh)
        else:
            # A few neighbours need what they once bought that day, or about as much as this home.
            needed_wh = sum(max(0, -wh) for wh in surpluses_wh) // len(surpluses_wh)
            # An evening's sum is withheld once batteries cover their homes, but the others still
            # import. The day's lowest public sum is the nearest to a withheld one.
            lowest_wh = min((slot.import_wh for slot in day.public if slot.import_wh), default=0)
            usual_wh = max(needed_wh, lowest_wh, *(own.sold_wh for own in day.own))
            yield [
                _estimate_neighbours(own, public.get(own.start_s), surplus_wh, usual_wh)
                for own, surplus_wh in zip(day.own, surpluses_wh, strict=True)
            ]


def _estimate_neighbours(
    own: Slot, public: Slot | None, surplus_wh: int, usual_wh: int
) -> PastSlot:
    """Fill in withheld sums from the shares that the member sold and bought, as if pro rata.

    Args:
        usual_wh: the neighbours' demand to assume without any sum. A battery that follows the
            meter sells nothing at night, and so would never learn that anybody buys then.
    """
    demand_wh = max(public.import_wh if public else 0, own.import_wh, own.sold_wh)
    supply_wh = max(public.export_wh if public else 0, own.export_wh)
    is_supply_withheld = public is None or not public.export_wh
    if is_supply_withheld and not (public and public.import_wh):
        demand_wh = max(demand_wh, own.import_wh + usual_wh)
    if is_supply_withheld and own.import_wh:
        supply_wh = max(supply_wh, demand_wh * own.bought_wh // own.import_wh)
    elif is_supply_withheld and surplus_wh > 0 and not own.export_wh:
        # The sun shines, so the few other plants may export about as much as this one stores.
        supply_wh = min(demand_wh, surplus_wh)
    if own.sold_wh < own.export_wh:
        # This also leaves out the demand that a key with fixed shares does not serve.
        demand_wh = supply_wh * own.sold_wh // own.export_wh
    return PastSlot(surplus_wh, max(0, demand_wh - own.import_wh), supply_wh - own.export_wh)
