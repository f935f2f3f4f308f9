"""Each reported gain equals the difference of two independent runs, in bills and final energy.

The second run is a complete one on a ledger, in an auction whose network fee forbids all trade. It
takes only each home's choice of controller from the paired run.
"""

import datetime as dt
from dataclasses import replace

import numpy as np
import polars as pl
import pytest
from tests.support.searches import search, sized

import gridpact
from gridpact.apps.api.runs import choose_scenario
from gridpact.core.model import Forecasting, Settlement
from gridpact.core.model.assets import Planning
from gridpact.simulation.comparison.metrics import market_day
from gridpact.simulation.reports.baseline import AGAINST_PLAIN, collect_baseline_facts
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.member.page import MemberPages
from gridpact.simulation.reports.summary import run_json
from gridpact.simulation.runner import baseline
from gridpact.simulation.scenario import load_profiles
from gridpact.simulation.study import ARRAYS, run_study, summarize_run

pytestmark = pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")

SLOT_HOURS, DAYS, HISTORY_DAYS = 3, 2, 7
TARIFF = {"retail": 0.32, "feed_in": 0.08, "network_fee": 0.05}
BATTERY = {"capacity_wh": 30_000, "charge_w": 3_000, "discharge_w": 3_000}
BOILER = {"name": "boiler", "energy_wh": 6_000, "power_w": 2_000, "from": "00:00", "to": "18:00"}
CAR = {"name": "car", "capacity_wh": 60_000, "charge_w": 11_000, "from": "09:00", "to": "06:00"}


def write_cable(folder):
    """Write a grid in which the bus `far` can export about 9 kW."""
    (folder / "buses.csv").write_text("bus,vn_kv\nnear,0.4\nfar,0.4\n")
    (folder / "lines.csv").write_text(
        "line,from_bus,to_bus,length_km,r_ohm_per_km,x_ohm_per_km,max_i_ka\n"
        "cable,near,far,0.8,0.642,0.083,0.142\n"
    )
    (folder / "external_grids.csv").write_text("external_grid,bus\nsource,near\n")
    return {"reference": f"csv:{folder}", "vm_max_pu": 1.03}


def draw_street(folder, seed, planning):
    """Draw three sellers behind a weak cable and three buyers, with all kinds of devices."""
    rng = np.random.default_rng(seed)
    hours = np.arange(0, 24 * (HISTORY_DAYS + DAYS), SLOT_HOURS)
    start = dt.datetime(2025, 3, 1, tzinfo=dt.UTC)
    is_sunny = (hours % 24 >= 9) & (hours % 24 < 15)

    def draw_kwh(low_kw, high_kw):
        return rng.uniform(low_kw, high_kw, len(hours)).round(2) * SLOT_HOURS

    columns = {"time": [start + dt.timedelta(hours=int(hour)) for hour in hours]}
    columns |= {f"pv{n}": draw_kwh(4, 9) * is_sunny for n in range(3)}
    columns |= {f"load{n}": draw_kwh(0.1, 1) for n in range(5)} | {"shop": draw_kwh(5, 14)}
    plans = {"planning": planning.name.lower()}
    boiler = BOILER | {"interruptible": False}
    car = CAR | {"needed_wh": 48_000, "distance_km": 40}
    far = [
        {"id": "plant", "pv": "pv0", "load": "load0"},
        {"id": "battery", "pv": "pv1", "load": "load1", "battery": BATTERY} | plans,
        {"id": "limited", "pv": "pv2", "load": "load2", "export_max_w": 5_000} | plans,
    ]
    near = [
        {"id": "boiler", "load": "load3", "deferrable": [boiler]} | plans,
        {"id": "car", "load": "load4", "vehicle": [car], "heat_pump": {}} | plans,
        {"id": "shop", "load": "shop"},
    ]
    return {
        "version": 1,
        "name": "street",
        "seed": seed,
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": dt.date(2025, 3, 1 + HISTORY_DAYS),
        "days": DAYS,
        "slot_length_s": SLOT_HOURS * 3600,
        "tariff": TARIFF,
        "profiles": {"frame": pl.DataFrame(columns), "unit": "kwh"},
        "network": write_cable(folder),
        "metering": {"late_permille": 100},
        "participant": [m | {"bus": "far"} for m in far] + [m | {"bus": "near"} for m in near],
    }


def load(street, **tables):
    scenario = choose_scenario(street | tables, days=None, seed=None)
    return replace(scenario, profiles=load_profiles(scenario))


def set_registers(scenario, name):
    members = (replace(m, registers=m.participant_id == name) for m in scenario.members)
    return replace(scenario, members=tuple(members))


def set_plannings(scenario, homes):
    """Give each home the planning that a table `homes` names."""
    names = dict(homes.select("participant", "planning").iter_rows())
    members = (
        replace(m, home=replace(m.home, planning=Planning[names[m.participant_id].upper()]))
        if m.participant_id in names
        else m
        for m in scenario.members
    )
    return replace(scenario, members=tuple(members))


