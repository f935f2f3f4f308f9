"""A real battery leaves the meter only if that pays over the past days."""

import numpy as np
import pytest

from gridpact.operations.agents.battery import BatteryReport, HomeBattery
from gridpact.operations.agents.battery_history import measure_battery_wh
from gridpact.operations.agents.cautious_schedule import (
    Cases,
    Situation,
    SlotTerms,
    schedule_cautiously,
)
from gridpact.operations.agents.controller import Mode
from gridpact.operations.agents.slot_costs import SlotMarket
from gridpact.operations.agents.storage import storage_of

BATTERY = HomeBattery(capacity_kwh=2, power_kw=2)
STORAGE = storage_of(BATTERY.build_battery(), 3600)


def plan_first_slot(days_wh, *, is_full=True, demand_wh=0, cents=32, limits_wh=(0, 9000)):
    """Plan three slots, of which the first has the given neighbours' demand and retail price."""
    zeros = np.zeros_like(days_wh)
    margin, demand = zeros + 95_000, zeros + np.array([demand_wh, 0, 0])
    terms = [SlotTerms(SlotMarket(c * 10_000, 80_000, None), *limits_wh) for c in (cents, 32, 32)]
    cases = Cases(np.array(days_wh), demand, zeros, margin, margin)
    return schedule_cautiously(Situation(STORAGE, STORAGE.max_uwh * is_full, terms, cases))[0]


@pytest.mark.parametrize(("needy_days", "mode"), [(1, Mode.DISCHARGE), (4, Mode.FOLLOW)])
def test_energy_is_sold_only_if_the_home_seldom_needs_it(needy_days, mode):
    days_wh = [[0, -2000 * (day < needy_days), 5000] for day in range(12)]
    assert plan_first_slot(days_wh, demand_wh=9000).mode == mode


@pytest.mark.parametrize(("demand_wh", "sold_wh"), [(0, 0), (600, 300), (9000, 500)])
def test_a_sale_keeps_within_the_demand_and_the_export_limit(demand_wh, sold_wh):
    slot = plan_first_slot([[0, 0, 5000]] * 5, demand_wh=demand_wh, limits_wh=(0, 500))
    assert slot.net_wh == sold_wh


def test_a_cheap_slot_spares_the_battery_and_charges_it_if_allowed():
    days_wh = [[-500, -2000, -2000]] * 5
    assert plan_first_slot(days_wh, cents=20)[:2] == (Mode.HOLD, 0)
    assert plan_first_slot(days_wh, cents=20, is_full=False).mode == Mode.FOLLOW
    slot = plan_first_slot(days_wh, cents=20, is_full=False, limits_wh=(1500, 0))
    assert slot[:3] == (Mode.CHARGE, 1000, -1500)


@pytest.mark.parametrize(
    ("span_s", "energy_wh"),
    [((100, 500), 1000), ((900, 1800), -950), ((0, 900), None), ((1800, 2700), None)],
)
def test_reports_give_the_energy_at_the_terminals_except_in_gaps(span_s, energy_wh):
    reports = [BatteryReport(*pair) for pair in ((100, 0), (900, 950), (1800, 450), (9000, 0))]
    assert measure_battery_wh(BATTERY, reports, *span_s) == energy_wh
