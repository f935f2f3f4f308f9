"""An outsourced tracing job whose parent and child chains run on validators."""

from contextlib import closing
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call, call_apart

from gridpact.node import LedgerStore
from gridpact.node.engine.identity import stored_engine

FLOW = Path(__file__).resolve().parents[2] / "examples/papers/four_nodes.json"


@pytest.mark.parametrize(
    ("options", "engines"),
    [
        ("--engine ea-dpos --child-engine improved-pbft", ["ea-dpos", "improved-pbft"]),
        ("--child-engine pbft", ["embedded", "pbft"]),
        ("--engine pbft", ["pbft", "pbft"]),
    ],
)
def test_each_level_runs_its_engine(tmp_path: Path, options: str, engines: list[str]) -> None:
    out = tmp_path / "traced"
    job = ("--chains", "--substations", "1", "--providers", "honest,zeros,honest")
    done = call_apart("market", "outsource", FLOW, *job, *options.split(), "--out", out, "--json")
    assert done.code == 0, done.err
    assert [payment["payer"] for payment in done.json["payments"]] == ["grid", "cloud-2"]
    child = out / "chains" / "substation-1"
    for folder, engine in zip((out, child), engines, strict=True):
        with closing(LedgerStore.open(folder / "ledger", writable=False)) as store:
            assert stored_engine(store) == engine
    assert call("ledger", "audit", child, "--anchored", out).code == 0
