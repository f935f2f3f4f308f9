"""Sweeps report the gains of independent runs by member and group, with intervals over seeds."""

import shutil
from dataclasses import replace
from itertools import product
from statistics import mean, stdev

import polars as pl
import pytest
from hypothesis import given
from hypothesis import strategies as st
from polars.testing import assert_frame_equal
from scipy.stats import binomtest, norm, t
from tests.unit.apps.api.test_comparison import here
from tests.unit.apps.cli.small_run import write_scenario

import gridpact
from gridpact.apps.api import comparison
from gridpact.apps.api.sweep_table import INPUTS, MEMBERS
from gridpact.core.errors import InputError
from gridpact.simulation.comparison.metrics import UNEQUAL_TERMS
from gridpact.simulation.comparison.rows import measures_of
from gridpact.simulation.comparison.sentences import lead_of
from gridpact.simulation.comparison.statistics import (
    compute_gini,
    compute_margin_factor,
    compute_share_interval,
    describe_gains,
)
from gridpact.simulation.comparison.sweep_summary import describe_periods, format_summary

# Firm contracts on a naive forecast make some members lose.
STREET = """\
version = 1
name = "street"
currency = "EUR"
time_zone = "Europe/Berlin"
first_day = 2016-06-09
slot_length_s = 3600
tariff = { retail = 0.32, feed_in = 0.08, network_fee = 0.05 }
profiles = { source = "simbench" }
market = { settlement = "firm" }
battery = { capacity_wh = 5_000, charge_w = 2_500 }
population = { homes = 8, pv_percent = 50, battery_percent = 25 }
participant = [{ id = "shop", load = "g1-c-084", group = "trade" }]
"""
PRICES = """\
[tariff]
feed_in = 0.08
retail_series = { file = "hours.csv", column = "price", unit = "ct/kWh", markup = 0 }
network_fee_series = { file = "hours.csv", column = "price", unit = "ct/kWh", factor = 0.1 }
"""
WEATHER = """\
tariff = { retail = 0.32, feed_in = 0.08, network_fee = 0.05 }
weather = { file = "hours.csv", column = "degrees" }
"""
# Under a flat tariff, a battery needs no forecast. A boiler that waits for the sun does.
FORESIGHT = STREET.replace('market = { settlement = "firm" }', "").replace(
    "battery_percent = 25",
    'deferrable = [{ name = "boiler", energy_wh = 4000, power_w = 4000,'
    ' from = "06:00", to = "20:00" }]',
)
FORESIGHT += "grid_charges = { capacity_per_kw_month = 4.0 }\n"
SHARE = "population.pv_percent"
GRID = {SHARE: [0, 50], "seed": [1, 2, 3]}
TABLES = ("runs", "members", "groups", "summary", "member_summary")


@pytest.fixture(scope="module")
def street(tmp_path_factory):
    folder = tmp_path_factory.mktemp("street")
    (folder / "scenario.toml").write_text(STREET)
    return folder


@pytest.fixture(scope="module")
def gains(street):
    return gridpact.sweep_gains(street, GRID, out=street / "out", jobs=1)


def test_members_and_groups_have_the_gains_of_a_run_on_the_ledger(street, gains):
    run = gridpact.run(street, seed=2, engine="memory")
    chosen = (pl.col(SHARE) == 50) & (pl.col("seed") == 2)
    expected = dict(run.members.select("participant", "difference_nano").rows())
    members = gains.members.filter(chosen)
    assert dict(members.select("participant", "difference_nano").rows()) == expected
    owners = [m.participant_id for m in run.result.scenario.members if m.pv_column]
    groups = gains.groups.filter(chosen).rows_by_key("group", named=True, unique=True)
    assert {name: row["members"] for name, row in groups.items()} == {
        "all members": 9,
        "with PV": 4,
        "without PV": 5,
        "with battery": 2,
        "without battery": 7,
        "trade": 1,
    }
    assert groups["with PV"]["gain_mean_nano"] == mean(expected[name] for name in owners)
    assert groups["trade"]["gain_min_nano"] == expected["shop"] != 0
    row = gains.runs.filter(chosen).row(0, named=True)
    assert row["gini"] == groups["all members"]["gini"] == compute_gini(list(expected.values()))
    assert row["import_peak_w"] == -run.slots["metered_net_wh"].min()


