"""Four validators settle a month's file while they trade, and one then recovers its ledger.

Only `make test-long` runs this. To save time, one process trades the waiting days, and each
validator starts from a copy of its ledger. This prints each gate's delay and each process's memory:

    GRIDPACT_FULL_SEARCH=1 .venv/bin/python -m pytest -s tests/services/test_waiting_days.py

These environment variables change the case:

- `GRIDPACT_WAITING_MEMBERS`: the number of members, of whom every fourth is a plant.
- `GRIDPACT_WAITING_DAYS`: the days in the file. Three later days wait too.
- `GRIDPACT_WAITING_SPEED`: market seconds per second. If fewer than three gates fall into the
  settlement, a passing run counts as skipped.
- `GRIDPACT_WAITING_FOLDER`: a folder that keeps the traded days for later runs.
"""

import faulthandler
import json
import os
import shutil
import time
from contextlib import closing, suppress
from pathlib import Path

import httpx
import pytest
from tests.support.clock import move_clock
from tests.support.daemons import find_free_port
from tests.support.node_runs import read_phase, read_value
from tests.support.running_community import Processes
from tests.support.searches import IS_FULL, search
from tests.support.waiting import HANG_S
from tests.support.waiting_network import (
    ARRIVAL_S,
    END,
    OPENING_S,
    WITNESS,
    build_network,
    compute_wall_s,
    list_homes,
)

from gridpact.community.office import LEDGER, MARKET
from gridpact.core.codec import decode
from gridpact.core.model import Phase, SlotState
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.timetable import has_lapsed
from gridpact.ledger.rules.transactions import Barrier, Kind, MovePhase
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.engine.clock import compute_market_time_s
from gridpact.node.replica.retained_blocks import PART_BLOCKS
from gridpact.node.replica.sync_server import GAP_MAX
from gridpact.node.signer.keyfile import unlock_with
from gridpact.operations.tariffs import compute_day_bounds_s
from gridpact.operations.view import read_ledger

__test__ = IS_FULL

MEMBERS = int(os.environ.get("GRIDPACT_WAITING_MEMBERS", "100"))
DAYS = int(os.environ.get("GRIDPACT_WAITING_DAYS", "30"))
SPEED = int(os.environ.get("GRIDPACT_WAITING_SPEED", "15"))
"""At 15, a slot lapses one real minute after its gate."""
SLOT_S = GATE_S = 900
MEMORY_MAX_MB = 700
GATES_MIN = 3
MONITOR_S = 30
"""Real time between two requests to the office's web app."""
LOSER = "validator-4"


