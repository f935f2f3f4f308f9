"""Run a meter: read its registers, store the energy of each slot, and upload and publish it.

Reading, uploading and publishing are separate tasks that share only the database, so an unreachable
server or broker never delays a reading.
"""

import asyncio
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from datetime import datetime
from pathlib import Path
from typing import Any, BinaryIO

from gridpact.apps.meter.clock import Clock
from gridpact.apps.meter.fingerprint import compute_fingerprint
from gridpact.apps.meter.health import Health, Log
from gridpact.apps.meter.home_assistant import build_state
from gridpact.apps.meter.messages import MILLIWH, TimedReadings
from gridpact.apps.meter.outlook_feed import OutlookFeed
from gridpact.apps.meter.overview import Overview, compute_overview
from gridpact.apps.meter.publisher import Publisher
from gridpact.apps.meter.register_choice import RegisterChoice
from gridpact.apps.meter.settings import Meter
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources.source import NoReading, SourceError
from gridpact.apps.meter.store import MeterStore
from gridpact.apps.meter.surplus import Surplus
from gridpact.apps.meter.uploader import MAX_RETRY_S, MIN_RETRY_S, Uploader
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.files import take_lock
from gridpact.core.model import Quality
from gridpact.core.units import MS_PER_S, WH_PER_KWH
from gridpact.operations.agents.history import SlotEnergy

FIRST_MESSAGE_S = 55.0
"""A source that has sent nothing this long after the start is reported."""
SILENCE_S = 600.0
"""Later silence is reported after this time; Tasmota publishes every five minutes by default."""
OVERVIEW_S = 900
"""The published costs and forecasts are recomputed at most once in this period."""
_NO_REGISTER = NoReading(
    "A message contains no known register. If no first reading follows, "
    "name the registers with `import` and `export` in [source].",
    is_fault=False,
)
_NO_TIME = NoReading(
    "A message has no time, or one in the future. Check the device's clock, and that `time` in "
    "[source] names a number in Unix seconds.",
    is_fault=True,
)


async def run_meter(meter: Meter, log: Log) -> None:
    """Run a meter until the task is cancelled.

    Raises:
        InputError: the settings do not match the source's messages, or another process is running
            this meter.
    """
    fingerprint = compute_fingerprint(meter.source, meter.settings.mqtt)
    with (
        _lock_store(meter.keep),
        closing(MeterStore(meter.keep, meter.limits, log, fingerprint)) as store,
    ):
        try:
            await _Service(meter, store, log).run()
        finally:
            store.flush()


def is_running(store_path: Path) -> bool:
    """Return whether a process is running the meter that has this store."""
    with _open_lock_file(store_path) as file:
        return not take_lock(file.fileno())


