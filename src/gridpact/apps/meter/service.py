"""Run a meter: read its registers, store the energy of each slot, and upload and publish it.

Reading, uploading and publishing are separate tasks that share only the database, so an unreachable
server or broker never delays a reading.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from typing import Any

from gridpact.apps.meter.clock import Clock
from gridpact.apps.meter.home_assistant import state_of
from gridpact.apps.meter.overview import Overview, overview
from gridpact.apps.meter.publisher import Publisher
from gridpact.apps.meter.settings import Meter
from gridpact.apps.meter.slots import Register, SlotEnergy
from gridpact.apps.meter.sources import SourceError
from gridpact.apps.meter.store import Kept
from gridpact.apps.meter.surplus import Surplus
from gridpact.apps.meter.uploader import LATEST_S, SOONEST_S, Sender, Tell
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.files import take_lock
from gridpact.core.model import Quality

_UNKNOWN = (
    "a message came without a register that is known; if no first reading follows, "
    "name it in [source] as `import` or `export`"
)


class Runner:
    """The tasks and state of one running meter."""

    def __init__(self, meter: Meter, tell: Tell) -> None:
        self._meter, self._tell = meter, tell
        self._clock = Clock()
        self._kept = Kept(meter.keep, meter.limits)
        self._surplus = Surplus(meter.settings.surplus_w)
        self._seen: Overview | None = None
        """Cached overview, recomputed on first use after a slot has ended."""
        device = meter.device
        self._sender = Sender(meter, device, self._kept, self._clock, tell) if device else None
        name = device.device if device else "meter"
        settings = meter.settings
        self._publisher = Publisher(settings.mqtt, name, settings.currency, self._state, tell)

    async def run(self) -> None:
        """Run until the task is cancelled.

        Raises:
            InputError: the settings do not match the source's messages, or another process is
                running this meter.
        """
        with locked(self._meter.keep):
            await self._run()

    async def _run(self) -> None:
        tasks = [self._read()]
        if self._sender is not None:
            tasks.append(self._sender.run())
        if self._meter.settings.mqtt.publish:
            tasks.append(self._publisher.run())
        try:
            async with asyncio.TaskGroup() as group:
                for task in tasks:
                    group.create_task(task)
        except* GridpactError as errors:
            raise errors.exceptions[0] from None
        finally:
            self._kept.flush()
            self._kept.close()

    async def _read(self) -> None:
        """Process readings as they arrive, reopening the source when it fails."""
        pause_s, heard, puzzled = SOONEST_S, False, False
        if self._sender is not None:
            await self._sender.asked_time.wait()
        while True:
            try:
                async for readings in self._meter.source.readings(self._meter.settings.mqtt):
                    if not readings:
                        if not (heard or puzzled):
                            self._tell(_UNKNOWN)
                        puzzled = True
                        continue
                    if not heard:
                        self._tell(_first(readings))
                    pause_s, heard = SOONEST_S, True
                    self._take(readings)
            except SourceError as error:
                self._tell(f"{error}; trying again in {pause_s:.0f} s")
            await asyncio.sleep(pause_s)
            pause_s = min(2 * pause_s, LATEST_S)

    def _take(self, readings: Mapping[Register, int]) -> None:
        moment = self._clock.read()
        if moment.jumped:
            self._kept.clock_moved(moment.expected_ms, moment.now_ms)
        ended = self._kept.take(moment.now_ms, readings)
        for energy in ended:
            self._tell(self._line(energy))
        if ended:
            self._seen = None
            if self._sender is not None:
                self._sender.finished.set()
        self._surplus.take(moment.now_ms, self._kept.totals())
        self._publisher.changed.set()

    def _state(self) -> dict[str, Any]:
        """Return the state to publish over MQTT."""
        if self._seen is None:
            settings, now_s = self._meter.settings, self._clock.now_ms() // 1000
            length_s = self._meter.limits.length_s
            self._seen = overview(self._kept, settings.prices, self._meter.zone, length_s, now_s)
        return state_of(self._kept.totals(), self._surplus.now, self._seen)

    def _line(self, energy: SlotEnergy) -> str:
        start = datetime.fromtimestamp(energy.start_s, self._meter.zone)
        estimated = " (estimated)" if energy.quality is not Quality.MEASURED else ""
        taken, given = energy.import_wh / 1000, energy.export_wh / 1000
        return f"{start:%Y-%m-%d %H:%M}  took {taken:.3f} kWh, fed in {given:.3f} kWh{estimated}"


@contextmanager
def locked(keep: Path) -> Iterator[None]:
    """Hold a lock that stops a second process from running the same meter."""
    # Use a separate file: closing another descriptor of the database would release SQLite's locks.
    with keep.with_name(f"{keep.name}.lock").open("ab") as file:
        if not take_lock(file.fileno()):
            text = "another program runs this meter; stop that one first"
            raise InputError([Problem(str(keep), text)])
        yield


def _first(readings: Mapping[Register, int]) -> str:
    """List the detected registers, so that the user can spot a wrong one immediately."""
    shown = [
        f"{register.direction} {milliwh / 10**6:,.3f} kWh ({register.name})"
        for register, milliwh in readings.items()
    ]
    return f"first reading: {', '.join(shown)}"
