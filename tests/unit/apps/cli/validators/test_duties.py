"""`gridpact node` and `gridpact serve` on a trading community."""

import json
import os
import resource
import signal
import subprocess
import sys
import time
from contextlib import contextmanager, suppress
from urllib.request import urlopen

import pytest
from tests.support.clock import clock_at, use_system_clock
from tests.support.node_runs import at, count_verdicts, read_phase, wait_until
from tests.support.searches import cases
from tests.support.trading_community import admit, day, day_file, found, init, run
from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import call
from tests.unit.node.health.test_metrics import get

from gridpact.community.office import KEY, LEDGER, MARKET, OFFICE, SETTINGS
from gridpact.community.trading.validators import locate_local_validators
from gridpact.core.model import Phase, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.rules.transactions import Barrier, Kind, MovePhase
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import NEVER_S, Author, TransactionRequest
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer.keyfile import unlock_with
from gridpact.operations.overdue import read_overdue_work
from gridpact.operations.view import read_ledger


@contextmanager
def start(command, folder, *options):
    """Run a command in its own process group, which is killed at the end."""
    with (folder.parent / f"{folder.name}.log").open("ab") as log:
        arguments = [sys.executable, "-m", "gridpact", command, folder, *map(str, options)]
        process = subprocess.Popen(arguments, stdout=log, stderr=log, start_new_session=True)
    try:
        wait_until(lambda: is_listening(rpc_socket_path(folder)) or process.poll() is not None)
        assert process.poll() is None, (folder.parent / f"{folder.name}.log").read_text()
        yield process
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def count_barriers(folder):
    with read_ledger(folder / LEDGER) as view:
        return view.phase


def wait_for_barriers(folder, count):
    target = count_barriers(folder) + count
    wait_until(lambda: count_barriers(folder) >= target)


def send_behind_a_rejected_transaction(folder):
    office = Author(OFFICE, unlock_with(folder / KEY).sign)
    early = TransactionRequest(
        office, Kind.PHASE, MovePhase(MARKET, 0, Phase.OPEN, 0, 1, NEVER_S), None
    )
    barrier = TransactionRequest(office, Kind.BARRIER, Barrier(0), None)
    first, second = send(folder / LEDGER, [early, barrier])
    # A validator may reject a transaction behind a nonce gap, but the call must return.
    assert (first, second in {Verdict.ACCEPTED, Verdict.NONCE_AHEAD}) == (Verdict.TOO_EARLY, True)


def test_a_rehearsal_runs_until_a_day_and_says_what_is_overdue(tmp_path):
    folder = found(tmp_path, "auction", "--term", "wait=1d").folder
    assert run("community", "advance", folder, "2026-11-02T18:00").splitlines() == [
        "The market time is 2026-11-02 18:00.",
        "Overdue since 2026-11-02 12:00: import the readings of 2026-11-01 (office)",
    ]
    run("community", "import", folder, day_file(tmp_path, day(1)))
    assert run("community", "advance", folder, day(3)) == "The market time is 2026-11-03 00:00.\n"
    assert read_phase(folder, at(1)) == Phase.FINAL
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    assert "2026-11-03 00:00" in run("community", "advance", folder, day(1))  # time never goes back
    without_day = call("node", folder)
    assert (without_day.code, "community advance" in without_day.err) == (2, True)


def test_a_node_serves_commands_and_survives_kill_and_a_full_disk(tmp_path):
    folder = init(tmp_path, "auction", "--rehearsal", 7200)
    with start("node", folder):
        admit(folder)
        assert "a node is already running in this folder" in call("node", folder).err
        wait_for_barriers(folder, 3)
    with start("node", folder) as process:
        wait_for_barriers(folder, 3)
        limits = resource.prlimit(process.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (0, limits[1]))
        wait_until(lambda: not is_listening(rpc_socket_path(folder)))
        resource.prlimit(process.pid, resource.RLIMIT_FSIZE, limits)
        wait_for_barriers(folder, 3)
        process.terminate()
        assert process.wait(HANG_S) == 0
    assert not rpc_socket_path(folder).exists()
    run("ledger", "audit", folder / LEDGER)


def test_a_clock_behind_the_last_block_is_reported(tmp_path):
    folder = init(tmp_path, "auction", "--rehearsal", 1)
    assert "--rehearsal stepped" in call("community", "advance", folder, day(1)).err
    now = time.time()
    with clock_at(now + 3600):
        admit(folder)
    assert any(item.what.startswith("correct the clock") for item in read_overdue_work(folder))


