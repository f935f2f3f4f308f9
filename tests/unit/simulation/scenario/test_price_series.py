"""Time series in a scenario's tariff give each slot its prices, which bills and plans then use."""

from datetime import UTC, date, datetime, timedelta
from zoneinfo import ZoneInfo

import polars as pl
import pytest

import gridpact
from gridpact.core.errors import InputError
from gridpact.ledger.anchoring.communities import PARENT, is_parent_chain
from gridpact.ledger.app import decoder
from gridpact.node import SimulatedKeys
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.winners import headline
from gridpact.simulation.runner import genesis
from gridpact.simulation.scenario import load_profiles, load_scenario, prices_of

BERLIN = ZoneInfo("Europe/Berlin")
DAY, SPRING, AUTUMN = date(2016, 6, 9), date(2016, 3, 27), date(2016, 10, 30)


def build_frame(values, day=DAY, step_s=3600):
    start = datetime(day.year, day.month, day.day, tzinfo=BERLIN).astimezone(UTC)
    times = [start + timedelta(seconds=number * step_s) for number, _ in enumerate(values)]
    return pl.DataFrame({"time": times, "price": pl.Series(values, dtype=pl.Float64)})


def build_content(tariff, **keys):
    return {
        "version": 1,
        "name": "dynamic",
        "currency": "EUR",
        "time_zone": "Europe/Berlin",
        "first_day": DAY,
        "slot_length_s": 3600,
        "profiles": {"source": "simbench"},
        "population": {"homes": 3, "pv_percent": 50},
        "tariff": {"retail": 0.3, "feed_in": 0.08, "network_fee": 0.05, **tariff},
        **keys,
    }


def load_prices(folder, frame, price="retail", series=(), **keys):
    frame.write_csv(folder / "prices.csv")
    table = {"file": "prices.csv", "unit": "EUR/MWh", "markup": 0, **dict(series)}
    table = {key: value for key, value in table.items() if value is not None}
    content = build_content({f"{price}_series": table}, **keys)
    scenario = load_scenario(folder / "scenario.toml", content)
    prices = prices_of(scenario, load_profiles(scenario))
    return [getattr(slot, f"{price}_micro_per_kwh") for slot in prices]


@pytest.mark.parametrize("price", ["retail", "feed_in", "network_fee"])
@pytest.mark.parametrize(("unit", "value"), [("EUR/MWh", -85), ("ct/kWh", -8.5), ("€/kWh", -0.085)])
def test_a_price_is_the_value_times_the_factor_plus_the_markup(tmp_path, price, unit, value):
    series = {"unit": unit, "factor": 1.19, "markup": 0.2}
    assert load_prices(tmp_path, build_frame([value] * 24), price, series) == [98_850] * 24


