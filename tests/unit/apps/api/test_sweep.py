"""Sweeps validate the whole grid first, and run every combination exactly once."""

import re
from datetime import date
from hashlib import sha256

import polars as pl
import pytest
from polars.testing import assert_frame_equal
from tests.unit.apps.cli.small_run import call, write_scenario

import gridpact
from gridpact.apps.api.sweep_table import FILE, lock_folder
from gridpact.core.errors import InputError, SettingWarning
from gridpact.energy.metering.import_warnings import READINGS_END

GRID = {"tariff.retail": [0.32, 0.3], "market.mechanism": ["auction", "uniform"]}
FEEDER = {
    "scenario.toml": """\
version = 1
name = "feeder"
currency = "EUR"
time_zone = "UTC"
first_day = 2016-06-09
slot_length_s = 3600
tariff = { retail = 0.30, feed_in = 0.08, network_fee = 0.04 }
profiles = { source = "simbench" }
population = { homes = 2 }
network = { reference = "csv:grid" }
carbon = { imports = "carbon.csv", supplier_mg_per_kwh = 400_000 }
""",
    "carbon.csv": "start,mg_per_kwh\n2016-06-09T00:00Z,450000\n2016-06-10T00:00Z,450000\n",
    "grid/buses.csv": "bus,vn_kv\nstation,0.4\nhome,0.4\n",
    "grid/external_grids.csv": "external_grid,bus,vm_pu\ngrid,station,1.0\n",
    "grid/lines.csv": "line,from_bus,to_bus,length_km,r_ohm_per_km,x_ohm_per_km,max_i_ka\n"
    "cable,station,home,0.45,0.2,0.1,0.2\n",
}


@pytest.fixture(scope="module")
def scenario(tmp_path_factory):
    return write_scenario(tmp_path_factory.mktemp("small"))


@pytest.fixture(scope="module")
def table(scenario):
    return gridpact.sweep(scenario, GRID, jobs=1)


@pytest.fixture
def feeder(tmp_path):
    (tmp_path / "grid").mkdir()
    for name, text in FEEDER.items():
        (tmp_path / name).write_text(text)
    return tmp_path


def sweep_problems(scenario, grid, **options):
    with pytest.raises(InputError) as refusal:
        gridpact.sweep(scenario, grid, jobs=1, **options)
    return [str(problem) for problem in refusal.value.problems]


def test_a_row_has_the_totals_of_its_run(scenario, table):
    rows = table.select("tariff.retail", "market.mechanism").rows()
    assert rows == [(0.3, "auction"), (0.3, "uniform"), (0.32, "auction"), (0.32, "uniform")]
    run = gridpact.run(scenario, engine="memory", market="uniform")  # retail is 0.3 in the file
    row = table.row(1, named=True)
    assert row["trades"] == run.slots["trades"].sum() > 0
    assert row["load_wh"] == run.slots["load_wh"].sum()
    assert row["difference_nano"] == run.members["difference_nano"].sum()
    assert (row["engine"], row["transactions"]) == ("arrays", run.result.ledger.transactions)
    assert row["vm_min_pu"] is None  # there is no network


def test_an_interrupted_sweep_runs_only_what_is_missing(scenario, table, tmp_path):
    def interrupt(done, total):
        if done == 3:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        gridpact.sweep(scenario, GRID, out=tmp_path, jobs=1, progress=interrupt)
    assert len(pl.read_parquet(tmp_path / FILE)) == 3
    told = []
    results = gridpact.sweep(
        scenario, GRID, out=tmp_path, jobs=1, progress=lambda *numbers: told.append(numbers)
    )
    assert told == [(3, 4), (4, 4)]
    assert_frame_equal(results, table)
    assert_frame_equal(pl.read_parquet(tmp_path / FILE), table)


@pytest.mark.parametrize("name", ["summary.parquet", "index.html"])
def test_a_sweep_overwrites_only_its_own_files(scenario, tmp_path, name):
    (out := tmp_path / "out").mkdir()
    (out / name).write_text("mine")
    for _ in ("first", "again"):
        gridpact.sweep_gains(scenario, {"seed": [1]}, out=out, jobs=1)
    assert [path.read_text() for path in (out / "kept").iterdir()] == ["mine"]
    assert (out / name).read_bytes() != b"mine"
    assert not list(out.glob("*-2.*"))


