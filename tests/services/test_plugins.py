"""The example plugin package, installed with pip and used through the command line."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import write_scenario

EXAMPLE = Path(__file__).resolve().parents[2] / "examples" / "plugins"
ORDERS = """\
order_id,participant,slot,side,price_micro_per_kwh,energy_wh
b1,ann,2026-06-01T12:00Z,bid,300000,400
s1,ben,2026-06-01T12:00Z,offer,100000,700
"""


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """An environment in which the package is installed beside gridpact."""
    target = tmp_path_factory.mktemp("installed")
    options = ("--quiet", "--no-deps", "--no-build-isolation", "--target", target)
    subprocess.run([sys.executable, "-m", "pip", "install", *options, EXAMPLE], check=True)
    paths = [str(target), *filter(None, [os.environ.get("PYTHONPATH")])]
    return {**os.environ, "PYTHONPATH": os.pathsep.join(paths)}


def call(installed: dict[str, str], *arguments: object) -> str:
    """Run a command, assert that it succeeds, and return its output."""
    command = [sys.executable, "-m", "gridpact", *map(str, arguments)]
    done = subprocess.run(command, env=installed, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_a_market_clears_a_file(installed: dict[str, str], tmp_path: Path) -> None:
    (tmp_path / "orders.csv").write_text(ORDERS)
    call(
        installed,
        "market",
        "clear",
        "sellers-price",
        tmp_path / "orders.csv",
        "-o",
        tmp_path / "trades.csv",
    )
    assert ",400,200000," in (tmp_path / "trades.csv").read_text()  # twice what the seller asked


def test_a_day_with_market_quotes_and_protocol_of_others(
    installed: dict[str, str], tmp_path: Path
) -> None:
    scenario = write_scenario(tmp_path)
    text = scenario.read_text().replace(
        'quoting = "shaded"\nshade_max_percent = 60', 'quoting = "evening"'
    )
    scenario.write_text(text.replace("slot_length_s = 3600", "slot_length_s = 21_600"))
    options = ("--market", "sellers-price", "--engine", "patient-pbft", "--json")
    summary = json.loads(call(installed, "run", scenario, *options, "--out", tmp_path / "out"))
    assert summary["traded_wh"] > 0
    assert "audit ok" in call(installed, "ledger", "audit", tmp_path / "out" / "ledger")


def test_a_community_trades_in_a_market_of_others(installed, tmp_path):
    script = (
        "import pathlib, sys; from tests.support.contract_days import close_day, found_market;"
        "lines = close_day(found_market(pathlib.Path(sys.argv[1]), 'sellers-price'));"
        "print([energy_wh for energy_wh, _ in lines])"
    )
    command = [sys.executable, "-c", script, tmp_path]
    output = subprocess.check_output(command, env=installed, cwd=EXAMPLE.parents[1], text=True)
    traded_wh, shared_wh = json.loads(output.splitlines()[-1])
    assert traded_wh + shared_wh == 8 * 300


def test_meter_files_in_a_format_of_others(installed: dict[str, str], tmp_path: Path) -> None:
    lines = [
        json.dumps({"time": f"2026-06-01 {hour:02}:00", "huber bezug kwh": hour % 6 / 10})
        for hour in range(24)
    ]
    (tmp_path / "meters.jsonl").write_text("\n".join(lines))
    said = call(installed, "init", tmp_path / "street", "--from", tmp_path / "meters.jsonl")
    assert "meters.jsonl: detected format; 1 meter" in said
    assert "huber: import 6.0 kWh" in said


def test_a_protocol_of_others_runs_in_the_closed_loop(installed):
    script = """
import gridpact
from tests.support.street import offend, street
scenario = street(4, misconduct=[offend("offline", 1)])
variants = {"patient": {"engine": "patient-pbft", "profile": "paper"}, "pbft": {"engine": "pbft"}}
print(gridpact.compare_consensus(scenario, variants, seeds=1).runs.write_json())
"""
    command = [sys.executable, "-c", script]
    output = subprocess.check_output(command, env=installed, cwd=EXAMPLE.parents[1], text=True)
    patient, pbft, *_ = json.loads(output)
    assert (patient["engine"], patient["profile"]) == ("patient-pbft", "paper")
    assert patient["replaced_leaders"] == pbft["replaced_leaders"] == 1
    assert patient["commit_ms"] > pbft["commit_ms"]  # It waits longer for the silent leader.
