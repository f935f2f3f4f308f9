"""A validator's gauges, the alert rules that use them, and their entries in the runbook."""

import re
import shutil
import subprocess
import time
from importlib.resources import files
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.support import governance
from tests.support.ledger_harness import Bench, SimulatedKeys, genesis_with
from tests.unit.apps.cli.small_run import call
from tests.unit.node.health.test_metrics import COUNTS, STATUS, get

from gridpact.core.text.translation import Message
from gridpact.ledger.governance.types import RoleChange
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.node.health.gauges import read_ledger_gauges, read_peer_gauges
from gridpact.node.health.metrics import Condition, Health, Metrics
from gridpact.node.p2p import Counts
from gridpact.node.p2p.status import ReceivedStatus, Status
from gridpact.node.runtime.ports import free_ports

RULES = (files("gridpact") / "data" / "alerts.yml").read_text()
ALERTS = re.findall(r"- alert: (\w+)", RULES)
CASES = Path(__file__).with_name("alert_cases.yml")
RUNBOOK = Path(__file__).parents[4] / "docs" / "how-to" / "runbook.md"


def report(height: int, offset_s: int) -> ReceivedStatus:
    status = Status(int((time.time() + offset_s) * 1000), height, "1.0", RULES_VERSION)
    return ReceivedStatus(status, time.monotonic())


def as_engine(bench: Bench, folder: Path, time_s: int = 0) -> SimpleNamespace:
    store = SimpleNamespace(folder=folder)
    return SimpleNamespace(application=bench.application, store=store, read_time_s=lambda: time_s)


def test_each_alert_has_a_runbook_entry_and_a_case():
    assert re.findall(r"^### (\w+)\n\S", RUNBOOK.read_text(), re.MULTILINE) == ALERTS
    firing = re.findall(r"alertname: (\w+)\n +exp_alerts", CASES.read_text())
    assert set(firing) == set(ALERTS)


def test_every_metric_of_the_rules_is_served(tmp_path):
    metrics = Metrics(lambda _number: STATUS, lambda: COUNTS, lambda: Health(False, "", (), False))
    links = Counts(missing={"b": "no answer"}, reached=frozenset("c"))
    peers = read_peer_gauges(7, links, {"c": report(7, 0)})
    metrics.gauges = lambda: peers | read_ledger_gauges("v1", as_engine(Bench(), tmp_path))
    metrics.conditions = lambda: [Condition("no-deputy", Message("A"), Message("B"))]
    work = [("confirm an erasure", "b"), ("import a", "office"), ("import b", "office")]
    metrics.overdue = lambda: [{"what": what, "responsible": who} for what, who in work]
    (port,) = free_ports("127.0.0.1", 1)
    metrics.start("127.0.0.1", port)
    try:
        text = get(port, "/metrics")[1]
    finally:
        metrics.close()
    assert set(re.findall(r"gridpact_\w+", RULES)) <= set(re.findall(r"(?m)^gridpact_\w+", text))
    assert {
        "gridpact_has_quorum 0.0",
        'gridpact_peer_connected{peer="b"} 0.0',
        'gridpact_overdue_work{responsible="office"} 2.0',
        'gridpact_unconfirmed_erasures{responsible="b"} 1.0',
    } <= set(text.splitlines())


@pytest.mark.parametrize(
    ("reports", "behind", "offset_s"),
    [
        ([(9, 600), (9, 600), (9, 600)], 2, -600),
        ([(7, 0), (7, 0), (10**9, 600)], 0, 0),
        ([(7, 0), (10**9, -600)], 0, 0),
        ([], 0, 0),
    ],
)
def test_one_wrong_peer_raises_no_alarm_at_the_others(reports, behind, offset_s):
    statuses = {f"peer-{n}": report(*values) for n, values in enumerate(reports)}
    links = Counts(reached=frozenset(statuses))
    gauges = read_peer_gauges(7, links, statuses | {"disconnected": report(99, 9000)})
    assert gauges["blocks_behind", ()] == behind
    assert gauges["clock_offset_seconds", ()] == pytest.approx(offset_s, abs=100)


def test_a_proposal_awaits_each_seat_until_it_votes_or_the_proposal_expires(tmp_path):
    bench = Bench(genesis_with(SimulatedKeys(7)))
    first, second, third = governance.seats(bench).list_active()

    def list_awaited(time_s=0):
        engine = as_engine(bench, tmp_path, time_s)
        names = (first, second, third, "no-seat")
        return [n for n in names if read_ledger_gauges(n, engine)["proposals_awaiting_vote", ()]]

    change = governance.changes(roles=[RoleChange(second, 2, 1)])
    bench.accept(governance.propose(bench, first, change))
    assert list_awaited() == [second, third]
    bench.accept(governance.vote(bench, second, 1))
    assert list_awaited() == [third]
    assert list_awaited(governance.WEEK_S) == []


@pytest.mark.skipif(shutil.which("promtool") is None, reason="needs promtool of Prometheus")
def test_promtool_accepts_the_printed_rules_and_their_cases(tmp_path):
    (tmp_path / "alerts.yml").write_text(call("validator", "alerts").out)
    shutil.copy(CASES, tmp_path)
    for arguments in (["check", "rules", "alerts.yml"], ["test", "rules", CASES.name]):
        command = ["promtool", *arguments]
        result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert result.returncode == 0, result.stdout + result.stderr