def run_without_market(street, market, **changes):
    scenario = set_registers(load(street), "plant")
    scenario = set_plannings(scenario, summarize_run(market.result).homes_without_market)
    tariff = replace(scenario.tariff, network_fee_micro_per_kwh=300_000)
    result = gridpact.run(replace(scenario, tariff=tariff, **changes), engine="memory")
    assert result.slots["traded_wh"].sum() == 0
    return result


def by_member(result, column):
    return dict(result.members.select("participant", column).iter_rows())


def value_final_energy(market, alone):
    """Return by member the value of the energy left beyond the other run's, at the mean tariff."""
    last_day = market.slots.filter(pl.col("billing_day") == pl.col("billing_day").max())
    prices = [*last_day["retail_micro_per_kwh"], *last_day["feed_in_micro_per_kwh"]]
    values_nano = dict.fromkeys(market.members["participant"], 0)
    for sign, run in ((1, market), (-1, alone)):
        for home in run.result.homes:
            left_wh = home.stored_left_wh - home.unfinished_wh
            values_nano[home.participant_id] += sign * left_wh * (sum(prices) // len(prices))
    return values_nano


def check_gains(market, alone):
    """Assert that every figure of a run on its paired run is that of the independent run."""
    with_nano, without_nano = by_member(market, "total_nano"), by_member(alone, "total_nano")
    final_nano = value_final_energy(market, alone)
    gains_nano = {
        name: with_nano[name] - without_nano[name] + final_nano[name] for name in with_nano
    }
    assert by_member(market, "final_energy_nano") == final_nano
    assert by_member(market, "difference_nano") == gains_nano
    assert market_report(market.result).gains_nano() == gains_nano
    is_last_day = market.bills["billing_day"] == market.bills["billing_day"].max()
    daily_nano = alone.bills["to_pay_nano"] - market.bills["to_pay_nano"]
    daily_nano += is_last_day * pl.Series(
        [final_nano[name] for name in market.bills["participant"]]
    )
    assert market.bills["difference_nano"].to_list() == daily_nano.to_list()
    assert by_member(market, "spilled_without_market_wh") == by_member(alone, "spilled_wh")
    assert market.members["spilled_wh"].sum() == market.slots["spilled_wh"].sum()
    assert market.slots["net_without_market_wh"].equals(alone.slots["metered_net_wh"])
    assert market.result.homes_without_market == alone.result.homes
    summary, gains = run_json(market.result, None), market.result.gains
    assert summary["baseline"]["difference_nano"] == sum(gains_nano.values())
    assert gains.seller_baseline_nano == alone.result.gains.seller_income_nano
    assert gains.buyer_baseline_nano == alone.result.gains.buyer_cost_nano


@search
@pytest.mark.parametrize("planning", Planning)
def test_gains_in_an_order_book_are_the_difference_of_two_runs(planning, tmp_path):
    street = draw_street(tmp_path, int(planning), planning)
    street["grid_charges"] = {"capacity_per_kw_month": 4.0, "distance_per_ohm": 0.01}
    street["agents"] = {"peak_premium": 0.1}
    settlements = ("metered", "firm")
    for settlement in sized([settlements[planning % 2]], settlements):
        scenario = set_registers(load(street, market={"settlement": settlement}), "plant")
        market = gridpact.run(scenario, engine="memory")
        alone = run_without_market(street, market)
        check_gains(market, alone)
        assert {"plant", "battery"} <= set(market.result.changed_members)
        assert market.slots["curtailed_wh"].sum() > 0
        study, expected = run_study(scenario), summarize_run(market.result)
        assert study.engine == ARRAYS
        assert study.accounts == expected.accounts
        assert study.sum_tables().equals(expected.sum_tables())
        assert study.import_peak_without_market_w == summarize_run(alone.result).import_peak_w


@pytest.mark.parametrize(
    ("mechanism", "planning", "changed"),
    [
        ("blocks", Planning.SELF_CONSUMPTION, "boiler"),
        ("requests", Planning.ARBITRAGE, "boiler"),
        ("bilateral", Planning.SELF_CONSUMPTION, "plant"),
        ("sharing", Planning.LOCAL_MARKET, "car"),
    ],
)
def test_gains_in_other_markets_are_the_difference_of_two_runs(
    mechanism, planning, changed, tmp_path
):
    street = draw_street(tmp_path, 11, planning)
    scenario = set_registers(load(street), "plant")
    market = gridpact.run(scenario, market=mechanism, engine="memory")
    # Members of a sharing community place no orders, and are simulated without forecast errors.
    changes = {"forecasting": Forecasting.CERTAIN} if mechanism == "sharing" else {}
    check_gains(market, run_without_market(street, market, **changes))
    assert changed in market.result.changed_members


@pytest.mark.parametrize("planning", [Planning.SELF_CONSUMPTION, Planning.ARBITRAGE])
def test_unsold_energy_changes_no_battery(planning, tmp_path):
    street = draw_street(tmp_path, 1, planning)
    street["network"]["vm_max_pu"] = 1.2
    street["participant"].pop()  # Without the shop, much of the surplus finds no buyer.
    scenario = set_registers(load(street, market={"settlement": "firm"}), "plant")
    market = gridpact.run(scenario, engine="memory")
    assert market.slots["curtailed_wh"].sum() == 0
    assert "battery" not in market.result.changed_members
    check_gains(market, run_without_market(street, market))


def test_nothing_is_simulated_twice_if_the_market_changes_nothing(tmp_path, monkeypatch):
    street = draw_street(tmp_path, 5, Planning.SELF_CONSUMPTION)
    for member in street["participant"][3:5]:  # Only the boiler and the car can be shifted.
        member["planning"] = "plain"
    street["network"]["vm_max_pu"] = 1.2
    monkeypatch.setattr(baseline, "Population", None)
    study = run_study(load(street))
    assert study.slots["traded_wh"].sum() > 0
    assert study.slots["net_without_market_wh"].equals(study.slots["metered_net_wh"])
    assert all(account.baseline_nano == account.at_tariffs_nano for account in study.accounts)


def draw_misleading_street(folder, planning):
    """Return a street whose boiler waits for a sun that shone only before the run."""
    street = draw_street(folder, 1, planning)
    night = {"days": "all", "from": "00:00", "to": "03:00", "retail": 0.2}
    street["tariff"] = TARIFF | {"window": [night]}
    sun = pl.col("pv0") * (pl.col("time").dt.date() < street["first_day"])
    street["profiles"]["frame"] = street["profiles"]["frame"].with_columns(sun=sun)
    street["participant"][3]["pv"] = "sun"
    return street


def test_only_a_home_whose_planner_loses_is_measured_against_plain(tmp_path):
    street = draw_misleading_street(tmp_path, Planning.SELF_CONSUMPTION)
    market = gridpact.run(load(street), engine="memory")
    study = run_study(load(street))
    plain = run_study(load(draw_misleading_street(tmp_path, Planning.PLAIN)))
    own, others = ({a.participant_id: a.baseline_nano for a in s.accounts} for s in (study, plain))
    assert own == by_member(market, "without_market_nano")
    saved_nano = DAYS * 6_000 * (320_000 - 200_000)
    assert own["boiler"] == others["boiler"]
    assert own["boiler"] == by_member(market, "at_tariffs_nano")["boiler"] + saved_nano
    assert own["car"] > others["car"]
    assert run_json(market.result, None)["baseline"]["plain_homes"] == 1
    assert [s.sum_tables()["plain_homes"].item() for s in (study, plain)] == [1, 0]
    pages = MemberPages(market.result)
    assert [AGAINST_PLAIN in pages.page(name) for name in ("boiler", "car")] == [True, False]


def build_pair(folder, pv_kw, load_kw):
    """Return a seller behind the cable and a buyer, with constant power."""
    street = draw_street(folder, 1, Planning.SELF_CONSUMPTION)
    constant = {"pv0": float(pv_kw * SLOT_HOURS), "shop": float(load_kw * SLOT_HOURS)}
    frame = street["profiles"]["frame"].select("time", **constant)
    members = [
        {"id": "seller", "pv": "pv0", "bus": "far"},
        {"id": "buyer", "load": "shop", "bus": "near"},
    ]
    profiles = {"frame": frame, "unit": "kwh"}
    return load(street, profiles=profiles, participant=members, metering={}, days=1)


@pytest.mark.parametrize("with_registers", ["seller", "nobody"])
def test_curtailed_energy_is_spilled_and_not_shared(with_registers, tmp_path):
    market = gridpact.run(
        set_registers(build_pair(tmp_path, 12, 12), with_registers), engine="memory"
    )
    slots = market.slots
    assert (slots["curtailed_wh"] > 0).all()
    assert (slots["traded_wh"] == slots["pv_wh"] - slots["curtailed_wh"]).all()
    assert by_member(market, "spilled_wh") == {"buyer": 0, "seller": slots["curtailed_wh"].sum()}
    assert market.violations.is_empty()


def test_a_seller_that_loses_by_curtailment_sees_both_figures(tmp_path):
    market = gridpact.run(build_pair(tmp_path, 30, 22), engine="memory")
    seller = market.members.row(by_predicate=pl.col("participant") == "seller", named=True)
    assert seller["at_tariffs_nano"] < seller["total_nano"] < seller["without_market_nano"]
    page = MemberPages(market.result).page("seller")
    for column in ("at_tariffs_nano", "without_market_nano", "difference_nano"):
        assert f"{abs(seller[column]) / 1e9:.2f}" in page


def test_a_member_without_a_bill_keeps_its_baseline(tmp_path):
    # Firm settlement nets equal registers, so this member gets no bill.
    scenario = build_pair(tmp_path, 1, 1)
    member = replace(scenario.members[0], registers=True)
    profiles = scenario.profiles
    profiles = replace(profiles, load_wh=profiles.pv_wh.copy())
    scenario = replace(scenario, members=(member, scenario.members[1]), profiles=profiles)
    scenario = replace(scenario, settlement=Settlement.FIRM)
    market = gridpact.run(scenario, out=tmp_path / "run")
    assert market.bills.is_empty()
    gains_nano = {"buyer": 0, "seller": 24 * (320_000_000 - 80_000_000)}
    assert by_member(market, "difference_nano") == gains_nano
    assert run_study(scenario).accounts == summarize_run(market.result).accounts


@pytest.mark.parametrize("settlement", ["metered", "firm"])
def test_curtailed_sellers_keep_the_limit_if_forecasts_are_exact(settlement, tmp_path):
    street = draw_street(tmp_path, 1, Planning.ARBITRAGE)
    scenario = load(street, market={"settlement": settlement})
    study = run_study(replace(scenario, forecasting=Forecasting.CERTAIN))
    assert study.slots["curtailed_wh"].sum() > 0
    assert study.grid_slots["violations"].sum() == 0
    sold_wh = sum(account.sold_wh for account in study.accounts)
    assert market_day(study, "auction").traded_wh == sold_wh


@pytest.mark.parametrize("mechanism", ["auction", "blocks", "requests", "bilateral", "sharing"])
def test_nobody_trades_or_runs_devices_outside_its_membership(mechanism, tmp_path):
    street = draw_street(tmp_path, 1, Planning.LOCAL_MARKET)
    first, second = street["first_day"], street["first_day"] + dt.timedelta(days=1)
    periods = {"plant": {"to": first}, "battery": {"to": first}, "car": {"from": second}}
    periods["limited"] = {"from": second + dt.timedelta(days=5)}
    street["participant"] = [m | periods.get(m["id"], {}) for m in street["participant"]]
    scenario = set_registers(load(street, market={"settlement": "firm"}), "plant")
    market = gridpact.run(scenario, market=mechanism, engine="memory")
    billed = market.bills.filter(
        pl.col("participant").is_in(list(periods)), pl.col("to_pay_nano") != 0
    )
    assert set(billed.select("participant", "billing_day").cast(pl.String).rows()) == {
        ("plant", str(first)),
        ("battery", str(first)),
        ("car", str(second)),
    }
    if mechanism == "auction":
        alone = run_without_market(street, market)
        with_nano, without_nano = by_member(market, "total_nano"), by_member(alone, "total_nano")
        final_nano = value_final_energy(market, alone)
        gains_nano = {n: with_nano[n] - without_nano[n] + final_nano[n] for n in with_nano}
        assert by_member(market, "difference_nano") == gains_nano
        assert run_study(scenario).accounts == summarize_run(market.result).accounts


def test_a_different_final_charge_is_priced_and_reported(tmp_path):
    street = draw_street(tmp_path, 1, Planning.LOCAL_MARKET)
    street["participant"][1]["battery"] = BATTERY | {"charge_w": 9_000}
    # In the evening, neighbours pay more than the energy is worth at the end.
    evening = {"days": "all", "from": "18:00", "to": "21:00", "retail": 0.9}
    market = gridpact.run(load(street, tariff=TARIFF | {"window": [evening]}), engine="memory")
    result = market.result
    own, paired = result.homes[0], result.homes_without_market[0]

    def sum_stored_wh(home):
        lost_wh = (home.conversion_loss_uwh + home.self_discharge_uwh) / 1e6
        return home.charged_wh - home.discharged_wh - lost_wh

    more_wh = own.stored_left_wh - paired.stored_left_wh
    assert more_wh == pytest.approx(sum_stored_wh(own) - sum_stored_wh(paired), rel=0.1)
    assert run_json(result, None)["baseline"]["stored_left_wh"] == own.stored_left_wh
    fact = collect_baseline_facts(result)["Still stored"]
    assert fact in MemberPages(result).page("battery")
    retail_micro = (7 * 320_000 + 900_000) // 8
    value_nano = by_member(market, "final_energy_nano")["battery"]
    assert value_nano == more_wh * (retail_micro + 80_000) // 2 < 0
    total_nano = market.members["final_energy_nano"].sum()
    assert run_json(result, None)["baseline"]["final_energy_nano"] == total_nano
    assert market_day(summarize_run(result), "auction").final_energy_nano == total_nano
