"""Heat pumps, weather and varying trips, from the keys of a scenario to its results."""

from dataclasses import replace
from datetime import UTC, date, datetime, timedelta
from itertools import pairwise
from statistics import mean, stdev
from zoneinfo import ZoneInfo

import pytest
from tests.support.device_scenarios import CAR, build_scenario

from gridpact.core.errors import InputError
from gridpact.core.model.devices import DEFAULT_YEAR, Weather
from gridpact.simulation.agents.weather import MONTHLY_MEANS_C, measure_outdoor_mc
from gridpact.simulation.runner.population import Population
from gridpact.simulation.scenario import homes_of, load_profiles, prices_of
from gridpact.simulation.scenario.setting_effects import list_ineffective_settings

PUMP = {"heat_pump": {}}
FROST = {"temperature_c": 0}


def simulate(scenario):
    """Return the homes' totals, and the first member's orders and readings."""
    profiles = load_profiles(scenario)
    population, orders = Population(scenario, profiles, prices_of(scenario, profiles)), []
    for first, end in profiles.days:
        population.begin_day(first, end)
        for index in range(first, end):
            orders.append(population.orders_wh(index))
            population.deliver(index, orders[-1])
    return population.homes(), [order[0] for order in orders], population.metered_wh[0].tolist()


def list_stays(scenario, name="home-0"):
    return homes_of(scenario, load_profiles(scenario))[name].vehicles[0].stays


def test_thermostat_draws_the_heat_loss_divided_by_the_cop():
    (home,), _, _ = simulate(build_scenario(PUMP, weather=FROST))
    heat_wh = (180 * 20 - 700) * 48
    assert home.heat_wh == pytest.approx(heat_wh, abs=5)
    assert home.heat_pump_wh == pytest.approx(heat_wh / (0.85 * 3.1161), abs=2)
    assert (home.cold_mkh, home.unfinished_wh) == (0, 0)


@pytest.mark.parametrize("planning", ["arbitrage", "optimised"])
def test_price_aware_plans_preheat_and_leave_no_heat(planning):
    (rule,), _, rule_wh = simulate(build_scenario(PUMP, weather=FROST))
    (home,), _, net_wh = simulate(build_scenario(PUMP | {"planning": planning}, weather=FROST))
    assert sum(net_wh[16:20]) - sum(rule_wh[16:20]) > 4000
    assert home.heat_pump_wh > rule.heat_pump_wh  # A warmer house loses more.
    assert home.cold_mkh == 0
    assert 0 <= home.heat_left_wh < 10


def test_weak_heat_pump_reports_the_cold_and_the_missing_heat():
    (home,), _, _ = simulate(build_scenario({"heat_pump": {"power_w": 500}}, weather=FROST))
    # The house cools exponentially by 8.75 K, with a time constant of 6900 / 180 hours.
    assert home.heat_pump_wh == 500 * 48
    assert home.heat_left_wh == pytest.approx(-6900 * 8.75 * 0.714, rel=0.02)
    assert home.cold_mkh == pytest.approx(8750 * (48 - 38.33 * 0.714), rel=0.02)
    assert home.unfinished_wh == pytest.approx(-home.heat_left_wh / 2.649, rel=0.001)


def test_weather_without_a_heat_pump_gives_a_warning():
    assert list_ineffective_settings(build_scenario({}, weather=FROST))
    assert not list_ineffective_settings(build_scenario(PUMP, weather=FROST))


def test_summer_needs_no_heat():
    (home,), _, _ = simulate(build_scenario(PUMP, weather={"temperature_c": 30}))
    assert (home.heat_pump_wh, home.heat_left_wh) == (0, 2 * 6900)


