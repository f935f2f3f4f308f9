"""Tracking of the homes that use real metering devices, and of their missing readings."""

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.core.model import SlotReadings
from gridpact.core.model.members import METER_SUFFIX
from gridpact.ledger.rules.keys import position_key
from gridpact.simulation.live.journal import Changes
from gridpact.simulation.runner.metering import Device

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.node import EnginePort

DEAD_AFTER = 4
"""Number of consecutive slots without a reading after which a device counts as dead."""


class LiveDevices:
    """External meters, implementing `gridpact.simulation.runner.metering.Devices`.

    Args:
        market: ID of the market on the ledger.
        engine: used to check which meters have reported.
        patience_s: time after a slot's end for which settlement waits for readings.
    """

    def __init__(self, market: str, engine: EnginePort, patience_s: int) -> None:
        self._market, self._engine = market, engine
        self._patience_s = patience_s
        self.changes: Changes[bool] = Changes()
        """True while a member's meter is external; False after it was disconnected."""
        self._missed: Counter[str] = Counter()
        """Number of slots since the last reading, by owner."""
        self._heard: set[str] = set()
        """Owners whose device has reported since it was connected."""

    @property
    def late(self) -> tuple[str, ...]:
        """Members whose device missed the last settlement but does not yet count as dead."""
        return tuple(sorted(n for n, missed in self._missed.items() if missed < DEAD_AFTER))

    @property
    def dead(self) -> tuple[str, ...]:
        """Members whose device has been silent for `DEAD_AFTER` slots or more."""
        return tuple(sorted(n for n, missed in self._missed.items() if missed >= DEAD_AFTER))

    def waits_s(self, start_s: int) -> int:
        """Return the settlement delay of a slot; 0 if no device is connected."""
        return self._patience_s if any(self.changes.at(start_s).values()) else 0

    async def read_status(self, start_s: int) -> Mapping[str, Device]:
        """Return the status of each member's device in a slot."""
        known = self.changes.at(start_s)
        outside = [name for name, reports in known.items() if reports]
        silent = await self._silent(start_s, outside)
        self._missed = Counter({name: self._missed[name] + 1 for name in silent})
        reporting = set(outside).difference(silent)
        self._heard = self._heard.intersection(outside) | reporting
        return {
            name: Device.REPORTED
            if name in reporting
            else Device.SILENT
            if name in self._heard
            else Device.LEFT
            for name in known
        }

    async def _silent(self, start_s: int, outside: list[str]) -> list[str]:
        """Return the members with an external meter whose device sent no reading for the slot."""
        keys = [position_key("readings", name, self._market, start_s) for name in outside]
        values = await self._engine.values(keys)
        return [
            name
            for name, slot_readings in zip(outside, values, strict=True)
            if not isinstance(slot_readings, SlotReadings)
            or all(reading.sender != name + METER_SUFFIX for reading in slot_readings.readings)
        ]
