"""Values that are probably in the wrong unit give warnings, and no errors."""

from dataclasses import replace
from datetime import date
from itertools import product

import pytest
from tests.support.device_scenarios import CAR, build_scenario

import gridpact
from gridpact.core.errors import InputError, SettingWarning
from gridpact.simulation.scenario.implausible_values import list_implausible_values
from gridpact.simulation.scenario.loader import check_scenario

BATTERY = {"capacity_wh": 8000, "charge_w": 5000}
LIMIT = {"from": "17:00", "to": "20:00"}
PRICES = {"file": "hours.csv", "column": "price", "unit": "ct/kWh", "markup": 0.2}


def list_keys(scenario):
    return [warning.split()[0] for warning in list_implausible_values(scenario)]


@pytest.mark.parametrize(
    ("home", "keys"),
    [
        ({"battery": BATTERY, "heat_pump": {}, "vehicle": [CAR]}, []),
        ({"battery": BATTERY | {"capacity_wh": 8}}, ["battery.capacity_wh"]),
        ({"battery": BATTERY | {"charge_w": 5}}, ["battery.charge_w"]),
        ({"heat_pump": {"power_w": 5}}, ["participant.heat_pump.power_w"]),
    ],
)
def test_devices_in_kilowatts_give_one_warning_per_key(home, keys):
    assert list_keys(build_scenario(home, home)) == keys


@pytest.mark.parametrize(("power_w", "keys"), [(0, []), (4, ["import_limit.power_w"]), (4200, [])])
def test_an_import_limit_may_be_zero_but_not_a_few_watts(power_w, keys):
    assert list_keys(build_scenario({}, import_limit=[LIMIT | {"power_w": power_w}])) == keys


@pytest.mark.parametrize(
    ("column", "factor", "keys"),
    [
        ("c", 1.19, []),
        ("f", 1.19, ["weather.column"]),
        ("c", 119, ["tariff.retail_series"]),
        ("c", 0.19, ["tariff.retail_series.factor"]),
        ("c", 19, ["tariff.retail_series.factor"]),
    ],
)
def test_series_are_judged_by_their_mean_and_factor(tmp_path, column, factor, keys):
    hours = product(range(18, 25), range(24))
    rows = "".join(f"2016-01-{day}T{hour:02}:00+01:00,9,5,41\n" for day, hour in hours)
    (tmp_path / "hours.csv").write_text(f"time,price,c,f\n{rows}")
    scenario = build_scenario(
        {},
        folder=tmp_path,
        weather={"file": "hours.csv", "column": column},
        tariff={"feed_in": 0.08, "network_fee": 0, "retail_series": PRICES | {"factor": factor}},
    )
    assert list_keys(scenario) == keys


@pytest.mark.parametrize(("markup", "count"), [(-0.1, 0), (-1, 1), (1, 1)])
def test_a_feed_in_markup_in_cents_gives_a_warning(tmp_path, markup, count):
    hours = product(range(18, 25), range(24))
    rows = "".join(f"2016-01-{day}T{hour:02}:00+01:00,9\n" for day, hour in hours)
    (tmp_path / "hours.csv").write_text(f"time,price\n{rows}")
    tariff = {"retail": 2, "network_fee": 0, "feed_in_series": PRICES | {"markup": markup}}
    scenario = build_scenario({}, folder=tmp_path, tariff=tariff)
    assert list_keys(scenario) == ["tariff.feed_in_series"] * count


@pytest.mark.parametrize(
    ("tables", "keys"),
    [
        ({"agents": {"peak_premium": 0.2}, "accounts": {"deposit": 8}}, []),
        ({"agents": {"peak_premium": 6}}, ["agents.peak_premium"]),
        ({"accounts": {"deposit_micro": 8}}, ["accounts.deposit_micro"]),
        ({"population": {"homes": 2, "pv_percent": 50}}, []),
        (
            {"population": {"homes": 2, "pv_percent": 50, "pv_min_w": 8, "pv_max_w": 14}},
            ["population.pv_min_w", "population.pv_max_w"],
        ),
    ],
)
def test_premiums_deposits_and_plants_in_the_wrong_unit(tables, keys):
    assert list_keys(build_scenario({"battery": BATTERY}, **tables)) == keys


@pytest.mark.parametrize(
    ("key", "day", "count"), [("to", 19, 1), ("to", 20, 0), ("from", 21, 0), ("from", 22, 1)]
)
def test_a_membership_outside_the_run_gives_a_warning(key, day, count):
    scenario = build_scenario({})
    member = replace(scenario.members[0], **{f"{key}_day": date(2016, 1, day)})
    assert list_keys(replace(scenario, members=(member,))) == [f"participant[home-0].{key}"] * count


@pytest.mark.parametrize(
    ("area", "fee", "keys"),
    [
        ("south", 0.02, []),
        ("south", 2, ["grid_charges.regional"]),
        ("North", 0.02, ["participant[home-1].area"]),
    ],
)
def test_regional_fees_in_cents_and_areas_in_two_spellings(area, fee, keys):
    scenario = build_scenario({"area": "north"}, {"area": area}, grid_charges={"regional": fee})
    assert list_keys(scenario) == keys


def test_the_key_vat_points_to_factor():
    tariff = {"feed_in": 0.08, "network_fee": 0, "retail_series": PRICES | {"vat": 19}}
    with pytest.raises(InputError, match=r"vat.*factor = 1\.19"):
        build_scenario({}, tariff=tariff)


def test_a_population_from_simbench_is_told_why_it_cannot_join_later():
    with pytest.raises(InputError, match=r"population\.from.*profiles from files"):
        build_scenario({}, population={"homes": 2, "from": date(2016, 1, 21)})


def test_validate_warns_if_only_the_smallest_plant_is_in_kilowatts(tmp_path):
    (tmp_path / "scenario.toml").write_text(
        'version = 1\nname = "a"\ncurrency = "EUR"\ntime_zone = "UTC"\nfirst_day = 2016-06-09\n'
        'tariff = { retail = 0.3, feed_in = 0.08, network_fee = 0 }\nprofiles.source = "simbench"\n'
        "population = { homes = 2, pv_percent = 50, pv_min_w = 8 }"
    )
    assert [remark.split()[0] for remark in check_scenario(tmp_path).remarks] == [
        "population.pv_min_w"
    ]


def test_a_run_warns_and_finishes():
    scenario = build_scenario({"battery": BATTERY | {"capacity_wh": 8}}, {}, days=1)
    with pytest.warns(SettingWarning, match="battery.capacity_wh"):
        assert len(gridpact.run(scenario, engine="memory").members) == 2
