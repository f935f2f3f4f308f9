"""Carbon output in the HTML report, the terminal and the tables."""

import csv
import io
from dataclasses import replace

import msgspec
import numpy as np
import pytest
from tests.unit.simulation.runner.small_day import IMPORT, run, traced

from gridpact.core.model import RunResult
from gridpact.simulation.reports.carbon import time_series
from gridpact.simulation.reports.carbon.time_series import (
    member_figure,
    mix_figure,
    store_figure,
    use_of,
)
from gridpact.simulation.reports.export.table_files import table
from gridpact.simulation.reports.export.tables import frame_of
from gridpact.simulation.reports.facts import facts_of
from gridpact.simulation.reports.page.carbon_section import carbon_section
from gridpact.simulation.reports.page.plots import Figure
from gridpact.simulation.reports.page.report import report_page
from gridpact.simulation.reports.physics import carbon_totals, intensity_text, mass_text
from gridpact.simulation.reports.timeline import timeline_of


@pytest.fixture(scope="module")
def result(tmp_path_factory: pytest.TempPathFactory) -> RunResult:
    """A small day with carbon, batteries and a network."""
    folder = tmp_path_factory.mktemp("traced")
    return run(traced(folder), folder).result


def part(result: RunResult) -> str:
    section = carbon_section(result, timeline_of(result))
    assert section is not None
    return str(section.html)


def mix_of(result: RunResult) -> Figure:
    timeline = timeline_of(result)
    return mix_figure(result, timeline, use_of(result, timeline))


def test_traced_and_market_based_carbon_are_separate(result: RunResult) -> None:
    totals = carbon_totals(result)
    assert totals is not None
    page = part(result)
    assert "Traced" in page
    assert "Market-based" in page
    assert mass_text(totals.load_ug) in page
    assert mass_text(totals.contractual_supplied_ug) in page
    both = totals.load_ug + totals.contractual_bought_ug + totals.contractual_supplied_ug
    assert mass_text(both) not in page
    assert "The residual of the carbon balance is 0 \N{MICRO SIGN}g." in page


def test_members_are_sorted_by_emissions(result: RunResult) -> None:
    page = part(result)
    assert result.carbon is not None
    rows = sorted(result.carbon.statements, key=lambda row: -row.statement.load_ug)
    positions = [page.index(f">{row.participant_id}<") for row in rows]
    assert positions == sorted(positions)


def test_the_page_links_the_part_and_draws_it(result: RunResult) -> None:
    page = report_page(result)
    assert 'href="#carbon"' in page
    for name in ("mix", "intensity", "storage", "map", "flows"):
        assert f'id="plot-carbon-{name}"' in page


def test_the_terminal_has_one_carbon_line(result: RunResult) -> None:
    facts = facts_of(result)
    assert facts["Carbon"].startswith("traced ")
    assert "; market-based " in facts["Carbon"]
    assert facts["Residuals"].endswith(", carbon 0 \N{MICRO SIGN}g")


def test_carbon_is_omitted_without_tracing(result: RunResult) -> None:
    bare = replace(result, carbon=None)
    assert carbon_section(bare, timeline_of(bare)) is None
    assert "Carbon" not in facts_of(bare)
    assert "carbon" not in facts_of(bare)["Residuals"]
    for name in ("carbon_slots", "carbon_statements", "carbon_lines", "carbon_mix"):
        assert len(frame_of(bare, table(name))) == 0


def test_one_untraced_slot_leaves_no_totals(result: RunResult) -> None:
    assert result.carbon is not None
    carbon = replace(result.carbon, slots=(None, *result.carbon.slots[1:]))
    incomplete = replace(result, carbon=carbon)
    assert carbon_totals(incomplete) is None
    assert "kg" not in part(incomplete)
    assert len(frame_of(incomplete, table("carbon_slots"))) == len(result.slots) - 1
    assert frame_of(incomplete, table("carbon_statements")).is_empty()
    assert not frame_of(incomplete, table("carbon_lines")).is_empty()


def test_bars_sum_to_the_consumption(result: RunResult) -> None:
    assert result.carbon is not None
    figure = mix_of(result)
    bars = [trace["y"] for trace in figure.data if trace["type"] == "bar"]
    slots = [slot for slot in result.carbon.slots if slot is not None]
    assert np.sum(bars, axis=0) == pytest.approx([slot.load_wh / 1000 for slot in slots], abs=1e-6)
    (used,) = (trace for trace in figure.data if trace["name"] == "Consumption")
    expected = [slot.load_ug / slot.load_wh / 1000 for slot in slots]
    assert used["y"][1:-1] == pytest.approx(expected, abs=1e-3)
    (outside,) = (trace for trace in figure.data if trace["name"] == "Imports")
    assert {value for value in outside["y"] if value is not None} == {IMPORT / 1000}


