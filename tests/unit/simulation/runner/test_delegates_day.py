"""Runs that elect delegates: their result, report, audit, export and erasure."""

import dataclasses
import shutil
from itertools import groupby
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.core.model import RunResult
from gridpact.core.text.markup import text_of
from gridpact.node import LedgerStore
from gridpact.node.privacy.export import export_participant
from gridpact.simulation.reports.page.score_section import score_sections
from gridpact.simulation.runner.run import run_scenario
from gridpact.simulation.scenario import load_scenario

SCENARIO = """\
version = 1
name = "delegates"
seed = 1
currency = "EUR"
time_zone = "Europe/Berlin"
first_day = 2016-06-09
days = 2
slot_length_s = 28_800
market = { id = "r", voting = "delegates" }
tariff = { retail = 0.32, feed_in = 0.08, network_fee = 0.05 }
profiles = { source = "simbench" }
accounts = { mode = "postpaid" }
participant = [
    { id = "home-0", load = "h0-a-045", pv = "pv-7" },
    { id = "home-1", load = "g5-a-082" },
    { id = "home-2", load = "h0-g-006", pv = "pv-8" },
    { id = "home-3", load = "g1-c-084" },
    { id = "home-4", load = "g2-a-095" },
    { id = "farm", load = "h0-a-008", pv = "pv-5" },
]
"""
VALIDATORS = tuple(f"home-{number}" for number in range(5))
SIGNATURE = b"\xc4\x40"
"""MessagePack's header of the 64 bytes that follow a signer's name in a proof."""


def run_days(folder: Path, engine: str) -> RunResult:
    (folder / "scenario.toml").write_text(SCENARIO, encoding="utf-8")
    scenario = load_scenario(folder / "scenario.toml")
    return run_scenario(scenario, folder / "ledger", engine=engine, validators=len(VALIDATORS))


@pytest.fixture(scope="module")
def run(tmp_path_factory: pytest.TempPathFactory) -> tuple[RunResult, Path]:
    folder = tmp_path_factory.mktemp("delegates")
    return run_days(folder, "embedded"), folder / "ledger"


def test_the_best_composite_scores_of_a_day_decide_the_next(run: tuple[RunResult, Path]) -> None:
    first, second = run[0].scores
    ranked = sorted(VALIDATORS, key=lambda name: -first.composite_micro[name])
    assert (first.delegates, second.delegates) == (VALIDATORS, tuple(sorted(ranked[:4])))


def test_the_report_names_each_days_delegates(run: tuple[RunResult, Path]) -> None:
    first, second = run[0].scores
    others = dict.fromkeys(set(VALIDATORS) - {second.delegates[0]}, 1)
    scores = first, dataclasses.replace(second, weights=others)
    result = dataclasses.replace(run[0], engine="score-dpos", scores=scores)
    text = text_of(score_sections(result)[-1].body)
    everybody, elected = ", ".join(VALIDATORS), ", ".join(second.delegates)
    assert f"2016-06-09{everybody}{elected}" in text
    assert f"2016-06-10{elected}{', '.join(others)}" in text
    assert "composite score of Wang" in text


def test_a_score_is_exported_audited_and_erased(
    run: tuple[RunResult, Path], tmp_path: Path
) -> None:
    ledger = shutil.copytree(run[1], tmp_path / "ledger")
    assert "composite/farm/r" in str(export_participant(ledger, "farm")["scores"])
    assert call("ledger", "audit", ledger).code == 0
    assert call("ledger", "forget", "farm", ledger, "--seed", 1).code == 0
    assert export_participant(ledger, "farm")["scores"] == []
    assert call("ledger", "audit", ledger).code == 0


def test_only_a_days_delegates_sign_its_blocks(run: tuple[RunResult, Path], tmp_path: Path) -> None:
    result = run_days(tmp_path, "score-dpos")
    assert result.scores == run[0].scores
    (unseated,) = set(VALIDATORS) - set(result.scores[1].delegates)
    store = LedgerStore.open(tmp_path / "network" / unseated / "ledger", writable=False)
    try:
        heights = range(1, store.height() + 1)
        epochs = [
            list(group) for _, group in groupby(heights, lambda h: store.record(h).validators)
        ]
        for day, epoch in zip(result.scores, epochs, strict=False):
            # The first proof of an epoch also has signatures of the previous delegates.
            proofs = b"".join(map(store.decision_proof, epoch[1:]))
            signers = {name for name in VALIDATORS if name.encode() + SIGNATURE in proofs}
            assert len(signers) >= 3
            assert signers <= set(day.delegates)
        assert len(epochs) >= 2
    finally:
        store.close()