def test_runs_of_different_lengths_state_their_own_periods(street):
    runs = gridpact.sweep(street, {"days": [1, 2]}, jobs=1)
    periods = ["Thu 9 June 2016", "Thu 9 June 2016 to Fri 10 June 2016"]
    assert runs["period"].to_list() == periods
    assert "; ".join(periods) in describe_periods(runs)


def test_cost_counts_stored_energy_and_differs_from_its_baseline_by_the_gain(gains):
    groups = gains.groups.filter(group="all members")
    costs_nano = -gains.runs["total_nano"] - gains.runs["energy_change_nano"]
    expected = (costs_nano / gains.runs["members"]).to_list()
    assert groups["cost_mean_nano"].to_list() == pytest.approx(expected)
    for row in gains.groups.iter_rows(named=True):
        saved_nano = row["cost_without_market_mean_nano"] - row["cost_mean_nano"]
        assert saved_nano == pytest.approx(row["gain_mean_nano"], abs=1)


def test_the_table_and_the_page_show_the_cost(street, gains):
    cost = gains.summary.filter(pl.col(SHARE) == 0, group="all members", metric="cost_mean_nano")
    text = f"{cost['mean'].item() / 1e9:.2f}"
    assert text in format_summary(gains.summary, "EUR").split()
    assert f"<td>{text} ±" in (street / "out/index.html").read_text(encoding="utf-8")


@pytest.mark.parametrize("letters", [1, 30, 52, 53, 200])
def test_the_table_keeps_all_figures_within_80_columns(gains, letters):
    wide = gains.summary.with_columns(pl.col(SHARE).cast(pl.String).str.pad_start(letters, "x"))
    text = format_summary(wide, "EUR")
    assert max(map(len, text.splitlines())) <= 80
    assert text.count("±") == 8


def test_the_warning_names_the_fields_that_change_the_baseline(street):
    grid = {"tariff.retail": [0.3, 0.4], "tariff.network_fee": [0.04, 0.05]}
    warning = gridpact.sweep_gains(street, grid, jobs=1).warning
    assert [field for field in grid if field in warning] == ["tariff.retail"]


def test_intervals_are_those_of_the_mean_over_seeds(gains):
    chosen = (pl.col(SHARE) == 50) & (pl.col("group") == "without PV")
    values = gains.groups.filter(chosen)["gain_mean_nano"].to_list()
    row = gains.summary.filter(chosen, metric="gain_mean_nano").row(0, named=True)
    interval = t.interval(0.95, 2, mean(values), stdev(values) / 3**0.5)
    assert (row["seeds"], row["low"], row["high"]) == pytest.approx((3, *interval))
    assert row["low"] < row["mean"] < row["high"]
    shop = gains.members.filter(pl.col(SHARE) == 50, participant="shop")["difference_nano"]
    row = gains.member_summary.filter(pl.col(SHARE) == 50, participant="shop").row(0, named=True)
    assert row["mean"] == pytest.approx(shop.mean())


@pytest.mark.parametrize(("metric", "limit"), [("losing_percent", 100), ("gini", 1)])
def test_intervals_of_shares_stay_in_range(gains, metric, limit):
    groups = gains.groups.filter(pl.col(SHARE) == 50)
    rows = gains.summary.filter(pl.col(SHARE) == 50, metric=metric, seeds=3)
    leaves_range = []
    for group, centre, low, high in rows.select("group", "mean", "low", "high").rows():
        margin = groups.filter(group=group)[metric].std() * compute_margin_factor(3)
        leaves_range.append(not margin <= centre <= limit - margin)
        assert 0 <= low <= centre <= high <= limit
        assert (low, high) == pytest.approx(compute_share_interval(centre, margin, limit))
    assert any(leaves_range)


@pytest.mark.parametrize("count", [1, 10, 39])
def test_a_binomial_share_gets_wilsons_interval(count):
    share = count / 40
    margin = norm.ppf(0.975) * (share * (1 - share) / 40) ** 0.5
    expected = binomtest(count, 40).proportion_ci(method="wilson")
    assert compute_share_interval(share, margin, 1) == pytest.approx(tuple(expected))


def test_undefined_figures_are_empty(street, gains):
    without_pv = gains.summary.filter(pl.col(SHARE) == 0)
    assert "with PV" not in without_pv["group"]
    gini = without_pv.filter(group="all members", metric="gini").select("seeds", "mean", "low")
    assert gini.row(0) == (0, None, None)
    single = gridpact.sweep_gains(street, {SHARE: [50]}, jobs=1).summary
    assert single["low"].null_count() == len(single)
    assert "±" not in format_summary(single, "EUR")


