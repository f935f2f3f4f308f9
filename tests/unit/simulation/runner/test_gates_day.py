"""Days whose slots have several gates, from orders to the report."""

from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import write_scenario
from tests.unit.simulation.runner.small_day import Village, run, scenario_in, with_feeder

from gridpact.core.model import FeePayer, MeteringPolicy, Reporting, Settlement
from gridpact.node.verification.audit import audit_ledger
from gridpact.simulation.reports.page.report import write_report
from gridpact.simulation.reports.summary import run_json
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.scenario import check_scenario


@pytest.fixture(scope="module")
def village(tmp_path_factory: pytest.TempPathFactory) -> Village:
    """A continuous auction on a congested feeder, with late readings."""
    folder = tmp_path_factory.mktemp("gates")
    metering = MeteringPolicy(Reporting.METER, late_permille=300)
    scenario = scenario_in(folder, mechanism="continuous", metering=metering)
    return run(with_feeder(scenario, folder, ampere=1), folder)


def test_nobody_loses_and_some_gain(village: Village) -> None:
    gains = [account.difference_nano for account in accounts_of(village.result)]
    assert min(gains) >= 0
    assert max(gains) > 0
    assert set(village.result.receipts) == {"ACCEPTED"}
    assert any(slot.grid is not None and slot.grid.cuts for slot in village.result.slots)


def test_the_gates_add_up_to_the_slots(village: Village, tmp_path: Path) -> None:
    book = village.result.fullest_book
    assert book is not None
    assert len(book.gates) == 4
    assert all(gate.orders for gate in book.gates)
    states = [slot.state for slot in village.result.slots]
    for name in ("orders", "trades", "traded_wh", "turnover_nano"):
        sums = [sum(getattr(entry, name) for entry in entries) for entries in (book.gates, states)]
        assert sums[0] == sums[1] > 0
    assert len(run_json(village.result, None)["gates"]) == 4
    write_report(village.result, tmp_path / "report.html")
    assert "Gates" in (tmp_path / "report.html").read_text(encoding="utf-8")
    assert audit_ledger(village.ledger).ok


def test_out_of_range_gates_and_unknown_fee_payers_are_rejected(tmp_path: Path) -> None:
    path = write_scenario(tmp_path)
    wrong = '[market]\ngates = 61\nfee_payer = "grid"\n'
    path.write_text(path.read_text(encoding="utf-8") + wrong, encoding="utf-8")
    messages = [str(problem) for problem in check_scenario(path).problems]
    assert len(messages) == 2
    assert any(
        "market.gates: 61 is not allowed; allowed: a whole" in message for message in messages
    )
    assert any("market.fee_payer: 'grid' is not" in message for message in messages)


@pytest.mark.parametrize(
    "changes",
    [
        {"mechanism": "auction", "settlement": Settlement.FIRM, "fee_payer": FeePayer.SHARED},
        {"mechanism": "uniform", "sealed_deposit_micro": 1_000_000, "fee_payer": FeePayer.SELLER},
        {"mechanism": "requests", "fee_payer": FeePayer.SELLER},
    ],
)
def test_gates_work_with_every_order_type(changes: dict[str, object], tmp_path: Path) -> None:
    result = run(scenario_in(tmp_path, gates=2, **changes), tmp_path).result
    assert (result.money_residual_nano, result.energy_residual_wh) == (0, 0)
    assert set(result.receipts) == {"ACCEPTED"}
    assert sum(slot.traded_wh for slot in result.slots) > 0