@pytest.mark.parametrize("as_value", [str, lambda name: [name]])
def test_a_changed_file_that_only_stored_runs_use_ends_a_sweep(tmp_path, as_value):
    def vary(*names):
        return {"profiles.file": list(map(as_value, names)), "seed": [1]}

    scenario, out = write_scenario(tmp_path), tmp_path / "out"
    text = (tmp_path / "homes.csv").read_text()
    (other := tmp_path / "other.csv").write_text(text)
    gridpact.sweep(scenario, vary("homes.csv", "other.csv"), out=out, jobs=1)
    assert len(gridpact.sweep(scenario, vary("homes.csv"), out=out, jobs=1)) == 2
    other.write_text(text.replace(",300,", ",301,", 1))
    assert len(sweep_problems(scenario, vary("homes.csv"), out=out)) == 1
    other.unlink()
    assert len(gridpact.sweep(scenario, vary("homes.csv"), out=out, jobs=1)) == 2


def test_a_changed_format_profile_ends_a_sweep(tmp_path):
    rows = (f"2025-06-0{1 + hour // 24} {hour % 24:02}:00,0.{hour % 7 + 2}" for hour in range(48))
    (file := tmp_path / "ada.csv").write_text("\n".join(["time,load_kwh", *rows]))
    study, out = tmp_path / "study", tmp_path / "out"
    assert call("init", study, "--from", file).code == 0
    gridpact.sweep(study, {"seed": [1]}, out=out, jobs=1)
    profile = study / "format.toml"
    profile.write_text(re.sub('(?i)unit = "kwh"', 'unit = "kw"', profile.read_text()))
    assert len(sweep_problems(study, {"seed": [1, 2]}, out=out)) == 1


def test_a_sweep_warns_of_readings_that_end_early(tmp_path):
    scenario, data = write_scenario(tmp_path), tmp_path / "homes.csv"
    lines = data.read_text().splitlines()
    last_day = lines[-1][:10]
    cut = (re.sub(",[^,]*", ",", row, count=1) if row[:10] == last_day else row for row in lines)
    data.write_text("\n".join(cut))
    with pytest.warns(SettingWarning, match=READINGS_END):
        gridpact.sweep(scenario, {"profiles.gaps": ["substitute"]}, jobs=1)


def test_a_folder_takes_more_values_and_nothing_else(scenario, tmp_path, monkeypatch):
    out = tmp_path / "out"
    gridpact.sweep(scenario, {"seed": [1]}, out=out, jobs=1)
    assert gridpact.sweep(scenario, {"seed": [2, 1]}, out=out, jobs=1)["seed"].to_list() == [1, 2]
    kept = (out / FILE).read_bytes()
    (other,) = sweep_problems(scenario, {"days": [1]}, out=out)
    assert "its existing runs vary seed; vary the same fields, or name another folder" in other
    (apart,) = sweep_problems(scenario, {"seed": [3]}, out=out)
    assert "contains only runs with other values" in apart
    changed = write_scenario(tmp_path)
    changed.write_text(changed.read_text().replace("300_000", "310_000"))
    (stale,) = sweep_problems(changed, {"seed": [1, 3]}, out=out)
    assert "have changed since its runs" in stale
    data = write_scenario(tmp_path).parent / "homes.csv"
    data.write_text(data.read_text().replace(",300,", ",301,", 1))
    (stale,) = sweep_problems(changed, {"seed": [1, 3]}, out=out)
    assert "have changed" in stale
    with monkeypatch.context() as installed:
        installed.setattr(
            "gridpact.simulation.scenario.variants.versions", lambda: ["market-of-lea 3"]
        )
        (stale,) = sweep_problems(scenario, {"seed": [1, 3]}, out=out)
        assert "have changed since its runs" in stale
    with lock_folder(out):
        (busy,) = sweep_problems(scenario, {"seed": [1]}, out=out)
    assert "another sweep is writing to this folder" in busy
    assert (out / FILE).read_bytes() == kept


@pytest.mark.parametrize("file", ["grid/lines.csv", "carbon.csv"])
@pytest.mark.usefixtures("feeder")
def test_network_and_carbon_files_identify_a_run(tmp_path, file):
    options = {"out": tmp_path / "out", "jobs": 1}
    gridpact.sweep(tmp_path, {"seed": [1]}, **options)
    assert len(gridpact.sweep(tmp_path, {"seed": [1, 2]}, **options)) == 2
    kept = (tmp_path / "out" / FILE).read_bytes()
    changed = tmp_path / file
    changed.write_text(FEEDER[file].replace("45", "90"))
    with pytest.raises(InputError):
        gridpact.sweep(tmp_path, {"seed": [1, 3]}, **options)
    assert (tmp_path / "out" / FILE).read_bytes() == kept
    sources = dict(gridpact.run(tmp_path, engine="memory").manifest.sources)
    assert sources[changed.name] == sha256(changed.read_bytes()).hexdigest()


