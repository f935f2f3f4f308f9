"""The benchmark of a market's months runs each step as a real command."""

from datetime import date

from gridpact.lab.benches import market_life


def test_each_step_of_a_short_month_is_measured(monkeypatch):
    monkeypatch.setattr(market_life, "START", date(2016, 4, 29))
    monkeypatch.setattr(market_life, "FILE_DAY", 5)
    month, end = market_life.bench_market_life(members=4, months=1).values()
    for step in ("trade", "status", "import", "settle", "close"):
        assert month[f"{step}_peak_mb"] > 0
    for step in ("backup", "snapshot", "restore", "audit"):
        assert end[f"{step}_peak_mb"] > 0
    assert 0 < end["snapshot_mb"] < month["ledger_mb"]
