"""A village that trades for a day, in which some homes have real meter programs over a real broker.

    python examples/village_with_meters.py village 20 --speed 60

starts the MQTT broker mosquitto, the server and a `gridpact meter` for each of so many homes, all
on this machine. Their registers are published for each slot boundary, with its time. Three of the
programs are killed now and then. After the day every reading is on the ledger, and the bills are
those of `gridpact run`.
"""

import argparse
import asyncio
import json
import subprocess
import sys
import urllib.request
from collections import deque
from contextlib import ExitStack, closing
from dataclasses import asdict
from datetime import UTC, datetime
from http.cookiejar import CookieJar
from itertools import cycle
from pathlib import Path
from threading import Event, Thread
from time import sleep
from urllib.error import HTTPError, URLError

import paho.mqtt.client as mqtt
import uvicorn

import gridpact
from gridpact.apps.meter.settings import read_meter
from gridpact.apps.meter.store import MeterStore
from gridpact.apps.sites.scenario import live_site
from gridpact.apps.web.server import Place, build_app
from gridpact.core.codec import decode
from gridpact.core.model import CreditNote, Scenario
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.transactions import Kind, ReportReading
from gridpact.node import LedgerStore
from gridpact.node.runtime.ports import free_ports
from gridpact.simulation.live import MeterRegisters, RunningClock
from gridpact.simulation.scenario import load_profiles, load_scenario

KILLED, KILLED_EVERY_S = 3, 7200
PAUSE_S = 0.25
"""Between two publications, as of a meter that tells its registers four times a second."""
METER = """device = "device.toml"
slot_minutes = {minutes}
[source]
kind = "mqtt"
topic = "homes/{name}"
import = ["import_wh"]
export = ["export_wh"]
unit = "Wh"
time = "time_s"
[mqtt]
port = {port}
publish = false
"""


