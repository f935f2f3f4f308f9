"""The table and charts of homes' devices, in a generated street without a grid."""

from dataclasses import replace
from datetime import date
from pathlib import Path
from typing import Any

import numpy as np
import polars as pl
import pytest
from tests.unit.simulation.scenario.test_generated_homes import build

import gridpact
from gridpact.core.text.amounts import energy_text
from gridpact.simulation.reports.baseline import FORESIGHT, collect_baseline_facts
from gridpact.simulation.reports.erasure import file_names, write_without
from gridpact.simulation.reports.member import devices
from gridpact.simulation.reports.member.bill import own_supplier
from gridpact.simulation.reports.member.page import MemberPages
from gridpact.simulation.reports.member.panels import Band, TimeAxis, draw_panel
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.runner.household_agents import HouseholdAgents
from gridpact.simulation.scenario import load_scenario
from gridpact.simulation.study import summarize_run
from gridpact.simulation.study.run import run_study

DEVICES = ("battery_w", "vehicle_w", "heat_pump_w", "deferrable_w", "flexible_w")


def build_street(**keys: Any) -> dict[str, Any]:
    # The clocks change on this day, so the slots differ in length.
    top = {"network": {"reference": "none"}, "first_day": date(2016, 3, 27), "slot_length_s": 7200}
    return build(top | {"agents": {}} | keys, homes=6)


@pytest.mark.parametrize("market", ["auction", "sharing", "bilateral", "requests", "blocks"])
def test_rows_balance_and_add_up_to_the_totals_of_homes(market: str) -> None:
    result = gridpact.run(build_street(market={"mechanism": market}), engine="memory")
    table = result.device_slots
    assert ("Foresight" in collect_baseline_facts(result.result)) == (market == "sharing")
    assert (FORESIGHT in summarize_run(result.result).warnings) == (market == "sharing")
    assert result.grid_slots.is_empty()
    assert len(table) == len(result.homes) * len(result.slots) > 0
    used_w = table.select(*DEVICES, "load_w", "spilled_w", "metered_net_w").sum_horizontal()
    assert used_w.to_list() == pytest.approx(table["pv_w"].to_list(), abs=1e-6)
    patterns = {member.participant_id: member.home for member in result.result.scenario.members}
    for home in result.result.homes:
        own, pattern = table.filter(participant=home.participant_id), patterns[home.participant_id]
        sums_wh = own.select(pl.col(DEVICES[:3]) * pl.col("length_s") / 3600).sum().row(0)
        battery_wh = home.charged_wh - home.discharged_wh
        assert sums_wh == pytest.approx((battery_wh, home.vehicle_charged_wh, home.heat_pump_wh))
        assert pattern is not None
        for device, columns in (
            (pattern.battery, ("battery_w", "battery_mode", "battery_soc_percent")),
            (pattern.vehicles, ("vehicle_w",)),
            (pattern.heat_pump, ("heat_pump_w", "indoor_c")),
        ):
            assert {own[name].count() for name in columns} == {len(own) if device else 0}
        if pattern.battery:
            drawable_wh = own["battery_soc_percent"][-1] / 100 * 5000 * 0.95
            assert drawable_wh == pytest.approx(home.stored_left_wh, abs=2)
    assert 0 < table["vehicle_soc_percent"].count() < table["vehicle_w"].count()


def test_erasure_removes_only_the_rows_of_the_member(tmp_path: Path) -> None:
    table = gridpact.run(build_street(), engine="memory", out=tmp_path / "out").device_slots
    path, name = tmp_path / "out/tables/device_slots.parquet", table["participant"][0]
    assert "follow" in table["battery_mode"]
    assert file_names(path, name)
    assert write_without(path, name)
    assert write_without(path, "follow")
    assert pl.read_parquet(path).equals(table.filter(pl.col("participant") != name))


def test_only_homes_have_charts_and_long_runs_have_daily_steps(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    result = gridpact.run(build_street(days=3), engine="memory")
    pages = MemberPages(result.result)
    for limit, steps in ((400, len(result.slots)), (20, 3)):
        monkeypatch.setattr(devices, "SLOTS_DRAWN_MAX", limit)
        drawn = [name for name in pages.participants if f'"0 0 {steps} 240"' in pages.page(name)]
        assert drawn == result.homes["participant"].to_list() != pages.participants


def test_a_page_states_unfinished_energy_and_keeps_grid_charges_apart() -> None:
    result = gridpact.run(build_street(), engine="memory").result
    home = replace(result.homes[0], unfinished_wh=22_300)
    charts = devices.DeviceCharts(replace(result, homes=(home,)), result.home_series)
    assert energy_text(22_300) in charts.render(home.participant_id)
    free = accounts_of(result)[0]
    charged = replace(free, capacity_nano=-(10**9), total_nano=free.total_nano - 10**9)
    before, after = (own_supplier(account, "EUR", 2).split("</b>") for account in (free, charged))
    assert before[0] == after[0]
    assert "1.00" in after[1]


def test_a_band_is_drawn_to_scale_and_leaves_gaps() -> None:
    band = Band("", "", np.array([0, np.nan, 25]), np.array([50, np.nan, 100]))
    assert 'd="M0 120H1V240H0zM2 0H3V180H2z"' in draw_panel("", TimeAxis(3, {}), [band])


def test_a_study_on_the_ledger_records_no_series(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(HouseholdAgents, "record_series")
    scenario = load_scenario("scenario.toml", build_street(market={"mechanism": "bilateral"}))
    assert run_study(scenario).engine == "memory"


def test_a_home_has_rows_only_while_it_is_a_member(tmp_path: Path) -> None:
    rows = [f"2016-06-{d:02}T{h:02}:00:00Z,300,400,500" for d in range(1, 13) for h in range(24)]
    (tmp_path / "load.csv").write_text("\n".join(["time,a,b,c", *rows]))
    content = build_street(first_day=date(2016, 6, 9), days=2)
    del content["population"]
    content["profiles"] = {"source": "csv", "file": str(tmp_path / "load.csv"), "unit": "wh"}
    content["participant"] = [
        {"id": name, "load": name, "own_battery": True, "from": date(2016, 6, day)}
        for name, day in (("c", 11), ("b", 10), ("a", 9))
    ]
    table = gridpact.run(content, engine="memory", out=tmp_path / "out").device_slots
    assert table.select("participant", "load_w").rows() == [("a", 300)] * 24 + [("b", 400)] * 12
    assert table["start_utc"][24] == table["start_utc"][12]
