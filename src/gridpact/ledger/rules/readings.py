"""Meter readings, signed by the meter or by a metering operator.

Before rules 6, the readings of all senders are stored together and the highest version is billed.
From rules 6, `readings/` holds only the billed reading of each meter and `unbilled/` the others.
"""

from collections.abc import Mapping
from operator import attrgetter
from typing import NamedTuple

from gridpact.core.model import (
    Meter,
    Phase,
    Quality,
    Reading,
    Role,
    SlotReadings,
    SlotState,
    Verdict,
)
from gridpact.ledger.rules.interfaces import Call, rules_version, slots_of_range
from gridpact.ledger.rules.keys import UNBILLED, position_key, slot_carbon_key, slot_key
from gridpact.ledger.rules.meters import active_meters, find_meter
from gridpact.ledger.rules.terms import ReadingSource, TermsHistory, is_real_market, terms_key
from gridpact.ledger.rules.timetable import estimates_early
from gridpact.ledger.rules.transactions import (
    BatchPayload,
    ReadingPayload,
    ReportBatch,
    ReportReading,
    SlotReading,
)
from gridpact.ledger.rules.witness import get_witness
from gridpact.ledger.settlement import choose_readings
from gridpact.ledger.settlement.readings import rank_readings

RANKED_SOURCES_SINCE = 6
"""First version of the rules that ranks readings by quality and source before their version."""
_SOURCE = attrgetter("meter", "sender")
_NO_READINGS = SlotReadings([], [])


def report_reading(call: Call, body: ReportReading, payload: ReadingPayload) -> Verdict:
    """Store the sender's latest version of the reading for this meter and slot.

    The versions of all senders are kept, so their order of arrival does not matter.

    Rejections: UNKNOWN_SLOT, NOT_DELIVERED, METER_FOREIGN, VERSION_STALE, READING_CLOSED.
    """
    measured = SlotReading(payload.quality, payload.import_wh, payload.export_wh)
    return _Report(call, body, payload.version).store({body.slot_start_s: measured})


def report_batch(call: Call, body: ReportBatch, payload: BatchPayload) -> Verdict:
    """Store one version of the readings of consecutive slots, atomically.

    Rejections: UNKNOWN_MARKET, RANGE_WRONG, then those of `report_reading`. If several slots fail,
    the lowest code is returned.
    """
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    starts = slots_of_range(call.rules, market, body.first_start_s, len(payload.readings))
    if starts is None:
        return Verdict.RANGE_WRONG
    by_start = dict(zip(starts, payload.readings, strict=True))
    return _Report(call, body, payload.version).store(by_start)


def may_report(call: Call, market: str, owner: str, name: str) -> bool:
    """Return whether the sender is the owner's meter, or may measure in its place."""
    meter = find_meter(call.draft, owner, name)
    return meter is not None and (
        _is_own(call, meter) or _may_stand_in(call, market, Quality.MEASURED)
    )


def may_correct(call: Call, market: str, owner: str, name: str) -> bool:
    """Return whether the sender may correct a final reading of the owner's meter."""
    meter = find_meter(call.draft, owner, name)
    # With a witness, only the files correct a day. The office could register any meter.
    if meter is None or not may_report(call, market, owner, name) or get_witness(call.draft):
        return False
    # A correction replaces the billed reading, and a device must not override its operator.
    return call.sender != name or meter.reporter == name or not _ranks_sources(call)


def _is_own(call: Call, meter: Meter) -> bool:
    return call.sender == meter.meter or (
        call.sender == meter.reporter and Role.METERING_OPERATOR in call.roles
    )


def _may_stand_in(call: Call, market: str, quality: Quality) -> bool:
    """Return whether the sender may report for a meter that names another metering operator.

    Estimates keep a silent meter from blocking the slot. In a real market all metering operators
    work from the same daily readings, so each can take over from the others.
    """
    return (
        Role.METERING_OPERATOR in call.roles
        and _ranks_sources(call)
        and (quality != Quality.MEASURED or is_real_market(call.draft, market))
    )


def _ranks_sources(call: Call) -> bool:
    return rules_version(call.rules, call.draft) >= RANKED_SOURCES_SINCE


class _Position(NamedTuple):
    """A member's slot before a new reading."""

    start_s: int
    slot: SlotState
    meters: list[Meter]
    billed: SlotReadings
    unbilled: list[Reading]


