"""Grid charges and import limits: both paths agree, and a simple computation confirms them."""

from collections import Counter, defaultdict
from dataclasses import replace
from fractions import Fraction

import pytest
from tests.properties.test_baseline import build_pair, draw_street, load, set_plannings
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


def charge_two_areas(scenario, fee_micro_per_kwh, **changes):
    """Put the members alternately into two areas, with a fee between them."""
    members = tuple(
        replace(member, preference=Preference(f"area-{row % 2}", 0, 0))
        for row, member in enumerate(scenario.members)
    )
    charges = GridCharges(0, 0, fee_micro_per_kwh)
    return replace(scenario, members=members, network=None, grid_charges=charges, **changes)


def test_arrays_equal_the_engine_memory_and_gains_include_the_charges(tmp_path):
    cases = Counter()
    # A small charge lets the market change a member's peak.
    street = draw_street(tmp_path, 1, Planning.LOCAL_MARKET)
    cheap = load(street, grid_charges={"capacity_per_kw_month": 0.1})
    for scenario in (*map(draw_charged_scenario, range(4)), cheap):
        compare_paths(scenario, tmp_path)
        for account in run_study(scenario).accounts:
            trade_nano = account.purchases_nano + account.sales_nano + account.fees_nano
            grid_nano = account.grid_import_nano + account.grid_export_nano
            charges_nano = account.location_fees_nano + account.capacity_nano
            assert account.total_nano == trade_nano + grid_nano + charges_nano
            capacity_nano = account.capacity_nano - account.capacity_without_market_nano
            cases["distance" if scenario.network else "regional"] -= account.location_fees_nano
            cases["capacity"] -= account.capacity_nano
            cases["other peak"] += abs(capacity_nano)
    assert set(+cases) == {"distance", "regional", "capacity", "other peak"}


@pytest.mark.parametrize("market", ["auction", "sharing", "bilateral", "requests", "blocks"])
def test_regional_fee_is_paid_on_the_share_of_energy_from_other_areas(market, tmp_path):
    street = load(draw_street(tmp_path, 1, Planning.PLAIN), days=1)
    scenario = charge_two_areas(street, REGIONAL, mechanism=market)
    result = run_scenario(scenario, tmp_path / "run", engine="memory")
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


def build_remote_pair(folder, fee_micro_per_kwh, **changes):
    """Return a seller and a buyer of 24 kWh in different areas, with a price band of 0.19."""
    return charge_two_areas(build_pair(folder, 1, 1), fee_micro_per_kwh, **changes)


@pytest.mark.parametrize(
    ("settlement", "fee", "gain_micro_per_kwh"),
    [
        (Settlement.FIRM, 140_000, 25_000),
        (Settlement.METERED, 140_000, 25_000),
        (Settlement.FIRM, 200_000, 0),
        (Settlement.METERED, 200_000, -10_000),  # Without any bid, it would lose 105,000.
    ],
)
def test_a_buyer_deducts_the_fee_from_its_limit(settlement, fee, gain_micro_per_kwh, tmp_path):
    scenario = build_remote_pair(tmp_path, fee, settlement=settlement)
    compare_paths(scenario, tmp_path)
    assert run_study(scenario).accounts[0].difference_nano == 24_000 * gain_micro_per_kwh


@pytest.mark.parametrize("market", ["bilateral", "requests", "blocks"])
@pytest.mark.parametrize("fee", [140_000, 200_000])
def test_a_buyer_loses_nothing_by_the_fee_in_other_markets(market, fee, tmp_path):
    buyer, _ = run_study(build_remote_pair(tmp_path, fee, mechanism=market)).accounts
    assert buyer.difference_nano >= 0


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
    study = run_study(scenario)
    scenario = set_plannings(scenario, study.homes_without_market)
    alone = run_study(replace(scenario, profiles=profiles, settlement=Settlement.METERED))
    assert [
        (a.baseline_nano + a.final_energy_nano, a.capacity_without_market_nano)
        for a in study.accounts
    ] == [(a.total_nano, a.capacity_nano) for a in alone.accounts]
