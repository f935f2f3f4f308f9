"""A day in the block market, where deferrable loads run on neighbours' energy."""

import sys
from dataclasses import replace
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import write_scenario
from tests.unit.simulation.runner.small_day import Village, run, scenario_in

from gridpact.core.errors import InputError
from gridpact.core.model import DeferrablePattern, HomePattern
from gridpact.core.model.assets import DailyWindow, Planning
from gridpact.markets.blocks.outcome import BlockOutcome
from gridpact.node.verification.audit import audit_ledger
from gridpact.simulation.reports.markdown import write_markdown
from gridpact.simulation.reports.page.report import write_report
from gridpact.simulation.reports.summary import run_json
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.scenario.loader import load_scenario

WASHER = DeferrablePattern(
    name="washer",
    energy_wh=900,
    power_w=800,
    interruptible=False,
    window=DailyWindow(frozenset(range(7)), 6 * 60, 22 * 60),
)


@pytest.fixture(scope="module")
def village(tmp_path_factory: pytest.TempPathFactory) -> Village:
    """Every home has a washing machine, and an interruptible load, which is not bid as a block."""
    folder = tmp_path_factory.mktemp("blocks")
    scenario = scenario_in(folder, mechanism="blocks")
    pausing = replace(WASHER, name="boiler", interruptible=True)
    home = HomePattern(planning=Planning.SELF_CONSUMPTION, deferrable=(WASHER, pausing))
    members = tuple(replace(member, home=home) for member in scenario.members)
    return run(replace(scenario, members=members), folder)


def test_loads_run_where_their_blocks_are_accepted(village: Village) -> None:
    own = village.result.own
    assert isinstance(own, BlockOutcome)
    (day,) = own.days
    assert len(day.blocks) == len(village.scenario.members)
    assert day.gap_nano == 0
    accepted = [block for block in day.blocks if block.accepted_s is not None]
    assert accepted
    for block in accepted:
        assert block.earliest_s <= block.accepted_s <= block.latest_s
        assert block.paid_nano <= block.price_micro_per_kwh * block.energy_wh
    used = {home.participant_id: home.deferrable_wh for home in village.result.homes}
    assert set(used.values()) == {1_800}


def test_nobody_loses_and_some_gain(village: Village) -> None:
    gains = [account.difference_nano for account in accounts_of(village.result)]
    assert min(gains) >= 0
    assert max(gains) > 0
    assert set(village.result.receipts) == {"ACCEPTED"}


def test_the_ledger_replays_and_the_report_is_written(village: Village, tmp_path: Path) -> None:
    assert audit_ledger(village.ledger).ok
    write_report(village.result, tmp_path / "report.html")
    write_markdown(village.result, tmp_path / "report.md")
    assert "blocks accepted" in (tmp_path / "report.md").read_text(encoding="utf-8")
    summary = run_json(village.result, None)
    assert len(summary["blocks"]) == len(village.scenario.members)


def test_inapplicable_keys_are_rejected(tmp_path: Path) -> None:
    path = write_scenario(tmp_path)
    text = path.read_text("utf-8")
    path.write_text(f'{text}\n[market]\nmechanism = "blocks"\ntie = "time"\n', "utf-8")
    with pytest.raises(InputError, match="equal prices are filled"):
        load_scenario(path)


def test_missing_solver_is_reported_before_the_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "highspy", None)
    scenario = scenario_in(tmp_path, mechanism="blocks")
    home = HomePattern(planning=Planning.SELF_CONSUMPTION, deferrable=(WASHER,))
    members = tuple(replace(member, home=home) for member in scenario.members)
    with pytest.raises(InputError, match="needs highspy"):
        run(replace(scenario, members=members), tmp_path)
