"""The meter program as a real process, against a trading community with one-minute slots."""

import json
import socket
import subprocess
import sys
import threading
from contextlib import ExitStack, closing, contextmanager

from tests.support.node_runs import count_verdicts, read_billed, wait_until
from tests.support.trading_community import found, run

from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.store import MeterStore
from gridpact.community.office import LEDGER, MARKET
from gridpact.core.model import SlotOrders, Verdict
from gridpact.node.runtime.ports import free_ports
from gridpact.operations.view import read_ledger

SETTINGS = """
device = "device.toml"
slot_minutes = 1
[mqtt]
publish = false
[source]
kind = "file"
path = "{path}"
every_s = 0.05
[orders]
key = "member.key"
"""


@contextmanager
def start(log, *arguments):
    """Run a command until the block ends, and then kill it with SIGKILL."""
    command = [sys.executable, "-m", "gridpact", *map(str, arguments)]
    with log.open("ab") as output:
        process = subprocess.Popen(command, stdout=output, stderr=output)
    try:
        yield
    finally:
        process.kill()
        process.wait()


@contextmanager
def count_energy(path):
    """Append a line with a rising import register to a file, ten times a second."""
    stop = threading.Event()

    def write():
        energy_wh = 1_000_000
        with path.open("a") as file:
            while not stop.wait(0.1):
                energy_wh += 1
                print(json.dumps({"E_in": energy_wh / 1000, "E_out": 7}), file=file, flush=True)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def list_sent(folder):
    """Return the slots that the meter has recorded as acknowledged."""
    with closing(MeterStore(folder / "meter.sqlite", Limits(60, 100_000))) as store:
        return [slot.energy for slot in store.since(0) if slot.outcome == "sent"]


def list_orders(folder):
    with read_ledger(folder / LEDGER) as view:
        return list(view.scan(f"orders/m1/{MARKET}/", SlotOrders).values())


def test_a_killed_meter_or_server_loses_no_reading_and_doubles_no_order(tmp_path):
    options = ("--slot-minutes", 1, "--readings", "devices", "--term", "opening=5min")
    folder = found(tmp_path, "auction", *options, "--rehearsal", 30).folder
    (port,) = free_ports("127.0.0.1", 1)
    run("meter", "key", tmp_path / "member.key")
    run("community", "key", folder, "--member", "m1", "--public-key", tmp_path / "member.key")
    address = f"http://127.0.0.1:{port}"
    run("community", "meter", folder, "m1", "--server", address, "-o", tmp_path / "device.toml")
    (tmp_path / "meter.toml").write_text(SETTINGS.format(path=tmp_path / "registers.log"))
    serve = (tmp_path / "serve.log", "serve", folder, "--port", port)
    meter = (tmp_path / "meter.log", "meter", "run", tmp_path / "meter.toml")
    list_sent(tmp_path)  # creates the store, so that the test and the meter do not race for it

    def wait_for_readings():
        before = len(list_sent(tmp_path))
        wait_until(lambda: len(list_sent(tmp_path)) >= before + 2)

    with count_energy(tmp_path / "registers.log"), ExitStack() as server:
        server.enter_context(start(*serve))
        wait_until(lambda: is_serving(port))
        with start(*meter):
            wait_until(lambda: list_orders(folder))  # It is killed in the middle of its orders.
        with start(*meter):
            wait_for_readings()
        with start(*meter):
            wait_for_readings()
            server.close()
            server.enter_context(start(*serve))
            wait_for_readings()
            wait_until(lambda: len(list_orders(folder)) > 1000)
    sent = list_sent(tmp_path)
    assert [slot.start_s for slot in sent] == list(
        range(sent[0].start_s, sent[-1].start_s + 60, 60)
    )
    billed = [read_billed(folder, "m1", slot.start_s).import_wh for slot in sent]
    assert billed == [slot.import_wh for slot in sent]
    assert sum(billed) > 0
    assert Verdict.TOO_MANY_ORDERS not in count_verdicts(folder)


def is_serving(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