def test_wrong_values_are_refused_with_what_they_come_with(scenario, tmp_path):
    grid = {"market.tie": ["time"], "market.mechanism": ["auction", "sharing"], "seed": [1, -1]}
    problems = sweep_problems(scenario, grid, out=tmp_path / "out")
    assert (
        "small.toml: seed: -1 is not allowed; allowed: a whole number from 0 to "
        "9223372036854775807; give a number in this range"
    ) in problems
    (tie,) = (problem for problem in problems if "market.tie" in problem)
    assert tie.endswith("remove it (with market.mechanism = 'sharing')")
    (day,) = sweep_problems(scenario, {"first_day": [date(2024, 5, 1)], "seed": [1, 2]})
    assert "the profiles hold" in day
    assert "10,001 combinations" in sweep_problems(scenario, {"seed": range(10**12)})[0]
    assert not (tmp_path / "out").exists()


def test_a_market_takes_members_whose_keys_only_another_one_knows(scenario):
    grid = {"market": ["auction", "sharing"], "market.tie": ["time"]}
    results = gridpact.sweep(scenario, grid, jobs=1)
    assert results["orders"].to_list() == [94, 0]
    assert results["engine"].to_list() == ["arrays", "memory"]
    run = gridpact.run(scenario, engine="memory", market="sharing")
    assert results["difference_nano"][1] == run.members["difference_nano"].sum()
    assert results["transactions"][1] == run.result.ledger.transactions > 0
    (unknown,) = sweep_problems(scenario, {"market": ["auktion"]})
    assert unknown.startswith("market: 'auktion' is not one of: auction, uniform")


def test_the_command_reads_fields_as_they_are_typed(scenario, tmp_path):
    out = tmp_path / "out"
    done = call("sweep", scenario, "--vary", "seed=1..2", "--out", out, "--jobs", 1)
    assert (done.code, done.out.splitlines()[0]) == (0, f"2 runs in {out / FILE}"), done.err
    assert str(out / "index.html") in done.out
    (period,) = set(pl.read_parquet(out / FILE)["period"])
    assert period in done.out
    assert period in (out / "index.html").read_text()
    done = call("sweep", scenario, "--vary", "market.gates=1,2", "--out", out / "2", "--jobs", 1)
    assert "\n1 of them ran on the slower engine memory: a slot has 2 gates\n" in done.out
    wrong = call("sweep", scenario, "--vary", "seed", "--vary", "days=1", "--vary", "days=2")
    assert wrong.code == 2
    assert "--vary seed: has no values; write FIELD=VALUE,VALUE" in wrong.err
    assert "days is given twice" in wrong.err


@pytest.mark.parametrize("market", ["auction", "sharing"])
def test_a_file_that_changes_during_a_sweep_stops_it(feeder, market):
    def edit(done, total):
        if done == 1:
            (feeder / "carbon.csv").write_text(FEEDER["carbon.csv"].replace("45", "90"))

    grid, out = {"market": [market], "seed": [1, 2, 3]}, feeder / "out"
    (problem,) = sweep_problems(feeder, grid, out=out, progress=edit)
    assert problem.startswith("carbon.csv:")
    assert len(pl.read_parquet(out / FILE)) == 1
    (feeder / "carbon.csv").write_text(FEEDER["carbon.csv"])
    resumed = gridpact.sweep(feeder, grid, out=out, jobs=1)
    assert_frame_equal(resumed, gridpact.sweep(feeder, grid, jobs=1))


def test_a_carbon_file_finer_than_the_slots_counts_with_its_mean(feeder):
    grid = {"market": ["auction", "sharing"]}
    constant = gridpact.sweep(feeder, grid, jobs=1)
    rows = (f"2016-06-09T{h:02}:00Z,100000\n2016-06-09T{h:02}:30Z,800000\n" for h in range(24))
    (feeder / "carbon.csv").write_text("start,mg_per_kwh\n" + "".join(rows))
    assert gridpact.sweep(feeder, grid, jobs=1)["load_ug"].equals(constant["load_ug"])


def test_computed_prices_and_a_single_text_are_valid_values(scenario):
    grid = {"tariff.retail": [3 * 0.1, 0.3], "market": "uniform"}
    assert gridpact.sweep(scenario, grid, jobs=1).select(*grid).rows() == [(0.3, "uniform")]
