"""The `memory` engine gives the same results as a ledger, and reports that it has no proofs."""

from dataclasses import replace
from datetime import date
from pathlib import Path
from typing import Any

import polars as pl
import pytest
from tests.unit.apps.cli.small_run import call, write_scenario
from tests.unit.simulation.runner.small_day import traced
from tests.unit.simulation.runner.test_allowance_day import TRADING

import gridpact
from gridpact.core.errors import InputError
from gridpact.core.model import RunResult, Scenario
from gridpact.core.registry import MARKETS
from gridpact.simulation.reports.export.table_files import TABLES
from gridpact.simulation.reports.export.tables import frame_of
from gridpact.simulation.reports.summary import run_json

OF_THE_LEDGER = ("engine", "ledger", "market_state_root", "timings_s")


def outcome(result: RunResult) -> dict[str, Any]:
    """Return all results of a run except its ledger and timings."""
    summary = run_json(result, None)
    for name in OF_THE_LEDGER:
        del summary[name]
    del summary["bytes"]["store"]  # type: ignore[attr-defined]
    return summary | {table.name: frame_of(result, table) for table in TABLES}


def assert_same(scenario: Scenario | Path, **options: Any) -> None:
    """Run on both engines and compare all tables and totals."""
    with gridpact.run(scenario, **options) as stored:
        expected = outcome(stored.result)
    actual = outcome(gridpact.run(scenario, engine="memory", **options).result)
    assert actual.keys() == expected.keys()
    for name, value in expected.items():
        if isinstance(value, pl.DataFrame):
            assert actual[name].equals(value), name
        else:
            assert actual[name] == value, name


@pytest.mark.parametrize("market", MARKETS)
def test_every_market_gives_the_same_results_in_memory(market: str, tmp_path: Path) -> None:
    assert_same(write_scenario(tmp_path), market=market, certificates="granular")


def test_sealed_orders_carbon_and_allowances_give_the_same_results_in_memory(
    tmp_path: Path,
) -> None:
    scenario = replace(traced(tmp_path), first_day=date(2024, 3, 8), days=2, allowances=TRADING)
    assert_same(replace(scenario, sealed_deposit_micro=1_000_000))


def test_operations_that_need_a_ledger_are_rejected_with_a_remedy(tmp_path: Path) -> None:
    scenario, out = write_scenario(tmp_path), tmp_path / "out"
    run = gridpact.run(scenario, engine="memory", out=out)
    for ask in (run.audit, lambda: run.prove_bill("home-1"), lambda: run.ledger):
        with pytest.raises(InputError, match=r"keeps no ledger.* such as embedded"):
            ask()
    assert "no ledger" in repr(run)
    assert not (out / "ledger").exists()
    for command in (
        ("ledger", "audit", out),
        ("ledger", "prove", out, "--bill", "home-1", "-o", tmp_path / "proof"),
    ):
        refused = call(*command)
        assert refused.code == 2
        assert "holds no ledger" in refused.err
        assert "embedded" in refused.err
    for page in (out / "report.html", out / "report.md"):
        text = page.read_text(encoding="utf-8")
        assert "keeps no ledger" in text
        assert "gridpact ledger prove" not in text
    assert "gridpact ledger prove" not in (out / "members" / "home-1.html").read_text(
        encoding="utf-8"
    )
