"""Commits of real validators, verified offline with two public files of one validator."""

import asyncio
import json
from pathlib import Path

from tests.released.network import ORDERS, SLOTS, decide
from tests.unit.apps.cli.small_run import SCENARIO, call, write_scenario

from gridpact.lab.workload import Workload
from gridpact.node import audit_ledger
from gridpact.node.devnet import Devnet


def test_a_decision_is_verified_offline_and_a_forged_one_refused(tmp_path: Path) -> None:
    members = Workload(1, 3, validators=("val-1", "val-2", "val-3"))
    network = Devnet.create(tmp_path / "net", members.genesis, "sdbft")
    height = asyncio.run(decide(network, *members.opening(SLOTS), members.orders(ORDERS)))
    ledger = network.ledger()
    assert audit_ledger(ledger).ok

    proof, reader = tmp_path / "decision.proof", tmp_path / "reader"
    reader.mkdir()
    for name in ("node.json", "genesis.json"):
        (reader / name).write_bytes((network.homes["val-2"] / name).read_bytes())
    done = call("ledger", "prove", ledger, "--decision", height - 1, "-o", proof)
    assert done.code == 0, done.err
    done = call("verify", proof, "--validators", reader, "--json")
    assert done.code == 0, done.err
    assert done.json["height"] == height - 1

    bill = tmp_path / "clock.proof"
    assert call("ledger", "prove", ledger, "--state", "clock", "-o", bill).code == 0
    forged = json.loads(proof.read_text())
    forged["record"] = json.loads(bill.read_text())["record"]
    proof.write_text(json.dumps(forged))
    done = call("verify", proof, "--validators", reader)
    assert done.code == 1
    assert "rejected" in done.err


def test_a_finished_run_leaves_bills_that_its_validators_signed(tmp_path: Path) -> None:
    """The reader knows the validators' keys and nothing of the ledger."""
    out = tmp_path / "out"
    text = SCENARIO.replace("slot_length_s = 3600", "slot_length_s = 21_600")
    done = call("run", write_scenario(tmp_path, text), "--engine", "pbft", "--out", out, "--json")
    assert done.code == 0, done.err
    ledger = json.loads((out / "run.json").read_text())["ledger"]
    root, height = ledger["record_hash"], ledger["height"]
    decision, bill = tmp_path / "decision.proof", tmp_path / "bill.proof"
    assert call("ledger", "prove", out, "--decision", height, "-o", decision).code == 0
    done = call("verify", decision, "--validators", out / "network" / "validator-2", "--json")
    assert done.json["record"] == root
    assert call("ledger", "prove", out, "--bill", "home-0", "-o", bill).code == 0
    assert call("verify", bill, "--root", root).code == 0
