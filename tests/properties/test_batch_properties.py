"""A batch run equals the same run with a block for every submission, and passes the audit."""

import tempfile
from dataclasses import replace
from datetime import date
from functools import partial
from pathlib import Path
from random import Random

import pytest
from tests.support.searches import seeds
from tests.unit.apps.cli.small_run import write_scenario
from tests.unit.simulation.runner.small_day import traced
from tests.unit.simulation.runner.test_allowance_day import TRADING

import gridpact
from gridpact.core.registry import MARKETS
from gridpact.node.engine import batch
from gridpact.node.launcher import run_engine
from gridpact.simulation.runner import run

DESIGNS = ["grid", *sorted(MARKETS)]
"""All markets, and the auction with a grid, carbon and allowances."""


@seeds(2, 3 * len(DESIGNS))
def test_block_boundaries_change_no_result(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    rng, design = Random(seed), DESIGNS[seed % len(DESIGNS)]
    options = {"seed": rng.randrange(1000), "days": 1 if seed < 2 else rng.randint(1, 2)}
    options["certificates"] = rng.choice([None, "granular"])
    # Small limits end blocks at arbitrary transactions.
    monkeypatch.setattr(batch, "BLOCK_BYTES_MAX", rng.choice([1 << 20, rng.randint(2_000, 50_000)]))
    with tempfile.TemporaryDirectory() as folder:
        if design == "grid":
            scenario = replace(traced(Path(folder)), first_day=date(2024, 3, 8), allowances=TRADING)
            scenario = replace(scenario, sealed_deposit_micro=rng.choice([0, 1_000_000]))
        else:
            scenario = write_scenario(Path(folder), homes=rng.randint(2, 5))
            options["market"] = design
        if options["days"] > 1 and design != "grid":
            scenario.write_text(scenario.read_text().replace("2024-03-09", "2024-03-08"))
        with gridpact.run(scenario, **options) as batched:
            monkeypatch.setattr(run, "batch_engine", partial(run_engine, "embedded"))
            with gridpact.run(scenario, **options) as reference:
                assert (
                    batched.result.ledger.market_state_root
                    == reference.result.ledger.market_state_root
                )
                assert batched.result.receipts == reference.result.receipts
                assert batched.bills.equals(reference.bills)
                assert batched.result.ledger.height != reference.result.ledger.height
            assert batched.audit().violations == []
