"""Submission of meter readings: on time, in daily batches, or late after an estimate.

The simulated members supply the measured values; this module decides who reports them and when.
It knows in advance which meters stay silent, so their estimates share a block with the readings.
"""

from collections.abc import Mapping, Sequence
from enum import IntEnum
from functools import cache
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple, Protocol

import numpy as np

from gridpact.core.model import (
    METERING_OPERATOR,
    Member,
    Phase,
    Profiles,
    Quality,
    Reporting,
    Scenario,
    SlotReadings,
    SlotState,
)
from gridpact.core.units import PERMILLE
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.transactions import (
    BatchPayload,
    Kind,
    ReadingPayload,
    ReportBatch,
    ReportReading,
    SlotReading,
)
from gridpact.node.client.submitter import TransactionRequest
from gridpact.simulation.agents.draws import draw, hash_members
from gridpact.simulation.runner.outbox import Outbox

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray
    from gridpact.simulation.runner.market_agents import MarketAgents, MemberMeter

_SUBSTITUTED = int(Quality.SUBSTITUTED)
_SLOTS_AT_ONCE = 24
"""Number of slots whose late readings are drawn together, to share the cost of array calls."""
_TAG = b"gridpact/late/v1"
_QUALITIES = {int(quality): quality for quality in Quality}
EXPIRY_S = 7 * 86_400
"""Time after the start of its slot at which a reading transaction expires, in seconds."""


class Device(IntEnum):
    """Status of an external meter at the time that a slot is settled."""

    REPORTED = 1
    """The meter has submitted its own reading."""
    SILENT = 2
    """The meter has not reported, so the metering operator submits a substitute."""
    LEFT = 3
    """No external meter is connected, so the metering operator reads the simulated meter."""


class Devices(Protocol):
    """External meters, which sign and submit their own readings."""

    def waits_s(self, start_s: int) -> int:
        """Return how many seconds after a slot's end settlement waits for external meters."""

    async def read_status(self, start_s: int) -> Mapping[str, Device]:
        """Return the current status of the external meters for a slot, by owner."""


class MeteredMembers(Protocol):
    """The attributes of `MarketAgents` that describe their meters."""

    meters: Sequence[MemberMeter]
    metered_wh: IntArray
    substitute_wh: IntArray


class ReadingColumns(NamedTuple):
    """Readings as arrays of shape (meters, slots)."""

    quality: NDArray[np.uint8]
    import_wh: IntArray
    export_wh: IntArray

    def list_readings(self) -> list[list[SlotReading]]:
        """Return the readings by slot and then by meter."""
        return [
            list(
                map(
                    SlotReading,
                    map(_QUALITIES.__getitem__, quality),
                    import_wh,
                    export_wh,
                    strict=True,
                )
            )
            for quality, import_wh, export_wh in zip(*(c.T.tolist() for c in self), strict=True)
        ]


