"""Studies compare markets and settings on equal terms: the grid's limits, and stored energy."""

import math
from datetime import UTC, date, datetime, timedelta

import polars as pl
import pytest

import gridpact
from gridpact.core.errors import InputError, SettingWarning

FIRST, HISTORY_DAYS = date(2024, 6, 10), 14
ENERGY_PRICE = (320_000 + 80_000) // 2
"""Value of final energy in nano-EUR per Wh: the mean of retail and feed-in."""


def build_street(folder, *, ampere=200, earlier_sun=1.0, **more):
    """Return a day of a farm with 30 kW of sun, behind a cable, and a shop that draws 25 kW."""
    tables = {
        "buses": "bus,vn_kv\nstation,0.4\nfarm,0.4",
        "lines": "line,from_bus,to_bus,length_km,r_ohm_per_km,x_ohm_per_km,max_i_ka\n"
        f"cable,station,farm,0.1,0.3,0.08,{ampere / 1000}",
        "external_grids": "external_grid,bus\nsupply,station",
    }
    for name, text in tables.items():
        (folder / f"{name}.csv").write_text(f"{text}\n")
    midnight = datetime(FIRST.year, FIRST.month, FIRST.day, tzinfo=UTC)
    hours = range(-24 * HISTORY_DAYS, 24)
    sun = [30 * max(0.0, math.sin((hour % 24 - 6) * math.pi / 12)) for hour in hours]
    frame = pl.DataFrame(
        {
            "time": [midnight + timedelta(hours=hour) for hour in hours],
            "pv": [
                round(kw * (earlier_sun if h < 0 else 1), 3)
                for h, kw in zip(hours, sun, strict=True)
            ],
        }
    ).with_columns(farm=0.5, shop=25.0)
    return {
        "version": 2,
        "name": "street",
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": FIRST,
        "slot_length_s": 3600,
        "tariff": {"retail": 0.32, "feed_in": 0.08, "network_fee": 0.05},
        "profiles": {"frame": frame, "unit": "kwh"},
        "network": {"reference": f"csv:{folder}"},
        "participant": [
            {"id": "farm", "load": "farm", "pv": "pv", "bus": "farm"},
            {"id": "shop", "load": "shop", "bus": "station"},
        ],
    } | more


@pytest.fixture
def congested(tmp_path):
    return build_street(tmp_path, ampere=20)


def test_markets_gain_alike_on_an_overloaded_cable_and_the_sweep_warns(congested):
    with pytest.warns(SettingWarning, match="2 of 2 runs.*violated"):
        runs = gridpact.sweep(congested, {"market": ["auction", "sharing"]}, jobs=1)
    auction, sharing = runs["difference_nano"]
    assert auction == pytest.approx(sharing, abs=10**6)
    assert list(runs["curtailed_wh"]) == [0, 0]
    assert runs["violations"][0] == runs["violations"][1] > 0


def test_a_run_warns_of_violations_and_routes_only_the_slots_that_fit(congested):
    congested["network"]["routing"] = "greedy"
    with pytest.warns(SettingWarning, match="violated"):
        run = gridpact.run(congested, engine="memory")
    assert run.slots["curtailed_wh"].sum() == 0
    routed = {slot.paths is not None for slot in run.result.slots if slot.state.trades}
    assert routed == {True, False}


@pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")
@pytest.mark.parametrize(("version", "stated"), [(1, {}), (2, {"curtailment": "pro_rata"})])
def test_version_1_and_a_stated_rule_curtail(congested, version, stated):
    congested["network"] |= stated
    assert gridpact.sweep(congested, {"version": [version]}, jobs=1)["curtailed_wh"][0] > 0


@pytest.mark.parametrize("market", ["sharing", "blocks", "microgrid"])
def test_a_market_that_cannot_curtail_rejects_a_stated_rule(congested, market):
    congested["network"]["curtailment"] = "pro_rata"
    with pytest.raises(InputError, match=r"network\.curtailment"):
        gridpact.sweep(congested, {"market": ["auction", market]}, jobs=1)
    with pytest.raises(InputError, match=r"network\.curtailment"):
        gridpact.run(congested | {"market": {"mechanism": market}}, engine="memory")


def test_a_rule_on_metered_totals_rejects_a_stated_rule(congested):
    def at_feed_in(import_wh, export_wh, retail, feed_in):
        return feed_in, feed_in

    congested["network"]["curtailment"] = "pro_rata"
    with pytest.raises(InputError, match=r"network\.curtailment"):
        gridpact.sweep(congested, {"market": [at_feed_in]}, jobs=1)


def sweep_batteries(folder, earlier_sun, **vary):
    """Give the farm batteries that both cover its night, and differ only in what they hold."""
    street = build_street(folder, earlier_sun=earlier_sun, carbon={"import_mg_per_kwh": 400_000})
    street["participant"][0]["battery"] = {"capacity_wh": 8000, "charge_w": 5000}
    sizes = {"participant[farm].battery.capacity_wh": [8000, 20_000]}
    return gridpact.sweep_gains(street, sizes | vary, jobs=1)


def test_cost_and_carbon_count_the_energy_that_a_battery_gains(tmp_path):
    gains = sweep_batteries(tmp_path, 0.0)
    runs = gains.runs
    assert list(runs["energy_change_nano"]) == list(runs["stored_left_wh"] * ENERGY_PRICE)
    assert runs["total_nano"][1] < runs["total_nano"][0]
    small, large = gains.groups.filter(group="with battery")["cost_mean_nano"]
    assert large < small
    # The farm stores only its own sun, which has no carbon.
    assert list(runs["carbon_ug"]) == list(runs["load_ug"] - runs["stored_left_wh"] * 400_000)


@pytest.mark.parametrize("market", ["auction", "sharing"])
def test_the_charge_before_the_run_lowers_no_cost(tmp_path, market):
    runs = sweep_batteries(tmp_path, 1.0, market=[market]).runs
    assert runs["stored_left_wh"].min() > 3000
    assert runs["energy_change_nano"].abs().max() <= 2 * ENERGY_PRICE


def test_the_storage_of_a_microgrid_counts_too(tmp_path):
    street = build_street(tmp_path)
    battery = {"capacity_wh": 8000, "charge_w": 5000, "discharge_permille": 1000}
    street["participant"][0]["battery"] = battery | {"stored_initial_wh": 8000}
    gains = gridpact.sweep_gains(street, {"market": ["microgrid"]}, jobs=1)
    change_nano = gains.members.filter(participant="farm")["energy_change_nano"].item()
    assert -8000 * ENERGY_PRICE <= change_nano < 0
