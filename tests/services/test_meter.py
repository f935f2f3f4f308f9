"""The meter program with a real MQTT broker and a real ledger."""

import json
import shutil
import signal
import subprocess
import sys
import threading
from contextlib import contextmanager

import pytest
from paho.mqtt.client import Client
from paho.mqtt.enums import CallbackAPIVersion
from tests.support.ledger_harness import SLOT
from tests.support.market_server import serving
from tests.support.waiting import HANG_S

from gridpact.apps.meter.home_assistant import ENTITIES
from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.store import MeterStore
from gridpact.core.model import Verdict
from gridpact.node.runtime.ports import free_ports

SPEED = 600
"""The program follows the market's time, so a slot lasts 1.5 s."""
SLOTS = 200
"""Enough for five minutes, in case the machine is busy."""


@pytest.fixture
def broker(tmp_path):
    """Start a mosquitto broker and yield its port."""
    program = shutil.which("mosquitto", path="/usr/sbin:/usr/bin:/usr/local/sbin:/usr/local/bin")
    if program is None:
        pytest.skip("no mosquitto: apt-get install mosquitto")
    (port,) = free_ports("127.0.0.1", 1)
    settings = tmp_path / "mosquitto.conf"
    settings.write_text(f"listener {port} 127.0.0.1\nallow_anonymous true\nuser root\n")
    process = subprocess.Popen([program, "-c", settings], stderr=subprocess.PIPE, text=True)
    assert any(" running" in line for line in process.stderr)
    yield port
    process.terminate()
    process.communicate()


class Gateway:
    """A device that publishes a register which rises by 10 Wh at a time."""

    def __init__(self, port, *, exporting=False):
        self.rising, self.constant = ("E_out", "E_in") if exporting else ("E_in", "E_out")
        self.client = Client(CallbackAPIVersion.VERSION2)
        self.client.connect("127.0.0.1", port)
        self.client.loop_start()
        self.wh, self.over = 1_000_000, threading.Event()
        self.thread = threading.Thread(target=self.publish)

    def __enter__(self):
        self.thread.start()
        return self

    def publish(self):
        while not self.over.wait(0.01):
            self.wh += 10
            message = {"Time": "now", "SML": {self.rising: self.wh / 1000, self.constant: 7.5}}
            self.client.publish("tele/meter/SENSOR", json.dumps(message))

    def __exit__(self, *_):
        self.over.set()
        self.thread.join()
        self.client.disconnect()
        self.client.loop_stop()


@contextmanager
def run_program(folder):
    command = [sys.executable, "-m", "gridpact", "meter", "run", folder / "meter.toml"]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    try:
        yield process
    finally:
        process.kill()
        process.communicate()


def test_home_assistant_discovers_the_meter(broker, tmp_path):
    """Every discovered entity reads a key of the state, and `kill -9` sets it offline."""
    settings = tmp_path / "meter.toml"
    settings.write_text(f'[mqtt]\nport = {broker}\n[source]\ntopic = "tele/meter/SENSOR"\n')
    received, complete, gone = {}, threading.Event(), threading.Event()

    def on_message(client, _, message):
        received[message.topic] = message.payload.decode()
        if len(received) == len(ENTITIES) + 2 and json.loads(received["gridpact/meter"])["import"]:
            complete.set()
        if message.payload == b"offline":
            gone.set()

    with Gateway(broker) as gateway, run_program(tmp_path) as process:
        gateway.client.on_message = on_message
        gateway.client.subscribe([("homeassistant/#", 1), ("gridpact/#", 1)])
        assert complete.wait(HANG_S)
        process.kill()
        process.wait()
        assert gone.wait(HANG_S)  # The broker publishes the will.
    state = json.loads(received.pop("gridpact/meter"))
    assert received.pop("gridpact/meter/status") == "offline"
    assert state["import"] > 1000
    assert (state["export"], state["surplus"]) == (7.5, "OFF")
    for topic, text in received.items():
        entity = json.loads(text)
        kind, _, key, last = topic.split("/")[1:]
        assert (kind in {"sensor", "binary_sensor"}, last) == (True, "config")
        assert entity["value_template"] == f"{{{{ value_json.{key} }}}}"
        assert key in state
        assert entity["state_topic"] == "gridpact/meter"


def test_sigterm_withdraws_the_surplus_and_sets_the_meter_offline(broker, tmp_path):
    # The fast market clock makes the averaging window short.
    received, has_surplus, gone = {}, threading.Event(), threading.Event()

    def on_message(client, _, message):
        received[message.topic] = message.payload.decode()
        if b'"surplus": "ON"' in message.payload:
            has_surplus.set()
        if message.payload == b"offline":
            gone.set()

    with Gateway(broker, exporting=True) as gateway, serving(speed=30) as server:
        server.device_toml(tmp_path)
        (tmp_path / "meter.toml").write_text(
            f'device = "device.toml"\n[mqtt]\nport = {broker}\n'
            '[source]\ntopic = "tele/meter/SENSOR"\n'
        )
        gateway.client.on_message = on_message
        gateway.client.subscribe("gridpact/#", 1)
        with run_program(tmp_path) as process:
            assert has_surplus.wait(HANG_S)
            process.terminate()
            assert process.wait(HANG_S) == 0
            assert gone.wait(HANG_S)
    assert json.loads(received["gridpact/ann_meter"])["surplus"] == "OFF"


def test_repeatedly_killed_meter_reports_each_slot_once(broker, tmp_path):
    with Gateway(broker), serving(SLOTS, delivered=SLOTS, speed=SPEED, now_s=SLOT - 60) as server:
        server.device_toml(tmp_path)
        (tmp_path / "meter.toml").write_text(
            f'device = "device.toml"\n[mqtt]\nport = {broker}\n'
            '[source]\ntopic = "tele/meter/SENSOR"\n'
        )
        for _ in range(3):
            server.lose = 1
            with run_program(tmp_path):
                server.wait_for(len(server.readings()) + 1)
        with run_program(tmp_path) as process:
            first_line = process.stdout.readline()
            # `communicate` would miss a line that `readline` has buffered. And the program may
            # resend a stored slot before it has read the meter.
            assert any("first reading: import 1" in line for line in process.stdout)
            server.wait_for(len(server.readings()) + 1)
            process.send_signal(signal.SIGINT)
            out, _ = process.communicate(timeout=HANG_S)
            assert process.returncode == 0, out
        readings = server.readings()
    assert first_line == "connected with Sonnfeld\n"
    assert out.endswith("Stopped. All readings are stored.\n")
    assert list(readings) == list(range(min(readings), max(readings) + 1))
    store = MeterStore(tmp_path / "meter.sqlite", Limits(900, 100_000))
    slots = store.since(0)
    store.close()
    energies = {(slot.energy.start_s - SLOT) // 900: slot.energy.import_wh for slot in slots}
    assert {number: energies[number] for number in readings} == {
        number: import_wh for number, (_, _, import_wh, _) in readings.items()
    }
    assert {version for version, *_ in readings.values()} == {1}
    assert server.told.count(Verdict.ACCEPTED) == len(readings)