class MeterValues:
    """The values that the simulated meters report, including the substitutes for late ones."""

    def __init__(self, scenario: Scenario, profiles: Profiles, players: MeteredMembers) -> None:
        self._scenario, self._profiles, self._players = scenario, profiles, players
        self._quality = profiles.quality[:, profiles.history :]
        self._ids = [member.participant_id.encode() for member in scenario.members]
        self._rows = np.array([meter.row for meter in players.meters], np.int64)
        """Row of each meter's member."""
        self._drawn_first, self._drawn = 0, np.zeros((len(self._rows), 0), np.bool_)
        self._with_registers = [
            (number, meter.row)
            for number, meter in enumerate(players.meters)
            if scenario.members[meter.row].registers
        ]

    def read_columns(self, first: int, end: int) -> tuple[ReadingColumns, ReadingColumns]:
        """Return the readings of delivered slots at settlement, and the actual ones.

        At settlement, substitutes stand in for the late readings. If none is late, both results
        are the same object.
        """
        return self._read(slice(first, end), self._get_late(first, end))

    def read_slot(self, index: int) -> tuple[ReadingColumns, ReadingColumns]:
        """Return the result of `read_columns` for one slot, with the shape (meters,)."""
        return self._read(index, self._get_late(index, index + 1)[:, 0])

    def _read(
        self, slots: slice | int, late: NDArray[np.bool_]
    ) -> tuple[ReadingColumns, ReadingColumns]:
        actual = self._measure(slots)
        if not np.count_nonzero(late):
            return actual, actual
        substitute_wh = self._players.substitute_wh[:, slots][late]
        in_time = ReadingColumns(*[column.copy() for column in actual])  # type: ignore[arg-type]
        in_time.quality[late] = _SUBSTITUTED
        in_time.import_wh[late] = np.maximum(0, -substitute_wh)
        in_time.export_wh[late] = np.maximum(0, substitute_wh)
        return in_time, actual

    def read_actual(self, index: int) -> list[SlotReading]:
        """Return each meter's actual reading for a slot."""
        return self._measure(slice(index, index + 1)).list_readings()[0]

    def _measure(self, slots: slice | int) -> ReadingColumns:
        net_wh = self._players.metered_wh[:, slots]
        export_wh = np.maximum(0, net_wh)
        import_wh = export_wh - net_wh
        if self._with_registers:
            numbers, rows = np.array(self._with_registers).T
            profiles, traded = self._profiles, slice(self._profiles.history, None)
            recorded = (
                profiles.load_wh[:, traded][rows, slots],
                profiles.pv_wh[:, traded][rows, slots],
            )
            import_wh[numbers], export_wh[numbers] = move_registers(*recorded, net_wh[numbers])
        return ReadingColumns(self._quality[:, slots][self._rows], import_wh, export_wh)

    def _get_late(self, first: int, end: int) -> NDArray[np.bool_]:
        """Return which readings are late, by meter and slot. Later slots are drawn with them."""
        if not self._drawn_first <= first <= end <= self._drawn_first + self._drawn.shape[1]:
            ahead = min(max(end, first + _SLOTS_AT_ONCE), len(self._profiles.slots))
            self._drawn_first, self._drawn = first, self._draw_late(first, ahead)[self._rows]
        return self._drawn[:, first - self._drawn_first : end - self._drawn_first]

    def _draw_late(self, first: int, end: int) -> NDArray[np.bool_]:
        """Draw the late readings from (seed, slot, member), with shape (members, slots).

        A reading that is already a substitute in the input data is never late, because no measured
        value could follow it.
        """
        late = np.zeros((len(self._ids), end - first), np.bool_)
        if permille := self._scenario.metering.late_permille:
            seed, slots = self._scenario.seed, self._profiles.slots[first:end]
            words = [hash_members(_TAG, seed, slot.start_s, self._ids)[0] for slot in slots]
            late = draw(np.array(words).T, PERMILLE) < permille
            late &= self._quality[:, first:end] != _SUBSTITUTED
        return late


