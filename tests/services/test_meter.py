"""A meter with a real broker before it and a real ledger behind it."""

from __future__ import annotations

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
from gridpact.apps.meter.store import Kept
from gridpact.core.model import Verdict
from gridpact.node.runtime.ports import free_ports

pytestmark = [pytest.mark.service, pytest.mark.slow]
SPEED = 600
"""A slot lasts 1.5 s: the market's time is what counts."""
SLOTS = 200
"""For five minutes, on a machine that is busy."""


@pytest.fixture
def broker(tmp_path):
    """A mosquitto of our own; its port."""
    program = shutil.which("mosquitto", path="/usr/sbin:/usr/bin:/usr/local/sbin:/usr/local/bin")
    if program is None:
        pytest.skip("no mosquitto: apt-get install mosquitto")
    (port,) = free_ports("127.0.0.1", 1)
    settings = tmp_path / "mosquitto.conf"
    settings.write_text(f"listener {port} 127.0.0.1\nallow_anonymous true\n")
    process = subprocess.Popen([program, "-c", settings], stderr=subprocess.PIPE, text=True)
    assert any(" running" in line for line in process.stderr)
    yield port
    process.terminate()
    process.communicate()


class Panel:
    """A device that publishes a register which rises by 10 Wh at a time."""

    def __init__(self, port):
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
            told = {"Time": "now", "SML": {"E_in": self.wh / 1000, "E_out": 7.5, "Power": 300}}
            self.client.publish("tele/meter/SENSOR", json.dumps(told))

    def __exit__(self, *_):
        self.over.set()
        self.thread.join()
        self.client.disconnect()
        self.client.loop_stop()


@contextmanager
def running(folder):
    command = [sys.executable, "-m", "gridpact", "meter", "run", folder / "meter.toml"]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    try:
        yield process
    finally:
        process.kill()
        process.communicate()


def test_home_assistant_finds_a_meter_and_its_surplus(broker, tmp_path):
    """By what it would receive: every entity reads a key that the state has."""
    settings = tmp_path / "meter.toml"
    settings.write_text(f'[mqtt]\nport = {broker}\n[source]\ntopic = "tele/meter/SENSOR"\n')
    received, complete, gone = {}, threading.Event(), threading.Event()

    def take(client, _, message):
        received[message.topic] = message.payload.decode()
        if "gridpact/meter" in received and len(received) == len(ENTITIES) + 2:
            complete.set()
        if message.payload == b"offline":
            gone.set()

    with Panel(broker) as panel, running(tmp_path) as process:
        panel.client.on_message = take
        panel.client.subscribe([("homeassistant/#", 1), ("gridpact/#", 1)])
        assert complete.wait(HANG_S)
        process.kill()
        process.wait()
        assert gone.wait(HANG_S)  # the broker says so as soon as it notices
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


def test_a_meter_killed_again_and_again_reports_each_slot_once(broker, tmp_path):
    with Panel(broker), serving(SLOTS, delivered=SLOTS, speed=SPEED, now_s=SLOT - 60) as server:
        server.device_toml(tmp_path)
        (tmp_path / "meter.toml").write_text(
            f'device = "device.toml"\n[mqtt]\nport = {broker}\n'
            '[source]\ntopic = "tele/meter/SENSOR"\n'
        )
        for _ in range(3):
            server.lose = 1
            with running(tmp_path):
                server.wait_for(len(server.readings()) + 1)
        with running(tmp_path) as process:
            said = process.stdout.readline()
            server.wait_for(len(server.readings()) + 1)
            process.send_signal(signal.SIGINT)
            out, _ = process.communicate(timeout=HANG_S)
            assert process.returncode == 0, out
        readings = server.readings()
    assert said == "connected with Sonnfeld\n"
    assert "first reading: import 1" in out
    assert out.endswith("stopped; all that was read is kept\n")
    assert list(readings) == list(range(min(readings), max(readings) + 1))
    kept = Kept(tmp_path / "meter.sqlite", Limits(900, 100_000))
    slots = kept.since(0)
    kept.close()
    energies = {(one.energy.start_s - SLOT) // 900: one.energy.import_wh for one in slots}
    assert {number: energies[number] for number in readings} == {
        number: taken for number, (_, _, taken, _) in readings.items()
    }
    assert {version for version, *_ in readings.values()} == {1}
    assert server.told.count(Verdict.ACCEPTED) == len(readings)
