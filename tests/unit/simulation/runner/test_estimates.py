"""Billed energy that depends on estimates: a member's own, and their effect on other members."""

from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest
from tests.unit.simulation.runner.small_day import run, scenario_in

from gridpact.core.model import LineKind, Profiles, Quality, RunResult, Scenario, Settlement
from gridpact.simulation.reports.export.table_files import table
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.runner import run as running
from gridpact.simulation.scenario import load_profiles

NIGHT, NOON = 2, 12
"""Hours of the day in which the reading of home-1, which has PV, is estimated."""


def day(folder: Path, patch: pytest.MonkeyPatch, **changes: object) -> RunResult:
    """One day of four homes with two estimated readings of home-1."""

    def loaded(scenario: Scenario) -> Profiles:
        profiles = load_profiles(scenario)
        quality = profiles.quality.copy()
        quality[1, profiles.history + NIGHT] = Quality.SUBSTITUTED
        quality[1, profiles.history + NOON] = Quality.ESTIMATED
        return replace(profiles, stated_quality=quality)

    patch.setattr(running, "load_profiles", loaded)
    return run(scenario_in(folder, first_day=date(2024, 3, 4), **changes), folder).result


def test_an_estimate_is_billed_to_its_member_and_moves_the_shares_of_others(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    result = day(tmp_path, monkeypatch, mechanism="sharing")
    starts = [entry.slot.start_s for entry in result.slots]
    estimated = {name: entry for (name, _), entry in result.estimated.items()}
    assert estimated["home-1"].own_slots == {starts[NIGHT], starts[NOON]}
    assert not estimated["home-1"].others_slots
    assert estimated["home-0"].others_slots == {starts[NOON]}, "at night there is nothing to share"
    assert not estimated["home-0"].own_wh
    lines = [
        line
        for bill in result.bills
        if bill.participant_id == "home-0"
        for line in bill.lines
        if line.slot_start_s == starts[NOON]
    ]
    assert estimated["home-0"].others_wh == {
        kind: sum(line.energy_wh for line in lines if line.kind == kind)
        for kind in (LineKind.PURCHASE, LineKind.GRID_IMPORT)
        if any(line.kind == kind for line in lines)
    }


def test_estimates_do_not_affect_the_firm_contracts_of_others(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    result = day(tmp_path, monkeypatch, settlement=Settlement.FIRM)
    assert {name for name, _ in result.estimated} == {"home-1"}


def test_parts_of_real_bills_add_up(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    result = day(tmp_path, monkeypatch)
    for account in accounts_of(result):
        assert account.total_nano == (
            account.purchases_nano
            + account.sales_nano
            + account.fees_nano
            + account.grid_import_nano
            + account.grid_export_nano
            + account.lost_deposits_nano
        )
    marks = {row.rests_on for row in table("bill_lines").rows(result)}
    assert marks == {"", "own", "others"}
