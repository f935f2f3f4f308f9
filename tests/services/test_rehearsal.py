"""`gridpact lab rehearse`, and the network namespaces in which it runs validators."""

import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest
from tests.support.forked_starts import IS_FORKED
from tests.support.node_runs import wait_until
from tests.support.searches import search, sized
from tests.unit.apps.cli.small_run import call

from gridpact.lab.faults.rehearsal import office, schedule
from gridpact.lab.faults.rehearsal.schedule import FAULTS


def list_processes_in(folder):
    """Return the processes whose working directory is in a folder."""
    pids = []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if (process / "cwd").readlink().is_relative_to(folder):
                pids.append(process.name)
    return pids


def test_a_partition_separates_hosts_until_it_heals(switch):
    def connect(source, target):
        """Nothing listens, so a host that is reached refuses the connection."""
        code = f"import socket; socket.create_connection(({switch.addresses[target]!r}, 1), 5)"
        command = switch.wrap(source, [sys.executable, "-c", code])
        return b"refused" in subprocess.run(command, capture_output=True, check=False).stderr

    for name in "abc":
        switch.add_host(name)
    switch.partition(["b", "c"])
    assert (connect("a", "b"), connect("b", "c")) == (False, True)
    switch.partition([])
    assert connect("a", "c")


@pytest.fixture
def short_waits(monkeypatch):
    monkeypatch.setattr(schedule, "DURATION_S", sized((6, 12), schedule.DURATION_S))
    if IS_FORKED:  # The founding then takes less than half as long.
        monkeypatch.setattr(office, "OPENING_S", office.OPENING_S // 2)


@search
@pytest.mark.usefixtures("switch", "short_waits")
def test_a_day_with_every_fault_and_a_lost_office_loses_nothing_and_bills_correctly(tmp_path):
    result = call(
        "lab", "rehearse", "--days", 1, "--members", 3, "--speed", 900, "-o", tmp_path, "--json"
    )
    report = result.json
    assert (result.code, report["violations"]) == (0, [])
    assert sorted(record["fault"] for record in report["faults"]) == sorted(FAULTS)
    assert "coop" in report["validators"]
    assert not (tmp_path / "operator").exists()
    kinds = [rotation.split()[0] for rotation in report["rotations"]]
    assert kinds == ["signing", "duty", "office", "member", "meter"]
    assert len(report["rollbacks"]) == 1
    assert 0 < report["documents_of_deputy"] < report["documents"]
    assert report["audits_ok"] == len(report["validators"]) == 4
    assert report["acknowledged"] > report["transactions"] / 2
    assert min(report["slots_traded"], report["slots_corrected"], report["documents"]) > 0
    # The faulty file and its correction are both confirmed, so nobody releases anything.
    assert (report["days_confirmed"], report["days_released"]) == (1, [])
    assert list_processes_in(tmp_path) == []


@pytest.mark.usefixtures("switch")
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_an_interrupted_rehearsal_leaves_no_process_behind(tmp_path, number):
    command = [sys.executable, "-m", "gridpact", "lab", "rehearse"]
    environment = os.environ | {"TMPDIR": str(tmp_path)}
    with subprocess.Popen(command, cwd=tmp_path, env=environment) as process:
        try:
            wait_until(lambda: list(tmp_path.glob("*/operator/door.sock")))
        finally:
            process.send_signal(number)
    wait_until(lambda: not list_processes_in(tmp_path))
    if number == signal.SIGINT:
        assert list(tmp_path.iterdir()) == []


def test_a_system_without_namespaces_gets_a_clear_error(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    result = call("lab", "rehearse")
    assert result.code == 2
    assert "iproute2 and util-linux" in " ".join(result.err.split())
