"""The scenario with the market rules of [WANG24] trades in both stages."""

import csv
from pathlib import Path

from tests.unit.apps.cli.small_run import call

SCENARIO = Path(__file__).resolve().parents[2] / "examples/papers/wang24.toml"


def test_the_scenario_trades_in_both_stages(tmp_path: Path) -> None:
    done = call("run", SCENARIO, "--engine", "memory", "--out", tmp_path / "out")
    assert done.code == 0, done.err
    slots = list(csv.DictReader((tmp_path / "out/slots.csv").read_text("utf-8").splitlines()))
    second_stage_wh = sum(int(slot["second_stage_wh"]) for slot in slots)
    assert 0 < second_stage_wh < sum(int(slot["traded_wh"]) for slot in slots)
