"""A community's day from profiles to bills, without forecast, history or orders."""

from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest
from tests.unit.simulation.runner.small_day import Village, run, scenario_in, traced, with_feeder

from gridpact.core.model import MeteringPolicy, Reporting
from gridpact.markets.sharing.outcome import SharingOutcome
from gridpact.markets.sharing.rules import SharingKey
from gridpact.markets.sharing.settings import Agreement
from gridpact.node.verification.audit import audit_ledger
from gridpact.simulation.reports.markdown import write_markdown
from gridpact.simulation.reports.page.report import write_report
from gridpact.simulation.reports.summary import run_json
from gridpact.simulation.reports.totals import accounts_of

ROOM = 300_000 - 20_000 - 80_000
"""Retail minus fee minus feed-in: the community's total gain per shared kWh."""


@pytest.fixture(scope="module")
def village(tmp_path_factory: pytest.TempPathFactory) -> Village:
    """The first day of the file, on a feeder, with a third of the readings late."""
    folder = tmp_path_factory.mktemp("sharing")
    scenario = scenario_in(
        folder,
        mechanism="sharing",
        first_day=date(2024, 3, 1),
        days=2,
        metering=MeteringPolicy(Reporting.METER, late_permille=300),
    )
    return run(with_feeder(scenario, folder, ampere=1), folder)


def outcome(village: Village) -> SharingOutcome:
    own = village.result.own
    assert isinstance(own, SharingOutcome)
    return own


def test_every_day_of_the_file_is_billed(village: Village) -> None:
    assert {bill.day for bill in village.result.bills} == {"2024-03-01", "2024-03-02"}
    assert len(village.result.bills) == 8
    assert set(village.result.receipts) == {"ACCEPTED"}


def test_nobody_pays_more_and_all_gain_what_is_shared(village: Village) -> None:
    """Late readings are settled again, so they do not affect the final totals."""
    accounts = accounts_of(village.result)
    assert min(account.difference_nano for account in accounts) >= 0
    shared_wh = sum(account.bought_wh for account in accounts)
    assert shared_wh == sum(account.sold_wh for account in accounts) > 0
    assert sum(account.difference_nano for account in accounts) == ROOM * shared_wh
    assert village.result.credits


def test_sharing_matrix_sums_to_the_bills(village: Village) -> None:
    accounts, given_wh = accounts_of(village.result), outcome(village).given_wh
    bought, sold = given_wh.sum(axis=0), given_wh.sum(axis=1)
    assert bought.tolist() == pytest.approx([account.bought_wh for account in accounts])
    assert sold.tolist() == pytest.approx([account.sold_wh for account in accounts])
    surplus = [account.grid_export_wh for account in accounts]
    assert list(outcome(village).surplus_wh) == surplus


def test_the_network_is_observed_and_curtails_nothing(village: Village) -> None:
    slots = village.result.slots
    assert any(slot.grid is not None and slot.grid.violations for slot in slots)
    assert all(slot.grid is not None and not slot.grid.cuts for slot in slots)


def test_the_ledger_replays_and_the_report_is_written(village: Village, tmp_path: Path) -> None:
    assert audit_ledger(village.ledger).ok
    write_report(village.result, tmp_path / "report.html")
    write_markdown(village.result, tmp_path / "report.md")
    assert "Shared energy by pair of members" in (tmp_path / "report.html").read_text(
        encoding="utf-8"
    )
    assert "Members shared" in (tmp_path / "report.md").read_text(encoding="utf-8")
    summary = run_json(village.result, None)
    assert summary["market"] == "sharing"
    assert set(summary["members"]) == {f"home-{number}" for number in range(4)}


def test_batteries_and_carbon_work_without_forecasts(tmp_path: Path) -> None:
    result = run(replace(traced(tmp_path), mechanism="sharing"), tmp_path).result
    assert result.carbon is not None
    assert (result.carbon.residual_ug, result.energy_residual_wh) == (0, 0)
    assert result.homes[0].charged_wh >= 0
    assert min(account.difference_nano for account in accounts_of(result)) >= 0


def test_plants_with_individual_shares_supply_only_their_shareholders(tmp_path: Path) -> None:
    agreed = Agreement(
        key=SharingKey.PAIRS,
        price_micro_per_kwh=100_000,
        pairs_ppm={"home-1": {"home-0": 10**6}, "home-3": {"home-0": 500_000, "home-2": 500_000}},
    )
    scenario = scenario_in(tmp_path, mechanism="sharing", settings=agreed)
    given_wh = outcome(run(scenario, tmp_path)).given_wh
    assert given_wh.astype(bool).tolist() == [
        [False] * 4,
        [True, False, False, False],
        [False] * 4,
        [True, False, True, False],
    ]


def test_connection_with_import_and_export_in_one_slot_shares_both(tmp_path: Path) -> None:
    scenario = scenario_in(tmp_path, mechanism="sharing")
    members = tuple(replace(member, registers=True) for member in scenario.members)
    village = run(replace(scenario, members=members), tmp_path)
    accounts = {account.participant_id: account for account in accounts_of(village.result)}
    both = accounts["home-1"]
    assert both.bought_wh > 0 < both.sold_wh
    assert sum(outcome(village).given_wh[1]) == pytest.approx(both.sold_wh)
    assert min(account.difference_nano for account in accounts.values()) >= 0