class _Service:
    """The tasks and state of one running meter."""

    def __init__(self, meter: Meter, store: MeterStore, log: Log) -> None:
        self._meter, self._store, self._log = meter, store, log
        self._clock = Clock()
        self._health = Health(store, log)
        self._choice = RegisterChoice(meter.source, store, self._health, log)
        self._surplus = Surplus(meter.settings.surplus_w)
        self._overview: Overview | None = None
        """Cached overview, recomputed on first use after a slot has ended."""
        self._has_reading = False
        self._has_resolution_warning = False
        self._message_arrived = asyncio.Event()
        device, settings = meter.device, meter.settings
        feed = OutlookFeed(self._health) if device and settings.mqtt.publish else None
        self._uploader = (
            Uploader(meter, device, store, self._clock, self._health, log, feed) if device else None
        )
        # Automations refer to the name, so it must outlast connecting or replacing a device.
        name = settings.mqtt.name or store.keep_name(device.device if device else "meter")
        self._publisher = Publisher(
            settings.mqtt, name, settings.currency, self._get_state, self._health, feed
        )

    async def run(self) -> None:
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(self._read())
                group.create_task(self._watch_silence())
                if self._uploader is not None:
                    group.create_task(self._uploader.run())
                if self._meter.settings.mqtt.publish:
                    group.create_task(self._publisher.run())
        except* GridpactError as errors:
            self._health.report("meter", str(errors.exceptions[0]))
            raise errors.exceptions[0] from None

    async def _read(self) -> None:
        """Process readings as they arrive, reopening the source when it fails."""
        delay_s = MIN_RETRY_S
        if self._uploader is not None:
            await self._uploader.time_requested.wait()
        while True:
            try:
                async for message in self._meter.source.readings(self._meter.settings.mqtt):
                    self._message_arrived.set()
                    readings = self._choice.check(message)
                    if readings:
                        delay_s = MIN_RETRY_S
                        self._record(readings)
                    else:
                        self._explain(readings if isinstance(readings, NoReading) else _NO_REGISTER)
            except SourceError as error:
                self._health.report("meter", f"{error}. The program keeps trying.")
            await asyncio.sleep(delay_s)
            delay_s = min(2 * delay_s, MAX_RETRY_S)

    async def _watch_silence(self) -> None:
        """Report a source that is connected but sends nothing."""
        timeout_s = FIRST_MESSAGE_S
        while True:
            try:
                async with asyncio.timeout(timeout_s):
                    await self._message_arrived.wait()
            except TimeoutError:
                if "meter" not in self._health:
                    self._health.report(
                        "meter",
                        "The meter is silent. Check its power, its connection and [source].",
                    )
            self._message_arrived.clear()
            timeout_s = SILENCE_S

    def _explain(self, message: NoReading) -> None:
        if message.is_fault or not self._has_reading:
            self._health.report("meter", message.reason)
        else:  # Many devices send valid messages without registers between their readings.
            self._health.clear("meter", "The meter is readable again.")

    def _record(self, readings: Mapping[Register, int]) -> None:
        at_ms = None
        if isinstance(readings, TimedReadings):
            at_ms = readings.at_ms
            # After a reading from the future, the store would ignore all correct ones.
            if at_ms is None or self._clock.is_future(at_ms):
                self._explain(_NO_TIME)
                return
        if self._has_reading:
            self._health.clear("meter", "The meter is readable again.")
        else:
            self._has_reading = True
            self._health.clear("meter")
            self._log(_format_first_reading(readings))
        timestamp = self._clock.read()
        if timestamp.jumped and at_ms is None:
            self._store.clock_moved(timestamp.expected_ms, timestamp.now_ms)
        slots = self._store.take(timestamp.now_ms if at_ms is None else at_ms, readings)
        if fault := self._store.get_fault():
            self._health.report("registers", fault)
        else:
            self._health.clear("registers", "The registers are plausible again.")
        if not self._has_resolution_warning and (warning := self._store.get_resolution_warning()):
            self._has_resolution_warning = True
            self._log(warning)
        for slot in slots:
            self._log(self._format_slot(slot))
        if slots and self._uploader is not None:
            self._uploader.slot_ended.set()
        if slots and self._is_overview_old(timestamp.now_ms // MS_PER_S):
            self._overview = None
        self._surplus.record(timestamp.now_ms, self._store.totals())
        self._publisher.changed.set()

    def _is_overview_old(self, now_s: int) -> bool:
        # With one-minute slots an overview takes a second, in which no reading is processed.
        return self._overview is None or self._overview.now_s // OVERVIEW_S != now_s // OVERVIEW_S

    def _get_state(self) -> dict[str, Any]:
        """Return the state to publish over MQTT."""
        meter, now_ms = self._meter, self._clock.now_ms()
        if self._overview is None:
            prices, length_s = meter.settings.prices, meter.limits.length_s
            self._overview = compute_overview(
                self._store, prices, meter.zone, length_s, now_ms // MS_PER_S
            )
        return build_state(self._store.totals(), self._surplus.is_on(now_ms), self._overview)

    def _format_slot(self, slot: SlotEnergy) -> str:
        start = datetime.fromtimestamp(slot.start_s, self._meter.zone)
        note = "" if slot.quality is Quality.MEASURED else " (estimated)"
        return (
            f"{start:%Y-%m-%d %H:%M}  import {slot.import_wh / WH_PER_KWH:.3f} kWh, "
            f"export {slot.export_wh / WH_PER_KWH:.3f} kWh{note}"
        )


def _open_lock_file(store_path: Path) -> BinaryIO:
    # Use a separate file: closing another descriptor of the database would release SQLite's locks.
    return store_path.with_name(f"{store_path.name}.lock").open("ab")


@contextmanager
def _lock_store(store_path: Path) -> Iterator[None]:
    """Hold a lock that stops a second process from running the same meter."""
    with _open_lock_file(store_path) as file:
        if not take_lock(file.fileno()):
            text = "is in use by another `gridpact meter run`. Stop that process first."
            raise InputError([Problem(str(store_path), text)])
        yield


def _format_first_reading(readings: Mapping[Register, int]) -> str:
    """List the detected registers, so that the user can spot a wrong one immediately."""
    registers = [
        f"{register.direction} {milliwh / MILLIWH['kWh']:,.3f} kWh ({register.name})"
        for register, milliwh in readings.items()
    ]
    return f"first reading: {', '.join(registers)}"
