"""EA-DPoS on real processes: a validator with wrong grid data loses its seat."""

import json
from dataclasses import replace
from datetime import date
from pathlib import Path

from tests.support.state_reads import record_reads
from tests.unit.simulation.runner.small_day import traced

from gridpact.core.model import Plant
from gridpact.node import audit_ledger
from gridpact.node.rpc import RemoteEngine
from gridpact.simulation.runner import run, run_scenario


def test_a_validator_with_wrong_carbon_results_loses_its_seat(tmp_path: Path) -> None:
    network = tmp_path / "network"

    def misplace_members(*_: object) -> None:
        path = sorted(network.glob("*/grid.json"))[1]
        grid = json.loads(path.read_text())
        grid["connections"][-1] = ["main"] * 4
        path.write_text(json.dumps(grid))

    # An election follows a number of blocks, so the days need enough slots.
    scenario = replace(traced(tmp_path), first_day=date(2024, 3, 6), days=2, slot_length_s=7_200)
    # The other validators agree with the grid operator only if they read the fuel too.
    *others, last = scenario.members
    scenario = replace(scenario, members=(*others, replace(last, plant=Plant("gas"))))
    ledger = tmp_path / "ledger"
    result = run_scenario(scenario, ledger, misplace_members, engine="ea-dpos", validators=5)
    names = [path.parent.name for path in sorted(network.glob("*/grid.json"))]
    warnings = [text for text in result.remarks if "carbon" in text]
    assert len(warnings) == 2
    assert all(text.startswith(f"{names[1]} has a carbon accuracy of 0 %") for text in warnings)
    for log in sorted(network.glob("*/*.log")):
        lines = [line for line in log.read_text().splitlines() if "voting weights changed" in line]
        first, *_, last = (json.loads(line)["weights"] for line in lines)
        assert sorted(first) == names[:4]
        assert sorted(last) == [names[0], *names[2:]]
    assert audit_ledger(ledger).ok


def test_direct_reads_see_the_reports_of_the_validators(tmp_path, monkeypatch):
    scenario = replace(traced(tmp_path), slot_length_s=21_600)
    reads = record_reads(monkeypatch)
    direct = run_scenario(scenario, tmp_path / "direct/ledger", engine="ea-dpos")
    assert reads.count("consensus") == 1 + scenario.days < len(reads)
    in_memory = run_scenario(scenario, tmp_path / "memory", engine="memory")
    assert [list(bill.lines) for bill in direct.bills] == [list(b.lines) for b in in_memory.bills]
    # The root includes the reports, so an engine without them is no reference.
    monkeypatch.setattr(run, "DirectReadEngine", RemoteEngine)
    reference = run_scenario(scenario, tmp_path / "consensus/ledger", engine="ea-dpos")
    assert direct.ledger.market_state_root == reference.ledger.market_state_root
