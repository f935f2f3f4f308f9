"""The `market outsource` command, and the audit of its ledger."""

from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call
from tests.unit.energy.carbon.io.flow_lines import lines, snapshot
from tests.unit.energy.carbon.io.test_solved_flow import FLOW, flow_with, write_flow


def test_a_job_and_its_audit(tmp_path: Path) -> None:
    out = tmp_path / "traced"
    done = call("market", "outsource", write_flow(tmp_path, FLOW), "--out", out)
    assert done.code == 0, done.err
    assert "sum of all accounts 0.00 EUR" in done.out
    assert ["grid", "cloud-1", "1.00"] in [line.split() for line in done.out.splitlines()]
    assert "nano" not in done.out.replace(str(out), "")
    assert "done    nothing" in done.out
    audit = call("ledger", "audit", out)
    assert audit.code == 0
    assert "audit ok" in audit.out
    proof = tmp_path / "job.proof"
    proved = call("ledger", "prove", out, "--state", "traced/grid-company/1", "-o", proof)
    root = proved.out.split("--root ")[1].split()[0]
    verified = call("verify", proof, "--root", root, "--json")
    assert verified.json["value"]["payments"] == [
        {"payer": "grid", "payee": f"cloud-{i}", "amount_nano": 10**9} for i in (1, 2)
    ]
    again = call("market", "outsource", write_flow(tmp_path, FLOW), "--out", out)
    assert again.code == 2
    assert "is not empty" in again.err


def test_json(tmp_path: Path) -> None:
    out = tmp_path / "traced"
    flow = write_flow(tmp_path, FLOW)
    options = ("--providers", "zeros,honest", "--mode", "residual", "--substations", "1")
    done = call("market", "outsource", flow, *options, "--out", out, "--json")
    assert done.code == 0, done.err
    report = done.json
    assert [run["right"] for run in report["runs"]] == [False, True]
    assert report["payments"] == [{"payer": "grid", "payee": "cloud-2", "amount_nano": 10**9}]
    assert [account["strikes"] for account in report["accounts"]] == [0, 1, 0]
    assert report["sum_of_accounts_nano"] == 0


def test_everything_that_is_wrong_is_said_at_once(tmp_path: Path) -> None:
    flow = write_flow(tmp_path, FLOW)
    options = ("--providers", "honest,lazy", "--mode", "triple", "--fee", "-1", "--timeout", "0")
    done = call("market", "outsource", flow, *options)
    assert done.code == 2
    assert [line.split(":")[1] for line in done.err.splitlines()] == [
        *(" --providers", " --mode", " --fee", " --timeout")
    ]


@pytest.mark.parametrize(
    "options",
    [
        ("--child-engine", "pbft"),
        ("--chains", "--child-engine", "paxos"),
        ("--chains", "--child-engine", ""),
    ],
)
def test_a_child_engine_must_exist_and_have_chains(
    tmp_path: Path, options: tuple[str, ...]
) -> None:
    out = tmp_path / "traced"
    done = call("market", "outsource", write_flow(tmp_path, FLOW), *options, "--out", out)
    assert (done.code, out.exists()) == (2, False)
    assert [line.split(":")[1] for line in done.err.splitlines()] == [" --child-engine"]


def test_more_substations_than_buses(tmp_path: Path) -> None:
    out = tmp_path / "traced"
    done = call(
        "market", "outsource", write_flow(tmp_path, FLOW), "--substations", "4", "--out", out
    )
    assert (done.code, out.exists()) == (2, False)
    assert "allowed: 1 to 3" in done.err


def test_an_interval_is_no_intensity(tmp_path: Path) -> None:
    flow = flow_with("sources.0.t_per_mwh", [0.3, 0.5])
    done = call("market", "outsource", write_flow(tmp_path, flow), "--out", tmp_path / "traced")
    assert done.code == 2
    assert "source grid" in done.err


def test_of_several_snapshots_none_is_chosen(tmp_path: Path) -> None:
    series = lines(tmp_path, [snapshot(0, 0.5, 0.0), snapshot(1, 0.5, 0.0)])
    done = call("market", "outsource", series, "--out", tmp_path / "traced")
    assert done.code == 2
    assert "has several snapshots, but a job traces one" in done.err
    assert not (tmp_path / "traced").exists()
