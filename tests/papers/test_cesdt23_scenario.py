"""The scenario with the market rules of [CESDT23], and what its page says about the result."""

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
    assert [round(price / 1e6, 2) for price in (prices[0], lowest, highest)] == [0.17, 0.10, 0.27]


def test_the_scarcity_term_raises_the_price_while_nobody_offers(day: Any) -> None:
    first, second, *_ = day["gates"]
    assert first["offers"] == 0
    assert second["suggested_micro_per_kwh"] > first["suggested_micro_per_kwh"]


def test_the_peak_import_falls(day: Any) -> None:
    peaks_w = day["baseline"]["import_peak_w"], day["baseline"]["import_peak_without_market_w"]
    assert [round(power_w / 1000, 1) for power_w in peaks_w] == [3.4, 5.6]


def test_the_peak_import_stays_without_the_deferrable_loads(tmp_path: Path) -> None:
    text, _ = SCENARIO.read_text("utf-8").split("[[population.deferrable]]")
    scenario = tmp_path / "scenario.toml"
    scenario.write_text(text, "utf-8")
    baseline = run(scenario, tmp_path / "out")["baseline"]
    assert baseline["import_peak_w"] == baseline["import_peak_without_market_w"] > 0


def test_the_peak_import_rises_on_another_day(tmp_path: Path) -> None:
    scenario = tmp_path / "scenario.toml"
    scenario.write_text(SCENARIO.read_text("utf-8").replace("2016-06-09", "2016-06-07"), "utf-8")
    baseline = run(scenario, tmp_path / "out")["baseline"]
    assert baseline["import_peak_w"] > baseline["import_peak_without_market_w"]


def test_the_built_in_scenario_runs_by_its_name_in_any_folder(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    groups = run(Path("cesdt23"), tmp_path / "out")["groups"]
    for name in ("consumers", "with_generation"):
        assert groups[name]["members"] == 15
        assert groups[name]["cost_nano"] < groups[name]["cost_without_nano"]
