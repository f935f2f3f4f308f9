"""A battery's estimate of its neighbours in slots whose sums are withheld."""

from datetime import date

from gridpact.community.views.energy.day_table import EXPORT, IMPORT, create_rows, list_slots
from gridpact.community.views.energy_history.battery_days import list_battery_days
from gridpact.community.views.energy_history.visible_days import VisibleDay
from gridpact.operations.agents.battery import BatteryReport, HomeBattery

TIMES = [(hour * 3600, (hour + 1) * 3600) for hour in range(24)]
BATTERY = HomeBattery(capacity_kwh=10, power_kw=5, efficiency_percent=100)


def estimate_day(public_import_wh, unsold_export_wh=0):
    """Return the day of a home that stores 500 Wh at 7:00, and may export at noon."""
    public, own = create_rows(24), create_rows(24)
    for hour, energy_wh in public_import_wh.items():
        public[IMPORT, hour] = energy_wh
    own[EXPORT, 12] = unsold_export_wh
    reports = [BatteryReport(hour * 3600, 50 if hour > 7 else 0) for hour in range(25)]
    day = VisibleDay(date(1970, 1, 1), list_slots(TIMES, public), list_slots(TIMES, own))
    (slots,) = list_battery_days([day], BATTERY, reports)
    return slots


def test_withheld_demand_is_the_lowest_public_sum_unless_the_own_share_refutes_it():
    slots = estimate_day({3: 4000, 7: 6000}, unsold_export_wh=1000)
    assert [slots[hour].demand_wh for hour in (7, 12, 19)] == [6000, 0, 4000]


def test_a_small_stored_surplus_does_not_mean_that_other_plants_meet_all_demand():
    assert estimate_day({7: 6000})[7][:3] == (500, 6000, 500)
    assert estimate_day({7: 300})[7][:3] == (500, 300, 300)
