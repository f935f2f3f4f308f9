"""A village that trades for a day, in which some homes have real meter programs over a real broker.

    python examples/village_with_meters.py village 20 --speed 60

starts the MQTT broker mosquitto, the server and a `gridpact meter` for each of so many homes, all
on this machine. Their registers are published as meters do. Three of them are killed now and then.
After the day every reading is on the ledger, and the bills are those of `gridpact run`.
"""

from __future__ import annotations

import argparse
import json
import re
import signal
import subprocess
import sys
import urllib.request
from contextlib import ExitStack
from datetime import UTC, datetime
from http.cookiejar import CookieJar
from itertools import cycle
from pathlib import Path
from time import sleep
from urllib.error import URLError

import paho.mqtt.client as mqtt

import gridpact
from gridpact.apps.meter.settings import read_meter
from gridpact.apps.meter.store import MeterStore
from gridpact.core.codec import decode
from gridpact.core.model import CreditNote
from gridpact.core.text.times import zone_of
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.transactions import Kind, ReportReading
from gridpact.node import LedgerStore
from gridpact.node.runtime.ports import free_ports
from gridpact.simulation.scenario import load_scenario

KILLED, KILLED_EVERY_S = 3, 7200
PAUSE_S = 0.25
"""Between two publications, as of a meter that tells its registers four times a second."""
METER = """device = "device.toml"
[source]
kind = "mqtt"
topic = "homes/{name}"
import = ["import_wh"]
export = ["export_wh"]
unit = "Wh"
[mqtt]
port = {port}
publish = false
"""


class Home:
    """A simulated home with a real meter program."""

    def __init__(self, name: str, folder: Path, server: str, broker: int) -> None:
        self.name, self._folder = name, folder / name
        self._folder.mkdir(parents=True)
        cookies = urllib.request.HTTPCookieProcessor(CookieJar())
        guest = urllib.request.build_opener(cookies)
        guest.open(f"{server}/homes/{name}", b"")
        device = self._folder / "device.toml"
        device.write_bytes(guest.open(f"{server}/me/device", b"").read())
        device.chmod(0o600)
        (self._folder / "meter.toml").write_text(METER.format(name=name, port=broker), "utf-8")
        self._log = (self._folder / "log").open("w")
        self.start()

    def start(self) -> None:
        """Run the meter program."""
        command = [sys.executable, "-m", "gridpact", "meter", "run", self._folder / "meter.toml"]
        self._process = subprocess.Popen(command, stdout=self._log, stderr=self._log)

    def first_slot_s(self) -> int:
        """Return the start of the first slot that the program has read from end to end."""
        meter = read_meter(self._folder / "meter.toml")
        store = MeterStore(meter.keep, meter.limits)
        first_s = min(slot.energy.start_s for slot in store.since(0))
        store.close()
        return first_s

    def kill(self) -> None:
        """End it as a power cut does."""
        self._process.kill()
        self._process.wait()


def read(address: str) -> dict[str, int]:
    """Ask the server."""
    with urllib.request.urlopen(address) as answer:  # noqa: S310 - of this machine
        found: dict[str, int] = json.load(answer)
        return found


def trades(server: str) -> bool:
    """Tell whether the market has begun."""
    try:
        return bool(read(f"{server}/api/market")["speed"])
    except URLError:
        return False


def play(server: str, broker: int, homes: list[Home], end_s: int) -> None:
    """Publish what meters show until the day is over, and kill some of them now and then."""
    client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2)
    client.connect("127.0.0.1", broker)
    client.loop_start()
    victims, next_s = cycle(homes[:KILLED]), 0
    while (now_s := read(f"{server}/api/market")["now_s"]) < end_s:
        for home in homes:
            shown = read(f"{server}/api/homes/{home.name}/meter")
            client.publish(f"homes/{home.name}", json.dumps(shown))
        if now_s > next_s:
            next_s = now_s + KILLED_EVERY_S
            victim = next(victims)
            victim.kill()
            victim.start()
            print(
                f"{datetime.fromtimestamp(now_s, UTC):%H:%M} UTC, killed {victim.name}", flush=True
            )
        sleep(PAUSE_S)
    client.disconnect()