def test_default_year_has_the_monthly_means_of_its_source():
    starts = [datetime(2023 + m // 12, m % 12 + 1, 1, tzinfo=UTC).timestamp() for m in range(13)]
    for month, mean_c in enumerate(MONTHLY_MEANS_C):
        measured_mc = measure_outdoor_mc(DEFAULT_YEAR, int(starts[month]), int(starts[month + 1]))
        assert measured_mc / 1000 == pytest.approx(mean_c, abs=0.6)


def test_nobody_foresees_the_weather():
    scenario = build_scenario(PUMP | {"planning": "arbitrage"})
    start_s = load_profiles(scenario).slots[0].start_s - 86_400
    runs = [
        simulate(replace(scenario, weather=Weather(None, start_s, 3600, (0,) * 44 + (mc,) * 28)))
        for mc in (0, -10_000)
    ]
    (_, orders, net_wh), ((home,), cold_orders, cold_net_wh) = runs
    assert (orders[:21], net_wh[:20]) == (cold_orders[:21], cold_net_wh[:20])
    assert cold_net_wh[20] < net_wh[20]
    assert home.cold_mkh == 0


def write_weather(folder, skip=-1, value="-1,5"):
    """Write local times around the end of summer time."""
    start, zone = datetime(2016, 10, 28, 22, tzinfo=UTC), ZoneInfo("Europe/Berlin")
    times = [(start + timedelta(hours=hour)).astimezone(zone) for hour in range(73) if hour != skip]
    rows = "".join(f"{time:%d.%m.%Y %H:%M};{value}\n" for time in times)
    (folder / "air.csv").write_text(f"Zeit;Luft\n{rows}")
    weather = {"file": "air.csv", "column": "Luft"}
    return {"folder": folder, "weather": weather, "first_day": date(2016, 10, 30)}


def test_weather_file_with_a_clock_change(tmp_path):
    scenario = build_scenario(PUMP, **write_weather(tmp_path))
    assert (scenario.weather.series_mc, scenario.weather.step_s) == ((-1500,) * 73, 3600)
    with pytest.raises(InputError):  # as with `run --days 3`
        simulate(replace(scenario, days=3))


def test_weather_from_a_column_of_the_profile_file(tmp_path):
    start = datetime(2016, 1, 13, tzinfo=UTC)
    rows = "".join(f"{start + timedelta(hours=h)},0.2,{h % 24 - 9}\n" for h in range(-1, 240))
    (tmp_path / "homes.csv").write_text(f"time,house,air\n{rows}")
    scenario = build_scenario(
        PUMP | {"load": "house"},
        folder=tmp_path,
        profiles={"file": "homes.csv", "unit": "kwh", "label": "start"},
        weather={"column": "air"},
    )
    noon_s = int(start.timestamp()) + 12 * 3600
    assert measure_outdoor_mc(scenario.weather, noon_s, noon_s + 7200) == 3500
    assert simulate(scenario)[0][0].heat_pump_wh > 0


@pytest.mark.parametrize(
    "fault", [{"skip": 0}, {"skip": 40}, {"skip": 72}, {"value": "271,6"}, {"value": "nan"}]
)
def test_bad_weather_file_is_rejected(tmp_path, fault):
    with pytest.raises(InputError) as caught:
        build_scenario(PUMP, **write_weather(tmp_path, **fault))
    assert all("weather.file" in problem.where for problem in caught.value.problems)


@pytest.mark.parametrize(
    ("home", "keys", "where"),
    [
        ({"heat_pump": {"comfort_min_c": 23}}, {}, "comfort_max_c"),
        ({"vehicle": [CAR | {"arrival_wh": 1}]}, {}, "arrival_wh"),
        ({"vehicle": [CAR | {"distance_km": 300}]}, {}, "distance_km"),
        ({"vehicle": [CAR | {"charge_w": 100}]}, {}, "vehicle[1].to"),
        (PUMP, {"weather": FROST | {"column": "air"}}, "weather.column"),
        (PUMP, {"weather": {"column": "air"}}, "weather.file"),
        (PUMP, {"market": {"mechanism": "microgrid"}}, "home-0"),
    ],
)
def test_contradictory_keys_are_rejected(home, keys, where):
    with pytest.raises(InputError) as caught:
        build_scenario(home, **keys)
    assert any(where in problem.where for problem in caught.value.problems)


def test_trips_have_the_stated_distribution():
    stays = list_stays(build_scenario({"vehicle": [CAR]}, days=330))
    trips_wh = [stay.needed_wh - stay.arrival_wh for stay in stays]
    assert (mean(trips_wh), stdev(trips_wh)) == pytest.approx((7600, 4560), rel=0.15)
    for field in ("arrival_s", "departure_s"):
        shifts_s = [getattr(stay, field) - getattr(stay.usual, field) for stay in stays]
        assert stdev(shifts_s) == pytest.approx(3600, rel=0.15)


def test_trips_depend_only_on_seed_car_and_day():
    stays = list_stays(build_scenario({"vehicle": [CAR]}))
    larger = build_scenario(PUMP | {"vehicle": [CAR]}, {"vehicle": [CAR]}, days=3)
    assert list_stays(larger)[:3] == stays != list_stays(larger, "home-1")[:3]
    assert list_stays(replace(larger, first_day=date(2016, 1, 21)))[:2] == stays[1:]
    assert list_stays(replace(larger, seed=2))[:3] != stays


@pytest.mark.parametrize("planning", ["self_consumption", "optimised"])
@pytest.mark.parametrize("charge_w", [11_000, 650])
def test_every_trip_is_charged_or_still_owed(planning, charge_w):
    car = CAR | {"charge_w": charge_w, "charge_permille": 1000}
    scenario = build_scenario({"vehicle": [car], "planning": planning}, days=6)
    (home,), _, _ = simulate(scenario)
    driven_wh = sum(stay.needed_wh - stay.arrival_wh for stay in list_stays(scenario))
    assert home.vehicle_charged_wh + home.unfinished_wh == driven_wh
    assert bool(home.shortfalls) == (charge_w == 650)


def test_drawn_stays_do_not_overlap_when_the_clocks_change():
    car = CAR | {"from": "23:10", "to": "23:00", "time_spread_minutes": 240}
    scenario = build_scenario({"vehicle": [car]}, first_day=date(2016, 3, 26))
    for seed in range(20):
        stays = list_stays(replace(scenario, seed=seed))
        assert all(before.departure_s <= after.arrival_s for before, after in pairwise(stays))


def test_nobody_foresees_a_trip():
    battery = {"capacity_wh": 20_000, "charge_w": 5000, "allow_grid_charging": True}
    car = CAR | {"from": "16:00", "to": "21:00", "time_spread_minutes": 0}
    scenario = build_scenario({"vehicle": [car], "battery": battery, "planning": "optimised"})
    first, second = (simulate(replace(scenario, seed=seed))[1] for seed in (1, 2))
    assert first[:16] == second[:16]
    # The battery supplies the car, so the trip may show at the meter only later.
    assert first[16:] != second[16:]