class Metering(MeterValues):
    """Builds the reading transactions of all meters."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, players: MarketAgents, outbox: Outbox
    ) -> None:
        super().__init__(scenario, profiles, players)
        self._outbox = outbox
        self.by_day = scenario.metering.reporting is Reporting.METERING_OPERATOR
        """Whether readings are submitted after the day, in one batch per meter."""
        self.devices: Devices | None = None
        """The external meters, or None if all meters are simulated."""
        self._real: set[int] = set()
        """Rows of the members with an external meter; only that device may sign with its key."""
        self._late: dict[int, set[int]] = {}
        """Rows of the members with a late reading, by slot index; drawn on demand for the day."""

    def waits_s(self, start_s: int) -> int:
        """Return how many seconds after a slot's end settlement waits for external readings."""
        return self.devices.waits_s(start_s) if self.devices is not None else 0

    async def of_slot(self, index: int, *, after_restart: bool) -> list[TransactionRequest]:
        """Return the readings for a slot's settlement, with substitutes for the missing ones.

        Args:
            after_restart: skip the meters that have already reported.
        """
        reported = await self._read_reported(index) if after_restart else set()
        devices = await self.devices.read_status(self._start_s(index)) if self.devices else {}
        transactions = []
        for number, measured in enumerate(self.read_actual(index)):
            row, meter_id = self._players.meters[number]
            is_late = self._is_late(row, index)
            status = devices.get(self._scenario.members[row].participant_id)
            if status is not None:
                self._real.add(row)
                # Random lateness applies only to simulated meters.
                self._late[index].discard(row)
            if meter_id in reported or status is Device.REPORTED:
                continue
            is_missing = status is Device.SILENT or (status is None and is_late)
            reading = self._substitute(number, index) if is_missing else measured
            is_own = status is None and reading.quality is not Quality.SUBSTITUTED
            sender = meter_id if is_own else METERING_OPERATOR
            transactions.append(self._reading(sender, number, index, reading))
        return transactions

    async def _read_reported(self, index: int) -> set[str]:
        """Return the meters that need not report for a slot any more."""
        market, start_s = self._outbox.market, self._start_s(index)
        names = (member.participant_id for member in self._scenario.members)
        keys = [position_key("readings", name, market, start_s) for name in names]
        state, *stored = await self._outbox.engine.values([slot_key(market, start_s), *keys])
        if isinstance(state, SlotState) and state.phase > Phase.DELIVERED:
            return {meter.meter_id for meter in self._players.meters}
        readings = (entry.readings for entry in stored if isinstance(entry, SlotReadings))
        return {reading.meter for reading in chain.from_iterable(readings)}

    def of_day(self, first: int, end: int) -> list[TransactionRequest]:
        """Return the metering operator's batches for a day, one per meter."""
        by_meter = zip(*self.read_columns(first, end)[0].list_readings(), strict=True)
        return [
            self._batch(number, first, list(readings), 1)
            for number, readings in enumerate(by_meter)
        ]

    def late_of_day(self, first: int, end: int) -> list[TransactionRequest]:
        """Return the readings that missed settlement; they still count, as no slot is final yet."""
        transactions, measured = [], cache(self.read_actual)
        for number, meter in enumerate(self._players.meters):
            late = [index for index in range(first, end) if self._is_late(meter.row, index)]
            if late and self.by_day:
                readings = [measured(index)[number] for index in range(first, end)]
                transactions.append(self._batch(number, first, readings, 2))
            elif late:
                is_external = meter.row in self._real
                # The metering operator's first version was the substitute.
                sender, version = (METERING_OPERATOR, 2) if is_external else (meter.meter_id, 1)
                transactions.extend(
                    self._reading(sender, number, index, measured(index)[number], version)
                    for index in late
                )
        self._late = {}
        return transactions

    def _is_late(self, row: int, index: int) -> bool:
        if index not in self._late:
            self._late[index] = set(np.flatnonzero(self._draw_late(index, index + 1)).tolist())
        return row in self._late[index]

    def _substitute(self, number: int, index: int) -> SlotReading:
        """Return the substitute value for a meter's reading of a slot."""
        net_wh = int(self._players.substitute_wh[number, index])
        return SlotReading(Quality.SUBSTITUTED, max(0, -net_wh), max(0, net_wh))

    def _reading(
        self, sender: str, number: int, index: int, seen: SlotReading, version: int = 1
    ) -> TransactionRequest:
        start_s = self._start_s(index)
        owner, meter_id = self._names(number)
        body = ReportReading(self._outbox.market, start_s, owner, meter_id)
        payload = ReadingPayload(version, seen.quality, seen.import_wh, seen.export_wh)
        return self._outbox.by(sender, Kind.READING, body, payload, expiry_s=start_s + EXPIRY_S)

    def _batch(
        self, number: int, first: int, seen: list[SlotReading], version: int
    ) -> TransactionRequest:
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
        """Return the owner and ID of a meter."""
        row, meter_id = self._players.meters[number]
        return self._scenario.members[row].participant_id, meter_id


def registers_wh(
    member: Member, profiles: Profiles, row: int, index: int, net_wh: int
) -> tuple[int, int]:
    """Return the import and export of a member's connection in a traded slot.

    `net_wh` is the net energy through the connection, positive for export.
    """
    if not member.registers:
        return max(0, -net_wh), max(0, net_wh)
    column = profiles.history + index
    import_wh, export_wh = profiles.load_wh[row, column], profiles.pv_wh[row, column]
    if net_wh != export_wh - import_wh:
        import_wh, export_wh = move_registers(import_wh, export_wh, net_wh)
    return int(import_wh), int(export_wh)


def move_registers(
    import_wh: IntArray, export_wh: IntArray, net_wh: IntArray | int
) -> tuple[IntArray, IntArray]:
    """Adjust a meter's recorded import and export so that export minus import equals `net_wh`."""
    moved_wh = net_wh - (export_wh - import_wh)
    # Charging reduces export before it adds import; discharging reduces import first.
    both_ways_wh = np.minimum(
        import_wh - np.maximum(0, moved_wh), export_wh + np.minimum(0, moved_wh)
    )
    both_ways_wh = np.maximum(0, both_ways_wh)
    return both_ways_wh + np.maximum(0, -net_wh), both_ways_wh + np.maximum(0, net_wh)