@pytest.mark.parametrize(("day", "hours"), [(DAY, 24), (SPRING, 23), (AUTUMN, 25)])
def test_a_slot_has_the_mean_of_its_prices(tmp_path, day, hours):
    hourly, quarterly = build_frame(range(hours), day), build_frame(range(4 * hours), day, 900)
    quarters = load_prices(tmp_path, hourly, first_day=day, slot_length_s=900)
    assert quarters == [1000 * (number // 4) for number in range(4 * hours)]
    means = load_prices(tmp_path, quarterly, first_day=day)
    assert means == [4000 * hour + 1500 for hour in range(hours)]
    whole_day = load_prices(tmp_path, hourly, first_day=day, slot_length_s=86_400)
    assert whole_day == [500 * (hours - 1)]


@pytest.mark.parametrize(
    ("day", "source", "rows"),
    [
        (DAY, date(2025, 1, 9), range(24)),
        (SPRING, date(2025, 1, 9), [0, 1, *range(3, 24)]),
        (AUTUMN, date(2025, 1, 9), [0, 1, 2, *range(2, 24)]),
        (DAY, date(2025, 3, 30), [0, 1, 2, *range(2, 23)]),
        (DAY, date(2025, 10, 26), [0, 1, 2, *range(4, 25)]),
        (AUTUMN, date(2025, 10, 26), range(25)),
    ],
)
def test_prices_of_another_day_keep_their_wall_clock_times(tmp_path, day, source, rows):
    frame = build_frame(range(25), source)
    prices = load_prices(tmp_path, frame, series={"first_day": source}, first_day=day)
    assert prices == [1000 * row for row in rows]


@pytest.mark.parametrize(
    ("cause", "values", "keys"),
    [
        ("gap: no price from 2016-06-09 05:00", [90] * 5 + [None] + [90] * 18, {}),
        ("no price for 2016-06-09 23:00", [90] * 23, {}),
        ("markup: is missing", [90] * 24, {"series": {"markup": None}}),
        ("markup: is 20 EUR", [90] * 24, {"series": {"markup": 20}}),
        ("not state one unit", [90] * 24, {"series": {"unit": None}}),
        ("unit: .* not a unit", [90] * 24, {"series": {"unit": "EUR"}}),
        ("unit: .* currency", [90] * 24, {"currency": "CHF"}),
        ("unit: .* median", [90] * 24, {"series": {"unit": "EUR/kWh"}}),
        ("unit: .* no price exceeds", [0.09] * 24, {}),
        ("file: .* cannot be read", [90] * 24, {"series": {"file": "other.csv"}}),
        ("network_fee_series: gives -0.09", [-90] * 24, {"price": "network_fee"}),
        ("retail_series: gives -0.09", [-90] * 24, {"market": {"mechanism": "microgrid"}}),
        ("price band", [300] * 23 + [130], {"market": {"settlement": "firm"}}),
        ("price band", [300] * 23 + [130], {"market": {"mechanism": "microgrid"}}),
    ],
)
def test_a_faulty_series_is_rejected_with_the_cause(tmp_path, cause, values, keys):
    with pytest.raises(InputError, match=cause):
        load_prices(tmp_path, build_frame(values), **keys)


@pytest.mark.parametrize("key", ["profiles", "prices"])
def test_a_fault_in_a_frame_is_reported_with_its_index_label(key):
    frame = build_frame([1] * 24).to_pandas().astype({"price": str})
    frame.index += 700
    frame.loc[705, "price"] = "much"
    if key == "prices":
        content = build_content({"retail_series": {"frame": frame, "unit": "EUR/kWh", "markup": 0}})
    else:
        content = build_content({}, profiles={"frame": frame, "unit": "kwh"})
        content["participant"] = [{"id": "ada", "load": "price"}]
        del content["population"]
    with pytest.raises(InputError, match="frame row 705"):
        gridpact.run(content)


SPOT = [100] * 11 + [-20, -500, -400] + [100] * 10
DYNAMIC = {
    "retail_series": {"frame": build_frame(SPOT), "unit": "EUR/MWh", "markup": 0.2},
    "feed_in_series": {"frame": build_frame(SPOT), "unit": "EUR/MWh"},
}


def test_a_negative_retail_price_is_billed_on_a_ledger_that_passes_its_audit(tmp_path):
    result = gridpact.run(build_content(DYNAMIC, population={"homes": 2}), out=tmp_path / "run")
    assert result.slots["retail_micro_per_kwh"].to_list() == [1000 * (p + 200) for p in SPOT]
    imports = result.bill_lines.filter(kind="grid_import").join(result.slots, on="start_utc")
    assert (imports["amount_nano"] == -imports["retail_micro_per_kwh"] * imports["energy_wh"]).all()
    assert imports["amount_nano"].max() > 0
    assert any(source.startswith("tariff.retail_series.frame ") for source in result.result.sources)
    assert gridpact.audit(tmp_path / "run" / "ledger").ok


def test_a_negative_retail_price_brings_none_of_the_limits_on_an_office(monkeypatch):
    allowances = {"policy": "trading", "per_member_day": 1100, "cycle_days": 1, "fine": 5}
    content = build_content(
        DYNAMIC,
        name=PARENT,
        slot_length_s=3 * 3600,
        accounts={"mode": "prepaid", "deposit": 90_000},
        carbon={"import_mg_per_kwh": 900_000},
        allowances=allowances,
    )
    content["tariff"]["retail_series"] = DYNAMIC["retail_series"] | {"markup": 0.1}
    result = gridpact.run(content, engine="memory").result
    founded = genesis.genesis_of(result.scenario, SimulatedKeys(1))
    assert (founded.app_version, is_parent_chain(founded)) == (7, False)
    assert set(result.receipts) == {"ACCEPTED"}
    assert result.allowances[0].turnover_nano > 500 * 10**9
    for module in (genesis, decoder):
        monkeypatch.setattr(module, "NEGATIVE_RETAIL_SINCE", 6)
    expected = gridpact.run(content, engine="memory").result
    assert (result.allowances, result.gains) == (expected.allowances, expected.gains)


def test_the_report_counts_shared_slots_and_shows_a_negative_income_as_an_amount():
    table = {"frame": build_frame([-500] * 24), "unit": "EUR/MWh"}
    tariff = {"retail_series": table | {"markup": 0.2}, "feed_in_series": table}
    result = gridpact.run(build_content(tariff, slot_length_s=3 * 3600), engine="memory")
    totals = market_report(result.result).totals
    assert totals.trades == 0 < totals.trading_slots == (result.slots["traded_wh"] > 0).sum()
    sellers = str(headline(result.result, totals, "load")).partition("buyers")[0]
    assert "%" not in sellers
    assert f"{-result.result.gains.seller_baseline_nano / 1e9:.2f}" in sellers


def test_a_sweep_counts_the_slots_without_a_price_band(tmp_path):
    build_frame(SPOT).write_csv(tmp_path / "prices.csv")
    (tmp_path / "scenario.toml").write_text(
        'version = 1\nname = "bands"\ncurrency = "EUR"\ntime_zone = "Europe/Berlin"\n'
        'first_day = 2016-06-09\nslot_length_s = 3600\nprofiles.source = "simbench"\n'
        "population.homes = 2\n[tariff]\nfeed_in = 0.08\nnetwork_fee = 0.05\n"
        'retail_series = {file = "prices.csv", unit = "EUR/MWh", markup = 0.2}\n'
    )
    gains = gridpact.sweep_gains(tmp_path, {"tariff.retail_series.markup": [0.15, 0.7]}, jobs=1)
    assert gains.runs["slots_without_band"].to_list() == [3, 0]
    assert "slots_without_band" in gains.warning


@pytest.mark.parametrize("planning", ["self_consumption", "arbitrage", "optimised", "local_market"])
def test_every_planner_runs_a_load_in_the_most_negative_hour(planning):
    boiler = {"name": "boiler", "energy_wh": 20_000, "power_w": 20_000, "from": "06:00"}
    homes = {"homes": 1, "pv_percent": 100, "export_max_w": 50_000, "planning": planning}
    population = {**homes, "deferrable": [{**boiler, "to": "22:00"}]}
    result = gridpact.run(build_content(DYNAMIC, population=population), engine="memory")
    assert result.slots["load_wh"].arg_max() == SPOT.index(-500)
    assert result.homes["fallback_plans"].sum() == 0