def totals(ledger: Path) -> dict[str, int]:
    """Return what each member of a day gets, corrections included, nano-euro."""
    store = LedgerStore.open(ledger, writable=False)
    found: dict[str, int] = {}
    for key, entry in store.entries():
        what, _, rest = key.partition("/")
        if what in {"bill", "credit"}:
            value = entry.value
            change = value.change if isinstance(value, CreditNote) else value
            found[rest] = found.get(rest, 0) + change.total_nano
    store.close()
    return found


def device_slots(ledger: Path, homes: list[Home]) -> dict[str, set[int]]:
    """Return the slots that each home's program has reported, by their starts."""
    first_s = {f"{home.name}.meter": home.first_slot_s() for home in homes}
    found: dict[str, set[int]] = {name: set() for name in first_s}
    store = LedgerStore.open(ledger, writable=False)
    for row in store.all_transactions():
        envelope = decode(Envelope, row.envelope)
        if envelope.kind == Kind.READING and envelope.sender in found:
            start_s = decode(ReportReading, envelope.public).slot_start_s
            if start_s >= first_s[envelope.sender]:  # simulated meters reported the ones before
                found[envelope.sender].add(start_s)
    store.close()
    return found


def main(folder: Path, count: int, speed: int) -> None:
    """Let the village trade for a day, then compare it with a run of the same day."""
    folder.mkdir(parents=True)
    file = folder / "village.toml"
    built_in = Path(gridpact.__file__).parent / "data" / "scenarios" / "rural-day.toml"
    # Without carbon, which is traced along simulated meters, and without readings that are late on
    # purpose: here they are late where a program was killed.
    head, _, rest = built_in.read_text("utf-8").partition("[carbon]")
    text = f"{head}[tariff]{rest.partition('[tariff]')[2]}"
    file.write_text(re.sub("late_permille = [0-9]+", "late_permille = 0", text), "utf-8")
    scenario, (port, broker) = load_scenario(file), free_ports("127.0.0.1", 2)
    server = f"http://127.0.0.1:{port}"
    serve = [sys.executable, "-m", "gridpact", "serve", file, "--begin", "0", "--speed", speed]
    with ExitStack() as stack:
        for command in (["mosquitto", "-p", broker], [*serve, "--port", port]):
            process = stack.enter_context(subprocess.Popen([*map(str, command)]))
            stack.callback(process.send_signal, signal.SIGINT)
        while not trades(server):
            sleep(PAUSE_S)
        names = [member.participant_id for member in scenario.members[:count]]
        homes = [Home(name, folder, server, broker) for name in names]
        stack.callback(lambda: [home.kill() for home in homes])
        begins = datetime.combine(scenario.first_day, datetime.min.time(), zone_of("Europe/Berlin"))
        play(server, broker, homes, int(begins.timestamp()) + 86_400 + scenario.slot_length_s)
    live = totals(folder / "village.live" / "before")
    batch = totals(gridpact.run(file, out=folder / "batch").ledger)
    found, last_s = device_slots(folder / "village.live" / "before", homes), int(begins.timestamp())
    last_s += 86_400 - scenario.slot_length_s
    due = [(last_s - min(slots)) // scenario.slot_length_s + 1 for slots in found.values()]
    sent = sum(map(len, found.values()))
    missing = sum(due) - sent
    print(f"{sent} readings of {count} real meters are on the ledger, {missing} are missing")
    other = [name for name, total in batch.items() if live.get(name) != total]
    print(
        f"bills that differ from those of `gridpact run`: {len(other)} of {len(batch)} {other[:5]}"
    )
    if missing or other:
        sys.exit(1)


if __name__ == "__main__":
    words = argparse.ArgumentParser(description=__doc__)
    words.add_argument("folder", type=Path)
    words.add_argument("homes", type=int)
    words.add_argument("--speed", type=int, default=60)
    main(*vars(words.parse_args()).values())
