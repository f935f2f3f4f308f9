"""Runs, sweeps and comparisons disclose netting, settings without effect and grid violations."""

from dataclasses import replace

import polars as pl
import pytest
from tests.unit.apps.api.test_comparison import here
from tests.unit.simulation.runner.small_day import scenario_in, with_feeder

import gridpact
from gridpact.apps.api import comparison
from gridpact.apps.api.runs import choose_scenario
from gridpact.apps.api.sweep_warnings import (
    describe_unsolved_runs,
    describe_violations,
    list_setting_warnings,
)
from gridpact.core.errors import InputError, SettingWarning
from gridpact.core.model import CarbonPolicy, CarbonRules
from gridpact.energy.metering.import_warnings import NO_POWER_FLOW
from gridpact.simulation.comparison.metrics import market_day
from gridpact.simulation.comparison.rows import measures_of
from gridpact.simulation.comparison.sentences import headline, lead_of, list_comparison_notes
from gridpact.simulation.comparison.summary import comparison_json
from gridpact.simulation.reports.facts import facts_of
from gridpact.simulation.reports.member.page import MemberPages
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.study import run_study

pytestmark = pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")

HOME = """\
version = 1
name = "home"
currency = "EUR"
time_zone = "UTC"
first_day = 2025-03-08
slot_length_s = 3600
market = { settlement = "firm" }
profiles = { file = "hours.csv", unit = "kwh" }
participant = [{ id = "ann", import = "in", export = "out" }]
[tariff]
retail = 0.30
feed_in = 0.08
network_fee = 0.04
"""
SERIES = 'retail_series = { file = "hours.csv", column = "price", unit = "ct/kWh", markup = 0 }\n'
NETTING_NANO = 12 * 300 * (300_000 - 80_000)


@pytest.fixture
def home(tmp_path):
    """A single home that imports 300 Wh in each hour, and exports 500 Wh in twelve of them."""
    rows = (
        f"2025-03-{day:02}T{hour:02}:00:00Z,0.3,{0.5 * (6 <= hour < 18)},30\n"
        for day in range(1, 9)
        for hour in range(24)
    )
    (tmp_path / "hours.csv").write_text("time,in,out,price\n" + "".join(rows))
    (tmp_path / "scenario.toml").write_text(HOME)
    return tmp_path


def test_a_run_warns_with_the_gain_from_netting(home):
    with pytest.warns(SettingWarning, match=r"0\.79\sEUR"):
        run = gridpact.run(home, engine="memory")
    assert run.members["difference_nano"].sum() == NETTING_NANO


@pytest.mark.parametrize("market", ["auction", "sharing"])
def test_a_run_warns_of_the_gain_from_sharing_with_oneself(home, market):
    # In two of the twelve hours, the network fee exceeds the saving and nothing is shared.
    window = 'window = [{ days = "all", from = "06:00", to = "08:00", retail = 0.10 }]\n'
    (home / "scenario.toml").write_text(HOME.replace("firm", "metered") + window)
    with pytest.warns(SettingWarning, match=r"0\.54\sEUR"):
        run = gridpact.run(home, engine="memory", market=market)
    assert run.result.netting_nano == run.members["difference_nano"].sum() == 10 * 300 * 180_000


def test_a_study_on_the_engine_memory_has_the_gain_from_netting(home):
    scenario = choose_scenario(home, days=None, seed=None)
    study = run_study(replace(scenario, sealed_deposit_micro=1000))
    assert (study.engine, study.netting_nano) == ("memory", NETTING_NANO)


@pytest.mark.parametrize("market", ["requests", "bilateral", "blocks"])
def test_other_markets_do_not_net(home, market):
    study = run_study(choose_scenario(home, days=None, seed=None, market=market))
    assert study.netting_nano == sum(account.difference_nano for account in study.accounts) == 0