def test_a_validator_without_a_quorum_lists_the_overdue_work(tmp_path, monkeypatch):
    now, [port] = time.time(), free_ports("127.0.0.1", 1)
    with clock_at(now - SECONDS_PER_DAY):
        options = ("--rehearsal", 1, "--local-validators", 2, "--engine", "raft")
        folder = init(tmp_path, "auction", *options)
    partner = locate_local_validators(folder) / "validator-2"

    def fetch_overdue():
        with suppress(ConnectionRefusedError):
            return json.loads(get(port, "/health")[1])["overdue"]

    monkeypatch.setenv("GRIDPACT_METRICS", str(port))
    with start("node", partner):
        wait_until(fetch_overdue)
        what = "set the tariff of 2026-11-01"
        work = {"what": what, "since_s": at(1), "responsible": "price authority"}
        assert work in fetch_overdue()
        wait_until(lambda: "gridpact_has_quorum 0.0" in get(port, "/metrics")[1])
        assert {
            'gridpact_peer_connected{peer="operator"} 0.0',
            'gridpact_condition{name="no-quorum"} 1.0',
            'gridpact_overdue_work{responsible="price authority"} 1.0',
        } <= set(get(port, "/metrics")[1].splitlines())


def test_a_validator_votes_without_the_offices_key_and_settings(tmp_path):
    options = ("--rehearsal", 3600, "--local-validators", 2, "--engine", "raft")
    folder = init(tmp_path, "auction", *options)
    partner = locate_local_validators(folder) / "validator-2"
    (folder / KEY).write_text("damaged")
    (partner / SETTINGS).write_text('name = Sonnfeld"')  # It has no key of the office at all.
    with start("node", folder), start("node", partner):
        wait_for_barriers(partner, 2)  # Each block needs both votes.
        for home in (folder, partner):
            wait_until(lambda home=home: any(KEY in item.what for item in read_overdue_work(home)))
    assert SETTINGS in (partner.parent / "validator-2.log").read_text()


@pytest.mark.parametrize("address", ["0", "70000", "a..b:1", "http://a:1", "9464"])
def test_metrics_need_an_address_and_a_validator(tmp_path, monkeypatch, address):
    (tmp_path / "duty-key.json").touch()
    monkeypatch.setenv("GRIDPACT_METRICS", address)
    outcome = call("node", tmp_path)
    assert outcome.code == 2
    assert (
        "has no validator" if address == "9464" else f"{address!r} is not an address"
    ) in outcome.err


def test_serve_runs_the_duties_and_reports_its_health(tmp_path):
    folder, [port] = init(tmp_path, "auction", "--rehearsal", 60), free_ports("127.0.0.1", 1)
    admit(folder)

    def is_healthy():
        with suppress(OSError), urlopen(f"http://127.0.0.1:{port}/health") as response:
            return json.load(response) == {"ok": True, "overdue": []}

    with start("serve", folder, "--port", port) as process:
        wait_until(lambda: read_phase(folder, at(1)) == Phase.OPEN and is_healthy())
        process.terminate()
        process.wait(HANG_S)
    assert not rpc_socket_path(folder).exists()


@cases("engine", ["pbft"], ["raft", "cometbft"])
def test_a_standby_takes_over_from_a_killed_operator(tmp_path, engine):
    if engine == "cometbft":
        use_system_clock()
    options = ("--local-validators", 4, "--engine", engine, "--term", "wait=1h")
    folder = init(tmp_path, "auction", "--rehearsal", 3600, *options)
    standby, third, fourth = sorted(locate_local_validators(folder).glob("validator-?"))
    with start("node", third), start("node", fourth), start("node", standby):
        with start("node", folder):
            admit(folder)
            send_behind_a_rejected_transaction(folder)
            wait_for_barriers(third, 10)
        wait_until(lambda: read_phase(third, at(2)) == Phase.FINAL)
        with start("node", folder):
            wait_until(lambda: read_phase(folder, at(2)) == Phase.FINAL)
    verdicts = count_verdicts(third)
    assert verdicts[Verdict.ACCEPTED] > 2 * (verdicts.total() - verdicts[Verdict.ACCEPTED])
    run("ledger", "audit", third / LEDGER)