class Network:
    """The running validators, and the office's web app."""

    def __init__(self, parent, processes):
        self.homes = list_homes(parent)
        self.office = self.homes["office"]
        self.processes = processes
        self.first_height = self.read_height()
        with read_ledger(self.office / LEDGER) as view:
            self._genesis = view.genesis
        move_clock(compute_wall_s(self._genesis.rehearsal, ARRIVAL_S))
        for name, home in self.homes.items():
            processes.start(name, "node", home)
        self._port = find_free_port()
        processes.start("serve", "serve", self.office, "--port", self._port)
        self._monitored_s = time.monotonic()

    def read_time_s(self):
        return compute_market_time_s(self._genesis, time.time())

    def read_height(self):
        with read_ledger(self.office / LEDGER) as view:
            return view.store.height()

    def find_open_slot(self):
        """Return the start of the slot whose gate comes next."""
        return ((self.read_time_s() + GATE_S) // SLOT_S + 1) * SLOT_S

    def wait_for_phase(self, start_s, phase, names):
        def is_reached():
            self._monitor()
            return all(read_phase(self.homes[name], start_s) >= phase for name in names)

        self.processes.wait_until(is_reached)

    def _monitor(self):
        if time.monotonic() - self._monitored_s < MONITOR_S:
            return
        for path in ("/", "/health"):
            with suppress(httpx.ConnectError):  # It may still be starting.
                httpx.get(f"http://127.0.0.1:{self._port}{path}", timeout=HANG_S, trust_env=False)
        self._monitored_s = time.monotonic()


def prepare_folders(tmp_path):
    """Return a copy of the network, which is built unless an earlier run has left it."""
    parent = Path(os.environ.get("GRIDPACT_WAITING_FOLDER", tmp_path))
    built = parent / f"{MEMBERS}-members-{DAYS}-days-speed-{SPEED}"
    if not built.exists():
        (tmp_path / "new").mkdir()
        build_network(tmp_path / "new", MEMBERS, DAYS, SPEED)
        shutil.move(tmp_path / "new", built)
    return shutil.copytree(built, tmp_path / "run")


def settle_month(network):
    """Import the file, and wait until its days are final; return the slots closed in that wait."""
    file = network.office.with_name("month.csv")
    for name in (WITNESS, "office"):
        network.processes.start(f"import-{name}", "community", "import", network.homes[name], file)
        assert network.processes.wait(f"import-{name}") == 0
    first_s = network.find_open_slot()
    end_s = compute_day_bounds_s(END, "UTC")[0]
    for day_s in range(end_s - DAYS * SECONDS_PER_DAY, end_s, SECONDS_PER_DAY):
        network.wait_for_phase(day_s, Phase.FINAL, network.homes)
    return range(first_s, network.find_open_slot(), SLOT_S)


def reach_checkpoint(network):
    """Commit blocks until the consensus log has a checkpoint, as it would after two days' trading.

    Only a checkpoint tells a validator to fetch the copied blocks.
    """
    author = Author(LOSER, unlock_with(network.homes[LOSER] / DUTY_KEY).sign)
    while network.read_height() <= network.first_height + 2 * PART_BLOCKS + 4:
        send(network.office / LEDGER, [TransactionRequest(author, Kind.BARRIER, Barrier(0), None)])


def recover_ledger(network):
    """Delete a validator's ledger, and return the real seconds in which it has fetched it again."""
    processes, ledger = network.processes, network.homes[LOSER] / LEDGER
    processes.kill(LOSER)
    shutil.rmtree(ledger)
    started_s = time.monotonic()
    processes.start("recovered", "node", ledger.parent)
    processes.wait_until(lambda: "caught up" in processes.read_log("recovered"))
    recovery_s = time.monotonic() - started_s
    processes.stop("validator-2")  # From here on, every block needs the recovered validator.
    network.wait_for_phase(network.find_open_slot(), Phase.CLEARED, ["office", LOSER])
    with read_ledger(ledger) as own, read_ledger(network.office / LEDGER) as other:
        height = min(own.store.height(), other.store.height())
        assert own.store.record(height) == other.store.record(height)
        assert own.store.count_lines("1") == other.store.count_lines("1") > 0
        assert network.first_height <= GAP_MAX or own.store.base() is not None
    return round(recovery_s)


def measure_delays(network):
    """Return the market seconds from each slot's gate to the block that cleared it."""
    delays_s = {}
    with read_ledger(network.office / LEDGER) as view:
        for row in view.store.stream_accepted([Kind.PHASE], network.first_height):
            body = decode(MovePhase, decode(Envelope, row.envelope).public)
            if body.phase == Phase.CLEARED:
                for index in range(body.slots):
                    start_s = body.first_start_s + index * SLOT_S
                    delays_s[start_s] = view.store.record(row.height).time_s - (start_s - GATE_S)
    return delays_s


def check_cleared(office, start_s):
    """Check that a slot was cleared in time, and had as many orders as on the day before."""
    with read_ledger(office / LEDGER) as view:
        assert not has_lapsed(view, MARKET, start_s)
    slot = read_value(office, slot_key(MARKET, start_s), SlotState)
    earlier = read_value(office, slot_key(MARKET, start_s - SECONDS_PER_DAY), SlotState)
    assert slot.orders == earlier.orders > 0
    assert bool(slot.trades) == bool(earlier.trades)


def count_ordering_members(office, start_s):
    keys = (position_key("orders", f"m{n}", MARKET, start_s) for n in range(1, MEMBERS + 1))
    with read_ledger(office / LEDGER) as view:
        return sum(view.value(key) is not None for key in keys)


@search
def test_no_gate_is_missed_while_a_month_settles_and_a_validator_recovers(tmp_path):
    faulthandler.cancel_dump_traceback_later()  # A passing run can outlast pytest's limit.
    parent = prepare_folders(tmp_path)
    figures = {}
    with closing(Processes(parent)) as processes, processes.measure_usage() as usage:
        try:
            network = Network(parent, processes)
            # Gates count once all validators have started and cleared a slot together.
            network.wait_for_phase(network.find_open_slot(), Phase.CLEARED, network.homes)
            first_s = network.find_open_slot()
            figures["gates in the settlement"] = len(settle_month(network))
            figures["blocks until its end"] = network.read_height() - network.first_height
            reach_checkpoint(network)
            figures["recovery, real s"] = recover_ledger(network)
            delays_s = measure_delays(network)
            slots = range(first_s, max(delays_s) + 1, SLOT_S)
            figures["delays, market s"] = [delays_s[start_s] for start_s in slots]
        finally:
            for name, value in (figures | usage).items():
                print(f"{name}: {json.dumps(value)}")  # noqa: T201 - shown with -s
    for start_s in slots:
        check_cleared(network.office, start_s)
    if slots[-1] > OPENING_S + GATE_S:  # The agents have ordered for the next day meanwhile.
        assert count_ordering_members(network.office, OPENING_S + SECONDS_PER_DAY) == MEMBERS
    assert max(used["peak_mb"] for used in usage.values()) <= MEMORY_MAX_MB
    if figures["gates in the settlement"] < GATES_MIN:
        pytest.skip("Too few gates fell into the settlement; raise GRIDPACT_WAITING_SPEED.")