def test_a_reader_can_choose_a_member(result: RunResult, monkeypatch: pytest.MonkeyPatch) -> None:
    assert result.carbon is not None
    (menu,) = mix_of(result).layout["updatemenus"]
    everybody, *members = menu["buttons"]
    assert everybody["label"] == "All members"
    assert [entry["label"] for entry in members] == [
        member.participant_id for member in result.scenario.members
    ]
    figure = mix_of(result)
    (all_values, places) = everybody["args"]
    assert [figure.data[place]["y"] for place in places] == all_values["y"]
    statements = {entry.participant_id: entry for entry in result.carbon.statements}
    for button in members:
        (values, _) = button["args"]
        intensity, *origins = values["y"]
        lines = statements[button["label"]].lines
        used = [line.physical.load_wh / 1000 for line in lines]
        assert np.sum(origins, axis=0) == pytest.approx(used, abs=1e-5)
        for shown, line in zip(intensity[1:-1], lines, strict=True):
            part = line.physical
            expected = part.load_ug / part.load_wh / 1000 if part.load_wh else None
            assert shown == (None if expected is None else pytest.approx(expected, abs=1e-3))
    monkeypatch.setattr(time_series, "CHOICE_VALUES_MAX", 10)
    assert "updatemenus" not in mix_of(result).layout


def test_intensities_are_those_of_the_statements(result: RunResult) -> None:
    assert result.carbon is not None
    timeline = timeline_of(result)
    rows = list(
        csv.DictReader(io.StringIO(member_figure(result, timeline, use_of(result, timeline)).csv))
    )
    shown = {(row["name"], row["start"]): row["g_per_kwh"] for row in rows}
    starts = timeline_of(result).starts
    for daily in result.carbon.statements:
        for start, line in zip(starts, daily.lines, strict=True):
            used = line.physical
            value = shown[daily.participant_id, start]
            if used.load_wh:
                assert float(value) == pytest.approx(used.load_ug / used.load_wh / 1000)
            else:
                assert value == ""


def test_stored_carbon_is_charged_minus_discharged(result: RunResult) -> None:
    assert result.carbon is not None
    figure = store_figure(result, timeline_of(result))
    assert figure is not None
    (held,) = (trace for trace in figure.data if trace["name"] == "Carbon in storage")
    assert held["y"][-1] == pytest.approx(sum(result.carbon.held_ug.values()) / 1e9)
    slots = [
        slot and msgspec.structs.replace(slot, charged_ug=0, discharged_ug=0)
        for slot in result.carbon.slots
    ]
    dry = replace(result, carbon=replace(result.carbon, slots=tuple(slots)))
    assert store_figure(dry, timeline_of(dry)) is None


def test_a_long_run_is_drawn_by_days(monkeypatch: pytest.MonkeyPatch, result: RunResult) -> None:
    from gridpact.simulation.reports import timeline

    monkeypatch.setattr(timeline, "SLOTS_DRAWN_MAX", 12)
    by_day = timeline_of(result)
    assert by_day.by_day
    figure = mix_figure(result, by_day, use_of(result, by_day))
    totals = carbon_totals(result)
    assert totals is not None
    (used,) = (trace for trace in figure.data if trace["name"] == "Consumption")
    assert used["y"][1] == pytest.approx(totals.load_ug / totals.load_wh / 1000, abs=1e-3)


@pytest.mark.parametrize(
    ("carbon_ug", "energy_wh", "mass", "intensity"),
    [
        (0, 0, "0.00\N{NO-BREAK SPACE}g", "-"),
        (5_400_000, 10, "5.40\N{NO-BREAK SPACE}g", "540 g/kWh"),
        (1_499_999_999, 3_000, "1.50\N{NO-BREAK SPACE}kg", "500 g/kWh"),
    ],
)
def test_amounts_are_readable(carbon_ug: int, energy_wh: int, mass: str, intensity: str) -> None:
    assert mass_text(carbon_ug) == mass
    assert intensity_text(carbon_ug, energy_wh) == intensity
