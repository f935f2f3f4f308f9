"""The small example and the built-in scenario of [CESDT23], and what the manual says of them."""

from pathlib import Path
from typing import Any

import pytest
from tests.unit.apps.cli.small_run import call

SCENARIO = Path(__file__).resolve().parents[2] / "examples" / "papers" / "cesdt23.toml"


def run(scenario: Path, out: Path) -> Any:
    done = call("run", scenario, "--engine", "memory", "--out", out, "--json")
    assert done.code == 0, done.err
    return done.json


@pytest.fixture(scope="module")
def day(tmp_path_factory: pytest.TempPathFactory) -> Any:
    return run(SCENARIO, tmp_path_factory.mktemp("cesdt23") / "out")


def test_the_suggested_price_falls_and_rises_again(day: Any) -> None:
    """The report lists only the gates with offers."""
    prices = [gate["suggested_micro_per_kwh"] for gate in day["gates"] if gate["offers"]]
    lowest = min(prices)
    highest = max(prices[prices.index(lowest) :])
    assert [round(price / 1e6, 2) for price in (prices[0], lowest, highest)] == [0.16, 0.10, 0.26]


def test_generators_gain_as_well_as_consumers(day: Any) -> None:
    for name in ("consumers", "with_generation"):
        assert day["groups"][name]["cost_nano"] < day["groups"][name]["cost_without_nano"]


def test_the_peak_import_falls(day: Any) -> None:
    peaks_w = day["baseline"]["import_peak_w"], day["baseline"]["import_peak_without_market_w"]
    assert [round(power_w / 1000, 1) for power_w in peaks_w] == [4.0, 6.3]


def test_the_peak_import_stays_without_the_deferrable_loads(tmp_path: Path) -> None:
    text, _ = SCENARIO.read_text("utf-8").split("[[population.deferrable]]")
    scenario = tmp_path / "scenario.toml"
    scenario.write_text(text.replace("../..", SCENARIO.parents[2].as_posix()), "utf-8")
    baseline = run(scenario, tmp_path / "out")["baseline"]
    assert baseline["import_peak_w"] == baseline["import_peak_without_market_w"] > 0


def test_the_built_in_scenario_runs_by_its_name_in_any_folder(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    groups = run(Path("cesdt23"), tmp_path / "out")["groups"]
    for name in ("consumers", "with_generation"):
        assert groups[name]["members"] == 15
        assert groups[name]["cost_nano"] < groups[name]["cost_without_nano"]
