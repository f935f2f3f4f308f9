"""The agent benchmark reports its metrics for every planning method."""

from functools import partial

import pytest

from gridpact.lab.benches import agents
from gridpact.lab.benches.agents import bench_agents


def test_figures_per_way_of_planning(monkeypatch: pytest.MonkeyPatch) -> None:
    # A small training sample is enough to beat the naive forecast.
    monkeypatch.setattr(
        agents, "LearnedForecast", partial(agents.LearnedForecast, rows_max=5_000, rounds=20)
    )
    figures = bench_agents(homes=4, history_days=21, forecast_days=2)
    assert list(figures) == ["self_consumption", "arbitrage", "optimised", "forecast", "quotes"]
    for planning in ("self_consumption", "arbitrage", "optimised"):
        assert figures[planning]["homes"] == 4
        assert figures[planning]["day_s"] > 0
    assert figures["optimised"]["ratio"] == pytest.approx(
        figures["optimised"]["baseline_s"] / figures["optimised"]["ours_s"]
    )
    assert figures["forecast"]["members"] == 99
    assert figures["forecast"]["skill"] > 0
    quotes = figures["quotes"]
    assert quotes["orders"] > 9_000
    assert quotes["within_limit"] == (quotes["day_s"] <= quotes["limit_day_s"])