def test_gains_from_unmet_needs_are_flagged(gains, tmp_path):
    # Batteries that serve firm sales run differently, so the runs have a warning of their own.
    equal = gains.runs.with_columns(
        without_market_nano=0,
        at_tariffs_nano=0,
        final_energy_nano=0,
        stored_left_wh=0,
        stored_left_without_market_wh=0,
    )
    gains = replace(gains, runs=equal)
    assert not gains.warning
    moved = gains.runs.with_columns(at_tariffs_nano=(pl.col("seed") - 2) * 10**9)
    assert "2 of 6" in replace(gains, runs=moved).warning
    colder = replace(gains, runs=gains.runs.with_columns(cold_mkh=pl.col("seed") - 2))
    assert "2 of 6" in colder.warning
    emptier = gains.runs.with_columns(stored_left_wh=0, stored_left_without_market_wh=1000)
    assert not replace(gains, runs=emptier).warning  # The gain prices it.
    cooler = gains.runs.with_columns(heat_left_wh=0, heat_left_without_market_wh=1000)
    assert "6 of 6" in replace(gains, runs=cooler).warning
    assert colder.warning in colder.write_page(tmp_path).read_text(encoding="utf-8")


@pytest.mark.parametrize("column", ["missing_wh", "heat_left_wh"])
def test_unpriced_energy_is_compared_between_settings_and_not_between_seeds(gains, column):
    for wh_per_percent in (0, 1, 446):
        energy_wh = pl.col("seed") * 5000 + pl.col(SHARE) * wh_per_percent
        warning = replace(gains, runs=gains.runs.with_columns(energy_wh.alias(column))).warning
        assert (f"({column})" in warning) == ("22.3" in warning) == (wh_per_percent == 446)


def test_a_resumed_sweep_has_the_same_tables(street, gains, tmp_path):
    out = shutil.copytree(street / "out", tmp_path / "out")
    lost, damaged, *_ = sorted((out / MEMBERS).iterdir())
    lost.unlink()
    told = []
    resumed = gridpact.sweep_gains(
        street, GRID, out=out, jobs=1, progress=lambda done, _: told.append(done)
    )
    assert told == [5, 6]
    for name in TABLES:
        assert_frame_equal(getattr(resumed, name), getattr(gains, name))
        assert_frame_equal(pl.read_parquet(out / f"{name}.parquet"), getattr(gains, name))
    damaged.write_bytes(b"PAR1")
    with pytest.raises(InputError, match=damaged.name):
        gridpact.sweep_gains(street, GRID, out=out, jobs=1)


def test_values_stay_text_on_the_page(tmp_path):
    grid = {"participant.label": ["<img src=x>", "@bid"]}
    gains = gridpact.sweep_gains(write_scenario(tmp_path), grid, jobs=1)
    page = gains.write_page(tmp_path / "page").read_text(encoding="utf-8")
    assert not any(text in page for text in ("<img src=x>", "\\u003cimg src=x", '"@bid"]'))
    assert "&lt;img src=x&gt;" in page


def test_a_loss_counts_if_it_rounds_to_a_cent():
    assert describe_gains([-5_000_000, -4_999_999, 0, 10**9])["losing_percent"] == 25


@given(st.lists(st.integers(-(10**12), 10**12), min_size=1, max_size=12).filter(any))
def test_gini_is_the_bounded_mean_difference_of_all_pairs(gains):
    count = len(gains)
    differences = sum(abs(first - second) for first, second in product(gains, gains))
    assert compute_gini(gains) == differences / (2 * count * sum(map(abs, gains)))
    assert 0 <= compute_gini(gains) <= (count - 1) / count


@pytest.mark.parametrize("count", [2, 3, 4, 5, 10, 31, 1000])
def test_the_margin_is_that_of_students_t(count):
    assert compute_margin_factor(count) == pytest.approx(t.ppf(0.975, count - 1) / count**0.5)


