"""Readings on their way to the ledger: in time, in day batches, or late and substituted first.

What meters saw is the players' to say; this file says who reports it and when.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from enum import IntEnum
from functools import cache
from types import MappingProxyType
from typing import TYPE_CHECKING, Protocol

from gridpact.core.codec import tagged_hash
from gridpact.core.model import METERING_OPERATOR, Member, Profiles, Quality, Reporting, Scenario
from gridpact.ledger.rules.transactions import (
    BatchPayload,
    Kind,
    ReadingPayload,
    ReportBatch,
    ReportReading,
    SlotReading,
)
from gridpact.simulation.runner.outbox import Outbox, Signed

if TYPE_CHECKING:
    from gridpact.simulation.runner.market_agents import Players

_TAG = b"gridpact/late/v1"
_QUALITIES = {int(quality): quality for quality in Quality}
DRAW_BITS = 64
EXPIRY_S = 7 * 86_400
"""How long after its slot a reading may still be on its way."""


class Device(IntEnum):
    """What is known of a meter that does not belong to the simulation when its slot is settled."""

    REPORTED = 1
    """it has sent its own reading."""
    SILENT = 2
    """it has not: the metering operator substitutes."""
    LEFT = 3
    """it is gone for good, or never came: the metering operator reads the simulated meter."""


NO_DEVICES: Mapping[str, Device] = MappingProxyType({})


class Devices(Protocol):
    """Meters outside the simulation, which sign and send their own readings."""

    def waits_s(self, start_s: int) -> int:
        """Return how long after its end a slot waits for them."""

    async def reported(self, start_s: int) -> Mapping[str, Device]:
        """Return what is known of them now, by owner."""


class Metering:
    """Writes readings for all meters."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, players: Players, outbox: Outbox
    ) -> None:
        self._scenario, self._profiles = scenario, profiles
        self._players, self._outbox = players, outbox
        self.by_day = scenario.metering.reporting is Reporting.METERING_OPERATOR
        """Whether a day of readings comes in one transaction of each meter, after the day."""
        self._late: dict[int, set[int]] = {}
        """Rows of members whose reading of a slot comes late, as far as drawn for this day."""
        self.devices: Devices | None = None
        """None: all meters are simulated."""
        self._real: set[int] = set()
        """Rows of members whose meter has become a device, which alone signs with its key."""

    def waits_s(self, index: int) -> int:
        """Return how long after its end a slot waits for readings from outside."""
        return self.devices.waits_s(self._start_s(index)) if self.devices is not None else 0

    async def reported(self, index: int) -> Mapping[str, Device]:
        """Return what is known of meters outside the simulation, by owner."""
        if self.devices is None:
            return NO_DEVICES
        return await self.devices.reported(self._start_s(index))

    def of_slot(self, index: int, devices: Mapping[str, Device]) -> Iterator[Signed]:
        """Write the readings due right after a slot, with substitutes for late ones.

        Nothing is ever taken as zero: what a meter does not send in time, the metering operator
        substitutes by the member's profile.

        Args:
            index: of the slot.
            devices: as `reported` returns them; simulated meters are not in it.
        """
        substituted = Quality.SUBSTITUTED
        for number, simulated in enumerate(self._in_time(index)):
            seen = simulated
            row, meter_id = self._players.meters[number]
            sender = METERING_OPERATOR if seen.quality is substituted else meter_id
            if devices:
                known = devices.get(self._scenario.members[row].participant_id)
                if known is not None:
                    self._real.add(row)
                    self._late[index].discard(row)  # who is late is not drawn for real devices
                if known is Device.REPORTED:
                    continue
                if known is Device.SILENT:
                    seen = self._substitute(number, index)
                sender = METERING_OPERATOR if known is not None else sender
            yield self._reading(sender, number, index, seen)

    def of_day(self, first: int, end: int) -> list[Signed]:
        """Write the metering operator's batches of a day, one for each meter."""
        seen = zip(*map(self._in_time, range(first, end)), strict=True)
        return [self._batch(number, first, list(mine), 1) for number, mine in enumerate(seen)]

    def late_of_day(self, first: int, end: int) -> list[Signed]:
        """Write readings that missed the settlement and still count, as no slot is final yet."""
        sent, true = [], cache(self._true)
        for number, meter in enumerate(self._players.meters):
            late = [index for index in range(first, end) if self._is_late(meter.row, index)]
            if late and self.by_day:
                seen = [true(index)[number] for index in range(first, end)]
                sent.append(self._batch(number, first, seen, 2))
            elif late:
                real = meter.row in self._real
                # The metering operator's first version was the substitute.
                sender, version = (METERING_OPERATOR, 2) if real else (meter.meter_id, 1)
                sent.extend(
                    self._reading(sender, number, index, true(index)[number], version)
                    for index in late
                )
        self._late = {}
        return sent

    def _reading(
        self, sender: str, number: int, index: int, seen: SlotReading, version: int = 1
    ) -> Signed:
        start_s = self._start_s(index)
        owner, meter_id = self._names(number)
        body = ReportReading(self._outbox.market, start_s, owner, meter_id)
        payload = ReadingPayload(version, seen.quality, seen.import_wh, seen.export_wh)
        return self._outbox.by(sender, Kind.READING, body, payload, expiry_s=start_s + EXPIRY_S)

    def _batch(self, number: int, first: int, seen: list[SlotReading], version: int) -> Signed:
        start_s = self._profiles.slots[first].start_s
        owner, meter_id = self._names(number)
        body = ReportBatch(self._outbox.market, start_s, owner, meter_id)
        payload = BatchPayload(version, seen)
        return self._outbox.by(
            METERING_OPERATOR, Kind.READING_BATCH, body, payload, expiry_s=start_s + EXPIRY_S
        )

    def _start_s(self, index: int) -> int:
        return self._profiles.slots[index].start_s

    def _names(self, number: int) -> tuple[str, str]:
        """Return owner and id of a meter."""
        row, meter_id = self._players.meters[number]
        return self._scenario.members[row].participant_id, meter_id

    def _in_time(self, index: int) -> list[SlotReading]:
        """Return what is known of each meter right after a slot."""
        seen = self._true(index)
        for number, (row, _) in enumerate(self._players.meters):
            if self._is_late(row, index):
                seen[number] = self._substitute(number, index)
        return seen

    def _substitute(self, number: int, index: int) -> SlotReading:
        """Return what stands in for a meter's reading of a slot."""
        return _net(int(self._players.substitute_wh[number, index]), Quality.SUBSTITUTED)

    def _true(self, index: int) -> list[SlotReading]:
        """Return what each meter saw in a slot."""
        profiles, members = self._profiles, self._scenario.members
        quality = profiles.quality[:, profiles.history + index].tolist()
        metered_wh = self._players.metered_wh[:, index].tolist()
        return [
            SlotReading(
                _QUALITIES[quality[row]], *registers_wh(members[row], profiles, row, index, net_wh)
            )
            for (row, _), net_wh in zip(self._players.meters, metered_wh, strict=True)
        ]

    def _is_late(self, row: int, index: int) -> bool:
        late = self._late.get(index)
        if late is None:
            late = self._late[index] = self._draw_late(index)
        return row in late

    def _draw_late(self, index: int) -> set[int]:
        """Draw by (seed, slot, member); what is a substitute in the data has nothing to follow."""
        permille = self._scenario.metering.late_permille
        if not permille:
            return set()
        moment = self._scenario.seed.to_bytes(8, "big")
        moment += self._profiles.slots[index].start_s.to_bytes(8, "big")
        quality = self._profiles.quality[:, self._profiles.history + index].tolist()
        return {
            row
            for row, member in enumerate(self._scenario.members)
            if quality[row] != Quality.SUBSTITUTED
            and _draw(moment + member.participant_id.encode()) * 1000 >> DRAW_BITS < permille
        }


def _draw(data: bytes) -> int:
    return int.from_bytes(tagged_hash(_TAG, data)[:8], "big")


def registers_wh(
    member: Member, profiles: Profiles, row: int, index: int, net_wh: int
) -> tuple[int, int]:
    """Return what a member's connection took and gave in a traded slot.

    `net_wh` flowed through the connection, + = out.
    """
    if not member.registers:
        return max(0, -net_wh), max(0, net_wh)
    column = profiles.history + index
    import_wh, export_wh = int(profiles.load_wh[row, column]), int(profiles.pv_wh[row, column])
    # A battery takes from what is fed in first, and gives to what is drawn first.
    moved_wh = net_wh - (export_wh - import_wh)
    if moved_wh >= 0:
        return max(0, import_wh - moved_wh), export_wh + max(0, moved_wh - import_wh)
    return import_wh + max(0, -moved_wh - export_wh), max(0, export_wh + moved_wh)


def _net(net_wh: int, quality: Quality) -> SlotReading:
    return SlotReading(quality, max(0, -net_wh), max(0, net_wh))
