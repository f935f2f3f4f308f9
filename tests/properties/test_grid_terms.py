"""Grid charges and import limits: both paths agree, and a simple computation confirms them."""

from collections import Counter, defaultdict
from dataclasses import replace
from fractions import Fraction

import pytest
from tests.properties.test_studies import BATTERY_HOME, compare_paths, draw_scenario

from gridpact.core.model import LineKind, Settlement, VehiclePattern
from gridpact.core.model.assets import DailyWindow, Planning
from gridpact.core.model.devices import HeatPump
from gridpact.core.model.grid_terms import GridCharges, ImportLimit
from gridpact.core.model.preferences import Preference
from gridpact.simulation.agents.fleet import Fleet
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.study import run_study

REGIONAL = 29_001
WEEK = frozenset(range(7))
CAR = VehiclePattern(
    name="car",
    capacity_wh=60_000,
    charge_w=11_000,
    charge_permille=950,
    discharge_w=3000,
    discharge_permille=950,
    at_home=DailyWindow(WEEK, 17 * 60, 7 * 60),
    arrival_wh=5000,
    needed_wh=55_000,
)
HOME = replace(
    BATTERY_HOME,
    battery=replace(BATTERY_HOME.battery, charge_w=5000, allow_grid_charging=True),
    vehicles=(CAR,),
    heat_pump=HeatPump(power_w=5000),
)


def draw_charged_scenario(seed):
    scenario = draw_scenario(seed, (4 * 3600,))
    plannings = list(Planning)
    members = tuple(
        replace(
            member,
            preference=Preference(f"area-{row % 2}", 0, 0),
            home=member.home if row > 1 else replace(HOME, planning=plannings[(seed + row) % 4]),
        )
        for row, member in enumerate(scenario.members)
    )
    limits = (
        ImportLimit(DailyWindow(WEEK, 16 * 60, 24 * 60), power_w=500),
        ImportLimit(DailyWindow(WEEK, 20 * 60, 8 * 60), announced=False, power_w=1000),
    )
    charges = GridCharges(4_123_457, 100_003 if scenario.network else 0, REGIONAL)
    return replace(scenario, members=members, grid_charges=charges, import_limits=limits)


def test_arrays_equal_the_engine_memory_and_gains_include_the_charges(tmp_path):
    cases = Counter()
    for seed in (0, 1, 2, 3, 6):  # In the last, the market changes a member's peak.
        scenario = draw_charged_scenario(seed)
        compare_paths(scenario, tmp_path)
        plain = run_study(replace(scenario, grid_charges=None)).accounts
        for account, before in zip(run_study(scenario).accounts, plain, strict=True):
            capacity_nano = account.capacity_nano - account.capacity_without_market_nano
            change_nano = account.location_fees_nano + capacity_nano
            assert account.difference_nano == before.difference_nano + change_nano
            cases["distance" if scenario.network else "regional"] -= account.location_fees_nano
            cases["capacity"] -= account.capacity_nano
            cases["other peak"] += abs(capacity_nano)
    assert set(+cases) == {"distance", "regional", "capacity", "other peak"}


@pytest.mark.parametrize("market", ["auction", "sharing", "bilateral", "requests", "blocks"])
def test_regional_fee_is_paid_on_the_share_of_energy_from_other_areas(market, tmp_path):
    result = run_scenario(
        replace(draw_charged_scenario(0), mechanism=market, gates=0), tmp_path, engine="memory"
    )
    slots = defaultdict(Counter)
    for paper in (*result.bills, *result.credits):
        for line in paper.lines:
            sign = {LineKind.PURCHASE: 1, LineKind.SALE: -1}.get(line.kind, 0)
            sign *= -1 if line.correction < 0 else 1
            slots[line.slot_start_s][paper.participant_id] += sign * line.energy_wh
    areas = {member.participant_id: member.preference.area for member in result.scenario.members}
    expected_nano = Counter()
    for net_wh in slots.values():
        assert net_wh.total() == 0
        sold_wh = -net_wh
        for buyer, bought_wh in (+net_wh).items():
            far_wh = sum(wh for seller, wh in sold_wh.items() if areas[seller] != areas[buyer])
            expected_nano[buyer] += REGIONAL * bought_wh * Fraction(far_wh, sold_wh.total())
    assert expected_nano.total() > 0
    for account in accounts_of(result):
        rounding_nano = expected_nano[account.participant_id] + account.location_fees_nano
        assert 0 <= rounding_nano <= account.bought_wh


def test_no_slot_exceeds_a_limit_with_or_without_the_market(monkeypatch):
    deliver, rooms_wh = Fleet.deliver, []

    def deliver_and_check(fleet, *energies):
        start_s, flows = fleet.slots[fleet.number].start_s, deliver(fleet, *energies)
        # Three devices may draw 2.5 times the limit of one. The run is in summer time.
        power_w = {16: 500, 20: 500, 0: 1000, 4: 1000}.get((start_s // 3600 + 2) % 24)
        drawn_wh = flows.vehicle_charged_wh + flows.charged_wh + flows.heat_pump_wh
        for row, home in enumerate(fleet.homes):
            if power_w and home.home.heat_pump:
                rooms_wh.append(10 * power_w - min(drawn_wh[row], -flows.net_wh[row]))
        return flows

    monkeypatch.setattr(Fleet, "deliver", deliver_and_check)
    for seed in (2, 5, 8, 11):
        assert run_study(draw_charged_scenario(seed)).homes["missing_wh"].sum() > 0
    assert min(rooms_wh) == 0


@pytest.mark.parametrize("seed", [1, 3])
def test_total_without_the_market_equals_that_of_an_independent_run(seed):
    scenario = draw_charged_scenario(seed)
    prices = [
        replace(slot, network_fee_micro_per_kwh=1_000_000) for slot in scenario.profiles.prices
    ]
    profiles = replace(scenario.profiles, prices=tuple(prices))
    alone = run_study(replace(scenario, profiles=profiles, settlement=Settlement.METERED))
    assert [
        (a.baseline_nano, a.capacity_without_market_nano) for a in run_study(scenario).accounts
    ] == [(a.total_nano, a.capacity_nano) for a in alone.accounts]
