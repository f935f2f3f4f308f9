"""In every market, gains do not depend on the currency, and valid input gives valid bids."""

import datetime as dt
import warnings

import numpy as np
import polars as pl
import pytest
from tests.support.searches import seeds

import gridpact
from gridpact.core.errors import InputError, SettingWarning
from gridpact.core.registry import MARKETS
from gridpact.simulation.scenario import check_scenario, homes_of, load_profiles, load_scenario

pytestmark = pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")

SLOT_HOURS = 3
DAYS = 9
HEAD = f"""name = "street"
time_zone = "UTC"
first_day = 2025-03-{DAYS:02d}
slot_length_s = {SLOT_HOURS * 3600}
profiles = {{file = "profiles.csv", time_column = "time", unit = "kwh"}}
"""
CURRENCIES = {1: "EUR", 10: "SEK", 400: "HUF"}
CAR = '{name = "car", capacity_wh = 40000, charge_w = 7000, from = "09:00", to = "06:00", '
CAR += "needed_wh = 30000, distance_km = 40}"
BOILER = '{name = "boiler", energy_wh = 6000, power_w = 2000, from = "00:00", to = "18:00"}'
every_market = pytest.mark.parametrize("market", list(MARKETS))


def write_profiles(folder, rng, size=1):
    hours = np.arange(0, 24 * DAYS, SLOT_HOURS)
    start = dt.datetime(2025, 3, 1, tzinfo=dt.UTC)
    is_sunny = (hours % 24 >= 9) & (hours % 24 < 15)

    def draw_kwh(low_kw, high_kw):
        return (rng.uniform(low_kw, high_kw, len(hours)) * SLOT_HOURS * size).round(3)

    columns = {"time": [f"{start + dt.timedelta(hours=int(hour))}" for hour in hours]}
    columns |= {f"pv{n}": draw_kwh(2, 6) * is_sunny for n in range(2)}
    columns |= {f"load{n}": draw_kwh(0.1, 1.5) for n in range(4)}
    pl.DataFrame(columns).write_csv(folder / "profiles.csv")


def write_street(folder, market, rate, battery, *, retail=0.3, version=2, extra=""):
    """Write four homes with prices in a currency of which `rate` units make a euro."""
    if market == "microgrid":
        shortage = f"green_permille = 500, shortage = {0.05 * rate:f}"
        devices = [f"microgrid = {{{shortage}}}"]
        devices += [f"microgrid = {{{shortage}, turbine_w = 300, turbine = {0.2 * rate:f}}}"]
    else:
        devices = [f"vehicle = [{CAR}]", f"deferrable = [{BOILER}]"]
    path = folder / "scenario.toml"
    path.write_text(f"""version = {version}
currency = "{CURRENCIES[rate]}"
{HEAD}{extra}
[market]
mechanism = "{market}"

[tariff]
retail = {retail * rate:f}
feed_in = {0.08 * rate:f}
network_fee = {0.02 * rate:f}
window = [{{days = "all", from = "18:00", to = "21:00", retail = {(retail + 0.04) * rate:f}}}]

[[participant]]
id = "farm"
pv = "pv0"
load = "load0"

[[participant]]
id = "school"
pv = "pv1"
load = "load1"
battery = {{{", ".join(f"{key} = {value}" for key, value in battery.items())}}}

[[participant]]
id = "anna"
load = "load2"
{devices[0]}

[[participant]]
id = "ben"
load = "load3"
{devices[1]}
""")
    return path


def build_battery(capacity_wh=10_000, initial_wh=5_000, final_wh=5_000, charge_w=3_000):
    return {
        "capacity_wh": capacity_wh,
        "charge_w": charge_w,
        "stored_initial_wh": initial_wh,
        "stored_final_wh": final_wh,
    }