class Home:
    """A simulated home with a real meter program."""

    def __init__(self, name: str, folder: Path, server: str, broker: int, slot_s: int) -> None:
        self.name, self._folder = name, folder / name
        self.unread: deque[MeterRegisters] = deque()
        """Registers at the slot boundaries that the program has not stored yet."""
        self._folder.mkdir(parents=True)
        cookies = urllib.request.HTTPCookieProcessor(CookieJar())
        guest = urllib.request.build_opener(cookies)
        guest.open(f"{server}/homes/{name}", b"").close()
        device = self._folder / "device.toml"
        with guest.open(f"{server}/me/device", b"") as response:
            device.write_bytes(response.read())
        device.chmod(0o600)
        settings = self._folder / "meter.toml"
        settings.write_text(METER.format(name=name, port=broker, minutes=slot_s // 60), "utf-8")
        self._meter = read_meter(settings)
        MeterStore(self._meter.keep, self._meter.limits).close()  # before two processes open it
        self.start()

    def start(self) -> None:
        """Run the meter program."""
        command = [sys.executable, "-m", "gridpact", "meter", "run", self._folder / "meter.toml"]
        with (self._folder / "log").open("a") as log:
            self._process = subprocess.Popen(command, stdout=log, stderr=log)

    def publish(self, client: mqtt.Client) -> bool:
        """Publish the oldest unread registers; return whether all readings have been sent.

        A message is repeated until it is stored, because a program misses those during its restart.
        """
        with closing(MeterStore(self._meter.keep, self._meter.limits)) as store:
            while self.unread and self.unread[0].time_s <= store.last_s():
                self.unread.popleft()
            if self.unread:
                client.publish(f"homes/{self.name}", json.dumps(asdict(self.unread[0])))
            return not self.unread and not store.count_waiting()

    def kill(self) -> None:
        """End it as a power cut does."""
        self._process.kill()
        self._process.wait()


class Village:
    """The market with its clock, which waits for the meter programs before and after the day.

    At a high speed, a program takes several slots to start.
    """

    def __init__(self, folder: Path, scenario: Scenario, speed: int) -> None:
        slots = load_profiles(scenario).slots
        self.now_s, self.end_s, self.speed = slots[0].start_s, slots[-1].end_s, speed
        self.homes: list[Home] = []
        self.connected, self.reported = Event(), Event()
        self._slot_ends = {slot.end_s for slot in slots}
        self.ledger = folder / "before"
        """The day's ledger, once it is final."""
        self._pace: RunningClock | None = None
        self.site = live_site(folder, scenario, lambda _: self, begins_at=0)

    async def until(self, time_s: int) -> None:
        """Wait for a market time, and note the registers if a slot ends then."""
        if self.ledger.exists():
            await asyncio.Future()  # The next day's ledger would replace this one.
        if time_s <= self.now_s:
            return
        awaited = self.reported if time_s > self.end_s else self.connected
        while not awaited.is_set():  # noqa: ASYNC110 - another thread sets it
            await asyncio.sleep(PAUSE_S)
        self._pace = self._pace or RunningClock(self.now_s, self.speed)
        await self._pace.until(time_s)
        self.now_s = time_s
        if time_s in self._slot_ends:
            for home in self.homes:
                home.unread.append(self.site.folder.simulation.market.registers(home.name))
            self._slot_ends.remove(time_s)

    @property
    def is_over(self) -> bool:
        """Whether the homes have the registers of the whole day."""
        return not self._slot_ends


def read(address: str) -> dict[str, int]:
    """Ask the server."""
    with urllib.request.urlopen(address) as answer:  # noqa: S310 - of this machine
        found: dict[str, int] = json.load(answer)
        return found


def trades(server: str) -> bool:
    """Tell whether the market has begun."""
    try:
        return bool(read(f"{server}/api/market")["speed"])
    except HTTPError as error:
        error.close()
        return False
    except URLError:
        return False


def play(village: Village, broker: int) -> None:
    """Publish what meters show until all have reported the day, and kill some now and then."""
    client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2)
    client.connect("127.0.0.1", broker)
    client.loop_start()
    victims, next_s = cycle(village.homes[:KILLED]), village.now_s + KILLED_EVERY_S
    village.connected.set()
    while True:
        is_over, now_s = village.is_over, village.now_s
        have_reported = [home.publish(client) for home in village.homes]
        if is_over and all(have_reported):
            break
        if now_s >= next_s:
            next_s = now_s + KILLED_EVERY_S
            victim = next(victims)
            victim.kill()
            victim.start()
            print(
                f"{datetime.fromtimestamp(now_s, UTC):%H:%M} UTC, killed {victim.name}", flush=True
            )
        sleep(PAUSE_S)
    village.reported.set()
    client.disconnect()
    client.loop_stop()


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


def count_readings(ledger: Path, homes: list[Home], first_s: int) -> int:
    """Count the slots from `first_s` on that the homes' programs have reported."""
    meters, reported = {f"{home.name}.meter" for home in homes}, set()
    with closing(LedgerStore.open(ledger, writable=False)) as store:
        for _, raw in store.accepted_envelopes(0):
            envelope = decode(Envelope, raw)
            if envelope.kind == Kind.READING and envelope.sender in meters:
                reported.add((envelope.sender, decode(ReportReading, envelope.public).slot_start_s))
    return sum(start_s >= first_s for _, start_s in reported)


def write_village(folder: Path) -> Path:
    """Write the scenario of the built-in village into a new folder."""
    folder.mkdir(parents=True)
    file = folder / "village.toml"
    built_in = Path(gridpact.__file__).parent / "data" / "scenarios" / "rural-day.toml"
    # Carbon is left out, because it is traced along simulated meters.
    head, _, rest = built_in.read_text("utf-8").partition("[carbon]")
    text = f"{head}[tariff]{rest.partition('[tariff]')[2]}"
    file.write_text(text, "utf-8")
    return file


def main(file: Path, count: int, speed: int) -> None:
    """Let a scenario trade for its day, then compare it with a run of the same day."""
    scenario, (port, broker) = load_scenario(file), free_ports("127.0.0.1", 2)
    folder, slot_s, place = file.parent, scenario.slot_length_s, Place(port=port)
    village = Village(folder / "live", scenario, speed)
    first_s = village.now_s + slot_s  # The programs connect during the first slot.
    server = uvicorn.Server(
        uvicorn.Config(build_app(village.site, place), port=port, log_level="warning")
    )
    with ExitStack() as stack:
        command = ["mosquitto", "-p", str(broker)]
        mosquitto = stack.enter_context(subprocess.Popen(command))
        stack.callback(mosquitto.terminate)
        thread = Thread(target=server.run)
        thread.start()
        stack.callback(thread.join)
        stack.callback(setattr, server, "should_exit", True)
        while not trades(place.address):
            sleep(PAUSE_S)
        for member in scenario.members[:count]:
            village.homes.append(Home(member.participant_id, folder, place.address, broker, slot_s))
            stack.callback(village.homes[-1].kill)
        play(village, broker)
        while not village.ledger.exists():
            sleep(PAUSE_S)
    live = totals(village.ledger)
    batch = totals(gridpact.run(file, out=folder / "batch").ledger)
    sent = count_readings(village.ledger, village.homes, first_s)
    missing = len(village.homes) * (village.end_s - first_s) // slot_s - sent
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
    arguments = words.parse_args()
    main(write_village(arguments.folder), arguments.homes, arguments.speed)
