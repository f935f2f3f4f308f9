"""The scenario with the market rules of [XIONG23] charges a fine and issues certificates."""

from __future__ import annotations

import json
from pathlib import Path

from tests.unit.apps.cli.small_run import call

SCENARIO = Path(__file__).resolve().parents[2] / "examples/papers/xiong23.toml"


def test_a_fine_is_paid_and_certificates_are_issued(tmp_path: Path) -> None:
    done = call("run", SCENARIO, "--engine", "memory", "--out", tmp_path / "out")
    assert done.code == 0, done.err
    run = json.loads((tmp_path / "out/run.json").read_text("utf-8"))
    members = run["members"]
    assert [name for name, member in members.items() if member["fines_nano"]] == ["solar"]
    shares_nano = sum(member["fine_shares_nano"] for member in members.values())
    assert members["solar"]["fines_nano"] == shares_nano
    assert run["certificates"]["issued"] == 3