def test_each_row_of_a_comparison_adds_up_against_its_own_baseline(tmp_path, monkeypatch):
    (tmp_path / "scenario.toml").write_text(FORESIGHT)
    monkeypatch.setattr(comparison, "worker_pool", here)
    compared = comparison.compare_markets(tmp_path, markets=["auction", "sharing"])
    for day in compared.days:
        saved_nano = day.paid_without_market_nano - day.paid_nano + day.charges_saved_nano
        assert day.gain_nano == saved_nano + day.received_nano - day.received_without_market_nano
    assert compared.unequal_markets == ("sharing",)
    equal = replace(compared, days=compared.days[:2])
    for shown, is_unequal in ((compared, True), (equal, False)):
        assert (UNEQUAL_TERMS in lead_of(shown)) is is_unequal
        assert any("paired run" in measure.title for measure in measures_of(shown)) is is_unequal


@pytest.mark.parametrize(
    ("grid", "is_unequal"),
    [
        ({"market": ["auction", "sharing"]}, True),
        ({"market": ["auction", "uniform"], "seed": [1, 2]}, False),
    ],
)
def test_a_sweep_warns_if_its_markets_have_different_baselines(tmp_path, grid, is_unequal):
    (tmp_path / "scenario.toml").write_text(FORESIGHT)
    assert (UNEQUAL_TERMS in gridpact.sweep_gains(tmp_path, grid, jobs=1).warning) is is_unequal


def write_series(folder, tables):
    """Write the street with a file of hourly prices and temperatures."""
    hours = product((8, 9), range(24))
    rows = "".join(f"2016-06-0{d}T{h:02}:00+02:00,{30 + h},{h}\n" for d, h in hours)
    (folder / "hours.csv").write_text(f"time,price,degrees\n{rows}")
    tariff = "tariff = { retail = 0.32, feed_in = 0.08, network_fee = 0.05 }\n"
    (folder / "scenario.toml").write_text(STREET.replace(tariff, "") + tables)


@pytest.mark.parametrize("tables", [PRICES, WEATHER], ids=["prices", "weather"])
def test_a_changed_file_of_prices_or_weather_ends_a_sweep(tmp_path, tables):
    write_series(tmp_path, tables)
    gridpact.sweep(tmp_path, {"seed": [1]}, out=tmp_path / "out", jobs=1)
    file = tmp_path / "hours.csv"
    file.write_text(file.read_text().replace(",31,1\n", ",32,2\n"))
    with pytest.raises(InputError, match="have changed"):
        gridpact.sweep(tmp_path, {"seed": [1, 2]}, out=tmp_path / "out", jobs=1)


def test_a_comparison_with_price_series_trades_nothing_without_a_market(tmp_path, monkeypatch):
    write_series(tmp_path, PRICES + '[agents]\nplanning = "local_market"\n')
    monkeypatch.setattr(comparison, "worker_pool", here)
    without, auction = comparison.compare_markets(tmp_path, markets=["auction"]).days
    assert (without.traded_wh, set(without.gains_nano.values())) == (0, {0})
    saved_nano = without.paid_nano - auction.paid_nano + auction.final_energy_nano
    assert auction.gain_nano == saved_nano + auction.received_nano - without.received_nano != 0


def test_a_mean_is_empty_if_the_run_of_a_seed_is_missing(street, gains, tmp_path):
    out = shutil.copytree(street / "out", tmp_path / "out")
    extended = gridpact.sweep_gains(street, {SHARE: [50, 75], "seed": [1, 2]}, out=out, jobs=1)
    for name in ("summary", "member_summary"):
        table = getattr(extended, name)
        assert set(table.filter(pl.col(SHARE) == 75).select("mean", "low", "high").rows()) == {
            (None, None, None)
        }
        assert_frame_equal(table.filter(pl.col(SHARE) < 75), getattr(gains, name))
    incomplete = replace(extended, summary=extended.summary.filter(pl.col(SHARE) == 75))
    page = incomplete.write_page(tmp_path / "page").read_text(encoding="utf-8")
    assert "Nobody is worse off" not in page
    assert "n/a" in format_summary(incomplete.summary, "EUR")


def test_a_mean_is_empty_if_a_seed_has_no_value(street, gains, tmp_path):
    out = shutil.copytree(street / "out", tmp_path / "out")
    file = out / MEMBERS / f"{gains.runs[INPUTS][-1]}.parquet"
    pl.read_parquet(file).with_columns(pl.col("difference_nano") * 0).write_parquet(file)
    summary = gridpact.sweep_gains(street, GRID, out=out, jobs=1).summary
    gini = summary.filter(pl.col(SHARE) == 50, group="all members", metric="gini")
    assert gini.select("seeds", "mean", "low", "high").row(0) == (2, None, None, None)