def test_a_sweep_has_the_gain_from_netting_and_the_physical_import(home):
    with pytest.warns(SettingWarning, match=r"2 of 2 .*0\.79\sEUR"):
        runs = gridpact.sweep(home, {"market.settlement": ["firm", "metered"]}, jobs=1)
    assert list(runs["netting_nano"]) == list(runs["difference_nano"])
    # Metered settlement shares the same energy with its own producer, who pays the network fee.
    assert list(runs["difference_nano"]) == [NETTING_NANO, NETTING_NANO - 3600 * 40_000]
    assert list(runs["net_import_wh"]) == [3600, 3600]


def test_a_sweep_warns_of_a_key_that_a_series_replaces_also_when_resumed(home):
    (home / "scenario.toml").write_text(HOME + SERIES)
    for _ in range(2):
        gains = gridpact.sweep_gains(home, {"tariff.retail": [0.3, 0.4]}, out=home / "out", jobs=1)
        assert "tariff.retail_series" in gains.warning
        assert "Varying tariff.retail" in gains.warning


@pytest.mark.parametrize(("orders", "count"), [([1, 1, 2, 2], 1), ([1, 1, 2, 3], 0)])
def test_a_field_is_reported_only_if_it_never_changes_a_result(orders, count):
    runs = pl.DataFrame({"a": [1, 1, 2, 2], "b": [1, 2, 1, 2], "c": 1, "orders": orders})
    assert len(list_setting_warnings(runs, ["a", "b", "c"], "EUR")) == count


def test_a_sweep_warns_of_violations(home):
    gains = gridpact.sweep_gains(home, {"seed": [1, 2]}, jobs=1)
    assert not describe_violations(gains.runs)
    runs = gains.runs.with_columns(violations=pl.Series([0, 78]), vm_min_pu=0.9, vm_max_pu=1.1)
    assert all(text in replace(gains, runs=runs).warning for text in ("1 of 2", "78", "1.100"))
    assert not describe_unsolved_runs(runs)
    mixed = runs.with_columns(violations=pl.Series([78, None]), unsolved_slots=pl.Series([0, 13]))
    assert all(text in describe_violations(mixed) for text in ("1 of 2", "78", "1.100"))
    assert all(text in describe_unsolved_runs(mixed) for text in ("1 of 2", "13"))
    assert describe_unsolved_runs(mixed) in replace(gains, runs=mixed).warning


def test_a_comparison_shows_netting_once_violations_and_a_small_lead(home, monkeypatch):
    monkeypatch.setattr(comparison, "worker_pool", here)
    result = comparison.compare_markets(home, markets=["auction", "uniform"])
    markets = comparison_json(result)["markets"]
    assert [day["netting_nano"] for day in markets.values()] == [0, NETTING_NANO, NETTING_NANO]
    assert sum("0.79" in note for _, note in list_comparison_notes(result)) == 1
    tariffs, auction, uniform = result.days
    uniform = replace(uniform, violations=78, gains_nano={"ann": NETTING_NANO + 20_000_000})
    weak = replace(result, days=(tariffs, auction, uniform))
    assert "78" in [measure.text(uniform) for measure in measures_of(weak)]
    assert "uniform" in lead_of(weak)
    assert "0.02" in headline(weak)
    refused = replace(result, refused={"microgrid": ("ann: has a car", "ben: has a car")})
    assert list(list_comparison_notes(refused))[-1][1].count("has a car") == 1


def test_registers_with_a_simulated_battery_are_not_labelled_as_metered(home):
    assert "Energy taken" in facts_of(gridpact.run(home, engine="memory").result)
    (home / "scenario.toml").write_text(HOME + "[battery]\ncapacity_wh = 5000\ncharge_w = 2500\n")
    assert "Energy taken" not in facts_of(gridpact.run(home, engine="memory").result)


@pytest.mark.parametrize(
    ("vary", "remedy"),
    [({"settlement": ["firm"]}, r"market\.settlement"), ({"market": ["mine"]}, "plug-in")],
)
def test_a_wrong_field_or_market_gets_its_remedy(home, vary, remedy):
    with pytest.raises(InputError, match=remedy):
        gridpact.sweep(home, vary)


