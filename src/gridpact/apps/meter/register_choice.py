"""Decide whether the registers in a message are recorded, or the user has to name them."""

import re
from collections.abc import Mapping

from gridpact.apps.meter.health import Health, Log
from gridpact.apps.meter.messages import DeviceReadings, RegisterNames
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources.source import NoReading, Source
from gridpact.apps.meter.store import MeterStore
from gridpact.operations.agents.history import Direction

_SHELLY_SUM = re.compile(r"\btotal_act$")
_SHELLY_CLAMP = re.compile(r"\b(emeters?/\d/total|total_act_energy)$")
_PHASES = 3
_PHASE_REMARK = (
    "Note: a Shelly counts import and export for each phase, while the grid operator's meter nets "
    "the phases first. If you feed in, its figures differ from that meter's. Do not bill them."
)


class RegisterChoice:
    """Keeps doubtful registers out of a store, unless the store already tracks them."""

    def __init__(self, source: Source, store: MeterStore, health: Health, log: Log) -> None:
        self._source, self._store, self._health, self._log = source, store, health, log
        self._recorded: set[Register] = set()

    def check(self, readings: Mapping[Register, int]) -> Mapping[Register, int]:
        """Return the readings to record, or a `NoReading` that asks for the registers' names."""
        if not isinstance(readings, DeviceReadings):
            return readings
        if not readings or (readings.is_doubtful and not self._is_tracked(readings)):
            return NoReading(readings.question, is_fault=False) if readings.question else {}
        if readings.warning:
            self._health.report("names", readings.warning)
        elif not readings.is_doubtful:
            self._health.clear("names", "Import and export registers are both present.")
        # Waiting for a reading keeps a mistyped name from retiring the right register.
        if not self._recorded and isinstance(self._source, RegisterNames):
            stored = self._store.registers()
            self._store.retire(filter(self._source.excludes, stored))
        was_remarked = self._sums_phases()
        self._recorded.update(readings)
        if self._sums_phases() and not was_remarked:
            self._log(_PHASE_REMARK)
        return readings

    def _is_tracked(self, readings: Mapping[Register, int]) -> bool:
        # An export register may join a tracked import register, but a second clamp may not.
        imports = {register for register in readings if register.direction is Direction.IMPORT}
        return (imports or set(readings)) <= self._store.registers()

    def _sums_phases(self) -> bool:
        names = [register.name for register in self._recorded]
        clamps = [name for name in names if _SHELLY_CLAMP.search(name)]
        return len(clamps) >= _PHASES or any(map(_SHELLY_SUM.search, names))
