"""Homes whose meters are real devices: who they are, and which of them are silent."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.core.model import SlotReadings
from gridpact.core.model.scenario import METER_SUFFIX
from gridpact.ledger.rules.keys import position_key
from gridpact.simulation.live.journal import Changes, Journal, Silent
from gridpact.simulation.runner.metering import Device

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.node import EnginePort

DEAD_AFTER = 4
"""Slots without a reading after which a device is taken for dead."""


class LiveDevices:
    """Meters that report from outside; see `gridpact.simulation.runner.metering.Devices`.

    Args:
        market: id on the ledger.
        engine: to see who has reported.
        journal: remembers who had not, for a market that goes on.
        patience_s: how long after its end a slot waits for readings.
    """

    def __init__(self, market: str, engine: EnginePort, journal: Journal, patience_s: int) -> None:
        self._market, self._engine = market, engine
        self._journal, self._patience_s = journal, patience_s
        self.changes: Changes[bool] = Changes()
        """True: reports from outside; False: did so before."""
        self.silent: dict[int, list[str]] = {}
        """By slot, as decided before."""
        self._missed: Counter[str] = Counter()
        """Slots since the last reading, by owner."""
        self._heard: set[str] = set()
        """Owners whose device has reported since it was connected."""

    @property
    def late(self) -> tuple[str, ...]:
        """Members whose device missed the last settlement, and not many before it."""
        return tuple(sorted(n for n, missed in self._missed.items() if missed < DEAD_AFTER))

    @property
    def dead(self) -> tuple[str, ...]:
        """Members whose device has been silent for `DEAD_AFTER` slots or more."""
        return tuple(sorted(n for n, missed in self._missed.items() if missed >= DEAD_AFTER))

    def waits_s(self, start_s: int) -> int:
        """See `Devices.waits_s`."""
        return self._patience_s if any(self.changes.at(start_s).values()) else 0

    async def reported(self, start_s: int) -> Mapping[str, Device]:
        """See `Devices.reported`."""
        known = self.changes.at(start_s)
        outside = [name for name, reports in known.items() if reports]
        silent = self.silent.get(start_s)
        if silent is None and outside:
            silent = await self._silent(start_s, outside)
            self._journal.write(Silent(start_s, silent))
        silent = silent or []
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
        """Return who of these has sent no reading of a slot."""
        keys = [position_key("readings", name, self._market, start_s) for name in outside]
        held = await self._engine.values(keys)
        return [
            name
            for name, seen in zip(outside, held, strict=True)
            if not isinstance(seen, SlotReadings)
            or all(reading.sender != name + METER_SUFFIX for reading in seen.readings)
        ]