def test_membership_dates_with_simbench_are_rejected_with_the_reason(home):
    text = HOME.replace('file = "hours.csv", unit = "kwh"', 'source = "simbench"')
    text = text.replace('import = "in", export = "out"', 'load = "g1-c-084", from = 2016-06-09')
    (home / "scenario.toml").write_text(text.replace("2025-03-08", "2016-06-09"))
    with pytest.raises(InputError, match="profiles from files") as caught:
        gridpact.run(home)
    assert len(caught.value.problems) == 1


def test_runs_and_sweeps_warn_of_substituted_readings(home):
    rows = (home / "hours.csv").read_text().splitlines(keepends=True)
    (home / "hours.csv").write_text("".join(rows[:-5] + rows[-2:]))
    (home / "scenario.toml").write_text(HOME.replace('"kwh"', '"kwh", gaps = "substitute"'))
    with pytest.warns(SettingWarning, match="3 of 192"):
        gridpact.run(home, engine="memory")
    runs = gridpact.sweep(home, {"market": ["auction", "sharing"]}, jobs=1)
    assert runs["warnings"].str.starts_with("3 of ").all()


def test_studies_warn_of_slots_without_a_power_flow(tmp_path):
    scenario = with_feeder(scenario_in(tmp_path), tmp_path, ampere=100)
    (lines,) = tmp_path.rglob("lines.csv")
    pl.read_csv(lines).with_columns(length_km=100, r_ohm_per_km=5).write_csv(lines)
    arrays, memory = run_study(scenario), run_study(replace(scenario, sealed_deposit_micro=1000))
    assert (arrays.engine, memory.engine) == ("arrays", "memory")
    assert arrays.warnings == memory.warnings
    assert NO_POWER_FLOW in arrays.warnings[0]
    assert not list_setting_warnings(pl.DataFrame({"warnings": arrays.warnings[:1]}), [], "EUR")


@pytest.mark.parametrize(("deposit_micro", "engine"), [(0, "arrays"), (1000, "memory")])
def test_totals_are_empty_if_some_slots_have_no_power_flow(tmp_path, deposit_micro, engine):
    scenario = with_feeder(scenario_in(tmp_path), tmp_path, ampere=100)
    (lines,) = tmp_path.rglob("lines.csv")
    pl.read_csv(lines).with_columns(length_km=3, r_ohm_per_km=5).write_csv(lines)
    carbon = CarbonPolicy(CarbonRules(0, 400_000), 400_000)
    study = run_study(replace(scenario, carbon=carbon, sealed_deposit_micro=deposit_micro))
    assert study.engine == engine
    assert 0 < len(study.carbon_slots) < len(study.grid_slots) == len(study.slots)
    totals = study.sum_tables().row(0, named=True)
    flows = ("vm_min_pu", "vm_max_pu", "loading_max_percent", "losses_wh", "imported_ug", "load_ug")
    assert {totals[name] for name in flows} == {None}
    assert totals["violations"] is None
    assert totals["unsolved_slots"] == len(study.slots) - len(study.carbon_slots)
    day = market_day(study, "auction")
    assert (day.losses_wh, day.vm_max_pu, day.carbon, day.violations) == (None,) * 4
    assert day.unsolved_slots == totals["unsolved_slots"]


def test_a_member_without_a_bill_counts_in_runs_and_sweeps(home):
    idle = '}, { id = "ben", load = "idle" }]'
    (home / "scenario.toml").write_text(HOME.replace('"out" }]', f'"out" {idle}'))
    hours = home / "hours.csv"
    pl.read_csv(hours).with_columns(idle=0).write_csv(hours)
    run = gridpact.run(home, engine="memory")
    assert list(run.bills["participant"]) == ["ann"]
    assert (
        list(run.members["participant"]) == MemberPages(run.result).participants == ["ann", "ben"]
    )
    assert MemberPages(run.result).page("ben")
    runs = gridpact.sweep(home, {"seed": [1]}, jobs=1)
    assert runs["gain_mean_nano"][0] == run.members["difference_nano"].mean() == NETTING_NANO / 2
    assert run_study(run.result.scenario).accounts == accounts_of(run.result)