def check_proportional_gains(tmp_path, market, seed):
    rng = np.random.default_rng(seed)
    write_profiles(tmp_path, rng)
    battery = build_battery(10_000, *rng.integers(0, 10_000, 2))
    retail = rng.integers(20, 45) / 100
    gains_eur = {}
    for rate in CURRENCIES:
        path = write_street(tmp_path, market, rate, battery, retail=retail)
        run = gridpact.run(path, engine="memory")
        assert set(run.result.receipts) == {"ACCEPTED"}
        gains_eur[rate] = run.members["difference_nano"].to_numpy() / 1e9 / rate
    assert gains_eur[1].any()
    for rate in (10, 400):
        assert gains_eur[rate] == pytest.approx(gains_eur[1], abs=0.002)


@every_market
@seeds(1, 12)
def test_gains_are_proportional_to_prices(tmp_path, market, seed):
    check_proportional_gains(tmp_path, market, seed)


def test_microgrids_clear_at_prices_that_drive_the_duals_beyond_the_ledgers_range(tmp_path):
    check_proportional_gains(tmp_path, "microgrid", seed=10)


@every_market
@seeds(2, 40)
def test_a_valid_scenario_has_no_rejected_bid(tmp_path, market, seed):
    """Batteries are at their limits, and homes range from a few Wh to those of a factory."""
    rng = np.random.default_rng([seed, list(MARKETS).index(market)])
    size = rng.choice([0.001, 1, 1, 60])
    write_profiles(tmp_path, rng, size)
    capacity_wh = int(rng.integers(2_000, 30_000) * size)
    levels_wh = rng.choice([0, 1, capacity_wh - 1, capacity_wh, capacity_wh], 2)
    battery = build_battery(capacity_wh, *levels_wh, int(3_000 * size))
    path = write_street(
        tmp_path,
        market,
        rng.choice(list(CURRENCIES)),
        battery,
        version=rng.choice([1, 2, 2]),
        extra='accounts = {mode = "postpaid"}',
    )
    if problems := check_scenario(path).problems:
        assert market == "microgrid", problems
    else:
        assert set(gridpact.run(path, engine="memory").result.receipts) == {"ACCEPTED"}


def test_defaults_in_money_follow_the_prices_from_version_2_on(tmp_path):
    write_profiles(tmp_path, np.random.default_rng(0))
    for version, factor in ((1, 1), (2, 400)):
        path = write_street(tmp_path, "auction", 400, build_battery(), retail=0.32, version=version)
        scenario = load_scenario(path)
        home = homes_of(scenario, load_profiles(scenario))["school"]
        assert home.peak_premium_micro_per_kwh == 60_000 * factor
        assert scenario.members[0].account.deposit_micro == 50_000_000 * factor


def run_microgrids(folder, battery, *, rate=1, version=2):
    """Return the path, the result and the members that the run's warnings name."""
    write_profiles(folder, np.random.default_rng(0))
    path = write_street(folder, "microgrid", rate, battery, version=version)
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", SettingWarning)
        result = gridpact.run(path, engine="memory").result
    return path, result, [str(warning.message).partition(":")[0] for warning in caught]


def test_a_battery_that_must_end_full_takes_part(tmp_path):
    _, result, _ = run_microgrids(tmp_path, build_battery(10_000, 10_000, 10_000))
    assert set(result.receipts) == {"ACCEPTED"}


def test_version_1_repeats_rejected_bids_and_names_their_member(tmp_path):
    path, result, named = run_microgrids(tmp_path, build_battery(10_000, 10_000, 10_000), version=1)
    assert result.receipts["BID_WRONG"] == 24 // SLOT_HOURS
    assert set(named) == {"school"}
    (problem,) = check_scenario(path).problems
    assert "stored_final_wh" in problem.where


@pytest.mark.parametrize(("charge_w", "expected"), [(3_000, []), (100, ["school"])])
def test_a_missed_storage_target_is_reported(tmp_path, charge_w, expected):
    assert run_microgrids(tmp_path, build_battery(10_000, 0, 5_000, charge_w))[2] == expected


def test_a_microgrid_too_large_for_its_prices_is_rejected_before_the_run(tmp_path):
    with pytest.raises(InputError):
        run_microgrids(tmp_path, build_battery(2_000_000), rate=400)
    assert check_scenario(tmp_path / "scenario.toml").problems
