"""Households with a known true series, and the devices that report their registers with faults.

Each message carries its own time and waits in a queue until the meter program can take it. A slow
machine therefore delays the messages, but does not change what the program reads.
"""

import json
from collections import deque
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime
from enum import Enum
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from random import Random
from typing import NamedTuple
from zoneinfo import ZoneInfo

from paho.mqtt.client import Client
from paho.mqtt.enums import CallbackAPIVersion
from tests.support.node_runs import HOUR_S

ZONE = ZoneInfo("Europe/Vienna")
SUNNY_HOURS = range(8, 16)
FAILURE_S = 3 * HOUR_S
"""Longer than a slot waits for a device, so that the market has to estimate."""
OLD_METER_WH, NEW_METER_WH = (12_345_678, 2_345_678), (4_321, 1_234)
"""The import and export registers of a meter when it is first read."""


class Fault(Enum):
    """A way in which a device fails."""

    DROPOUT = "the source sends nothing"
    ZEROS = "the source sends zeros"
    FROZEN = "the source repeats its last values"
    KILL = "the meter program is killed, and restarted later"
    EXCHANGE = "the meter is replaced, and nothing is read meanwhile"


class Failure(NamedTuple):
    """A fault that begins after the message of one time, and is over at that of a later time."""

    fault: Fault
    start_s: int

    def covers(self, at_s):
        return self.start_s < at_s < self.start_s + FAILURE_S


@dataclass
class Household:
    """A member with constant power within each hour. Every third one has solar panels."""

    number: int
    failures: list[Failure] = field(default_factory=list)

    @property
    def member(self):
        return f"m{self.number}"

    @property
    def has_panels(self):
        return self.number % 3 == 2

    @property
    def uses_mqtt(self):
        return self.number % 2 == 1

    @property
    def points(self):
        """The metering points for import and, with panels, for export."""
        return [f"AT{2 * self.number + index:031}" for index in range(1 + self.has_panels)]

    def compute_energy_wh(self, start_s):
        """Return the true import and export of the hour that starts at a time."""
        energy_wh = Random(f"{self.number} {start_s}").randrange(200, 1500)
        is_sunny = datetime.fromtimestamp(start_s, ZONE).hour in SUNNY_HOURS
        return (0, 3 * energy_wh) if self.has_panels and is_sunny else (energy_wh, 0)

    def compute_counted_wh(self, start_s):
        """Return what the device counts in that hour. The fourth one counts too little."""
        percent = 70 if self.number == 4 else 100
        return tuple(wh * percent // 100 for wh in self.compute_energy_wh(start_s))

    def find_fault(self, at_s):
        return next((failure.fault for failure in self.failures if failure.covers(at_s)), None)

    def generate_messages(self, times):
        """Yield the time and text of each message, given times that divide the hours."""
        registers_wh = shown_wh = OLD_METER_WH
        for at_s in times:
            fault = self.find_fault(at_s)
            if fault is not Fault.FROZEN:
                shown_wh = (0, 0) if fault is Fault.ZEROS else registers_wh
            if fault in {None, Fault.ZEROS, Fault.FROZEN}:
                values = {"at": at_s, "taken": shown_wh[0], "given": shown_wh[1]}
                yield at_s, json.dumps(values)
            if fault is Fault.EXCHANGE:
                registers_wh = NEW_METER_WH
            past_s = at_s % HOUR_S
            energy_wh = self.compute_counted_wh(at_s - past_s)
            registers_wh = [
                total + wh * (past_s + times.step) // HOUR_S - wh * past_s // HOUR_S
                for total, wh in zip(registers_wh, energy_wh, strict=True)
            ]


def write_member_table(households):
    """Return the table of members, with a row for each metering point."""
    rows = ["Name;Zählpunkt;Richtung;von;bis;Anlage (kWp)"]
    for household in households:
        for point, rest in zip(household.points, ("Verbrauch;;;", "Erzeugung;;;6"), strict=False):
            rows.append(f"Haus {household.number:02};{point};{rest}")
    return "\n".join(rows) + "\n"


def write_operator_file(path, households, starts):
    """Write the grid operator's file with the true series."""
    rows = [["Zeit", *(point for household in households for point in household.points)]]
    for start_s in starts:
        row = [f"{datetime.fromtimestamp(start_s, ZONE):%d.%m.%Y %H:%M}"]
        for household in households:
            energy_wh = household.compute_energy_wh(start_s)[: len(household.points)]
            row += [f"{wh / 1000:.3f}".replace(".", ",") for wh in energy_wh]
        rows.append(row)
    path.write_text("".join(";".join(row) + "\n" for row in rows), "utf-8")
    return path


class Device:
    """The messages of a household's meter that have not been read yet."""

    def __init__(self, household, times):
        self.household = household
        self._messages = deque(household.generate_messages(times))
        self.latest = self._messages.popleft()[1]

    def advance(self, now_s):
        """Make the next message the latest if its time has come, and return whether it has."""
        is_due = bool(self._messages) and self._messages[0][0] <= now_s
        if is_due:
            self.latest = self._messages.popleft()[1]
        return is_due


def create_http_source(devices, read_now_s):
    """Return a server that answers `/MEMBER` with the next message of that member's device."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            device, now_s = devices[self.path[1:]], read_now_s()
            is_lost = device.household.find_fault(now_s) in {Fault.DROPOUT, Fault.EXCHANGE}
            is_available = device.advance(now_s) or not is_lost
            self.send_response(HTTPStatus.OK if is_available else HTTPStatus.SERVICE_UNAVAILABLE)
            self.end_headers()
            self.wfile.write(device.latest.encode() if is_available else b"")

        def log_message(self, *_):
            pass

    class Server(ThreadingHTTPServer):
        request_queue_size = 128

    return Server(("127.0.0.1", 0), Handler)


@contextmanager
def connect_publisher(port):
    """Yield a client of the MQTT broker."""
    client = Client(CallbackAPIVersion.VERSION2)
    client.connect("127.0.0.1", port)
    client.loop_start()
    try:
        yield client
    finally:
        client.disconnect()
        client.loop_stop()
