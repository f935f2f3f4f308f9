"""Consensus participation, as reported by a run on validator processes.

Members whose acknowledgement the leader waited for are credited each day; the leader is not.
"""

from pathlib import Path

from tests.support.participation_day import DAYS, HOMES, expected_scores, scenario_in, took_part
from tests.support.searches import cases

from gridpact.node import audit_ledger
from gridpact.simulation.runner.run import run_scenario


@cases("voting", ["scores"], ["fixed"])
def test_a_run_credits_those_whom_the_leader_waited_for(tmp_path: Path, voting: str) -> None:
    scenario = scenario_in(tmp_path, f'participation_permille = 300\nvoting = "{voting}"')
    ledger = tmp_path / "run" / "ledger"
    result = run_scenario(scenario, ledger, engine="weighted-raft")
    reports, part_micro = took_part(ledger)
    assert [report.number for report in reports] == [*range(1, DAYS + 1)]
    for report in reports:
        names = {name for name, _ in report.acknowledged}
        assert names
        assert names <= {*HOMES} - {report.leader}
    assert part_micro == expected_scores(reports)
    assert audit_ledger(ledger).violations == []
    assert result.receipts.keys() == {"ACCEPTED"}