class _Report:
    """One version of a meter's readings from one sender, for one or more slots."""

    def __init__(self, call: Call, body: ReportReading | ReportBatch, version: int) -> None:
        self._call = call
        self._body = body
        self._version = version
        self._ranks_sources = _ranks_sources(call)
        self._terms = call.draft.get(terms_key(body.market), TermsHistory)
        self._meters: dict[tuple[int, str, Quality], list[Meter]] = {}

    def store(self, by_start: Mapping[int, SlotReading]) -> Verdict:
        """Store all readings, or store none and return the lowest code of a rejection."""
        results = [self._validate(start_s, own.quality) for start_s, own in by_start.items()]
        positions = [result for result in results if isinstance(result, _Position)]
        if len(positions) < len(results):
            return min(result for result in results if isinstance(result, Verdict))
        source = (self._body.meter, self._call.sender, self._version)
        for position, own in zip(positions, by_start.values(), strict=True):
            self._store(position, Reading(*source, own.quality, own.import_wh, own.export_wh))
        return Verdict.ACCEPTED

    def _validate(self, start_s: int, quality: Quality) -> _Position | Verdict:
        draft, body = self._call.draft, self._body
        slot = draft.get(slot_key(body.market, start_s), SlotState)
        if slot is None:
            return Verdict.UNKNOWN_SLOT
        if slot.phase < Phase.DELIVERED:
            return Verdict.NOT_DELIVERED
        meters = self._list_meters(slot, quality)
        if not meters:
            return Verdict.METER_FOREIGN
        address = (body.owner, body.market, start_s)
        billed = draft.get(position_key("readings", *address), SlotReadings) or _NO_READINGS
        unbilled = draft.get(position_key(UNBILLED, *address), SlotReadings) or _NO_READINGS
        for reading in billed.readings + unbilled.readings:
            same_source = reading.meter == body.meter and reading.sender == self._call.sender
            if same_source and reading.version >= self._version:
                return Verdict.VERSION_STALE
        allotted = draft.entry(slot_carbon_key(body.market, start_s)) is not None
        if allotted or slot.phase >= Phase.FINAL:
            return Verdict.READING_CLOSED
        return _Position(start_s, slot, meters, billed, unbilled.readings)

    def _list_meters(self, slot: SlotState, quality: Quality) -> list[Meter]:
        """Return the owner's active meters, or none if the sender may not send this reading."""
        # The slots of a day usually open together, and then have the same meters.
        key = (slot.opened_phase, slot.tariff.billing_day, quality)
        if key not in self._meters:
            call, body = self._call, self._body
            active = active_meters(call.draft, body.owner, slot)
            meter = next((meter for meter in active if meter.meter == body.meter), None)
            is_allowed = meter is not None and (
                _is_own(call, meter) or _may_stand_in(call, body.market, quality)
            )
            self._meters[key] = active if is_allowed else []
        return self._meters[key]

    def _store(self, position: _Position, reading: Reading) -> None:
        """Store a reading, replacing the sender's earlier version."""
        draft = self._call.draft
        address = (self._body.owner, self._body.market, position.start_s)
        settled = position.billed.settled
        # The first late reading preserves the readings that were billed, so that `final` can
        # compute the correction against them.
        if position.slot.phase == Phase.SETTLED and not settled:
            settled = choose_readings(position.billed.readings)
        readings = [reading]
        if earlier := position.billed.readings + position.unbilled:
            others = [other for other in earlier if _SOURCE(other) != _SOURCE(reading)]
            readings = sorted([*others, reading], key=_SOURCE)
        if self._ranks_sources:
            billed = self._select_billed(position, readings)
            if unbilled := [other for other in readings if other not in billed]:
                draft.put(position_key(UNBILLED, *address), SlotReadings(unbilled, []))
            elif position.unbilled:
                draft.delete(position_key(UNBILLED, *address))
            readings = billed
        if readings:
            draft.put(position_key("readings", *address), SlotReadings(readings, settled))

    def _select_billed(self, position: _Position, readings: list[Reading]) -> list[Reading]:
        """Return the billed reading of each meter that has one, sorted by meter."""
        terms = None if self._terms is None else self._terms.at(position.start_s)
        if terms is not None and terms.readings != ReadingSource.DEVICES:
            readings = [reading for reading in readings if reading.sender != reading.meter]
        billed = []
        for meter in position.meters:
            ranked = [reading for reading in readings if reading.meter == meter.meter]
            if len(ranked) > 1:
                ranked = self._drop_early_estimates(position.start_s, ranked)
                ranked = rank_readings(ranked, meter.reporter if terms is None else None)
            billed += ranked[:1]
        return billed

    def _drop_early_estimates(self, start_s: int, readings: list[Reading]) -> list[Reading]:
        """Remove the substitutes that nobody would have sent if the device had been punctual."""
        draft, version = self._call.draft, rules_version(self._call.rules, self._call.draft)
        has_device = any(item.sender == item.meter for item in readings)
        if not (has_device and estimates_early(draft, self._body.market, start_s, version)):
            return readings
        return [r for r in readings if r.sender == r.meter or r.quality != Quality.SUBSTITUTED]
