"""The scenario with the market rules of [XIONG23] charges a fine and issues certificates."""

import json
from dataclasses import replace
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

import gridpact
from gridpact.simulation.scenario import load_scenario

SCENARIO = Path(__file__).resolve().parents[2] / "examples/papers/xiong23.toml"


def test_a_fine_is_paid_and_certificates_are_issued(tmp_path: Path) -> None:
    done = call("run", SCENARIO, "--engine", "memory", "--out", tmp_path / "out")
    assert done.code == 0, done.err
    run = json.loads((tmp_path / "out/run.json").read_text("utf-8"))
    members = run["members"]
    assert [name for name, member in members.items() if member["fines_nano"]] == ["solar"]
    shares_nano = sum(member["fine_shares_nano"] for member in members.values())
    assert members["solar"]["fines_nano"] == shares_nano
    assert run["certificates"]["issued"] == 2


@pytest.mark.parametrize("cycle_days", [1, 2])
def test_only_the_gas_plant_needs_allowances(cycle_days: int) -> None:
    scenario = load_scenario(SCENARIO)
    scenario = replace(scenario, allowances=replace(scenario.allowances, cycle_days=cycle_days))
    result = gridpact.run(scenario, engine="memory")
    output_wh = result.carbon_statements.filter(participant="gas")["generated_wh"].sum()
    gas = result.allowance_statements.filter(participant="gas")
    assert gas["emitted_ug"].sum() == 610_000 * output_wh > 0
    assert gas["surrendered"].sum() == 610_000 * output_wh // 10**9
    others = result.allowance_statements.remove(participant="gas")
    assert others["emitted_ug"].sum() == others["due"].sum() == 0
    assert gas["score_micro"].max() == 0 < others["score_micro"].min()
