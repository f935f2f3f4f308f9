"""Meter readings, signed by the meter or by a metering operator.

Before rules 6, the readings of all senders are stored together and the highest version is billed.
From rules 6, `readings/` holds only the billed reading of each meter and `unbilled/` the others.
"""

from __future__ import annotations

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
from gridpact.ledger.rules.terms import ReadingSource, get_terms, is_real_market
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
_NO_READINGS = SlotReadings([], [])


def report_reading(call: Call, body: ReportReading, payload: ReadingPayload) -> Verdict:
    """Store the sender's latest version of the reading for this meter and slot.

    The versions of all senders are kept, so their order of arrival does not matter.

    Rejections: UNKNOWN_SLOT, NOT_DELIVERED, METER_FOREIGN, VERSION_STALE, READING_CLOSED.
    """
    verdict = _validate(call, body, payload.version, payload.quality)
    if verdict == Verdict.ACCEPTED:
        _store_reading(
            call,
            body,
            Reading(
                body.meter,
                call.sender,
                payload.version,
                payload.quality,
                payload.import_wh,
                payload.export_wh,
            ),
        )
    return verdict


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
    slots = [ReportReading(body.market, start_s, body.owner, body.meter) for start_s in starts]
    verdicts = [
        _validate(call, slot, payload.version, reading.quality)
        for slot, reading in zip(slots, payload.readings, strict=True)
    ]
    rejections = [verdict for verdict in verdicts if verdict != Verdict.ACCEPTED]
    if rejections:
        return min(rejections)
    for slot, measured in zip(slots, payload.readings, strict=True):
        _store_reading(call, slot, _reading_of(call, body, payload.version, measured))
    return Verdict.ACCEPTED


def _reading_of(call: Call, body: ReportBatch, version: int, measured: SlotReading) -> Reading:
    return Reading(
        body.meter, call.sender, version, measured.quality, measured.import_wh, measured.export_wh
    )


def _validate(call: Call, body: ReportReading, version: int, quality: Quality) -> Verdict:
    slot = call.draft.get(slot_key(body.market, body.slot_start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    if slot.phase < Phase.DELIVERED:
        return Verdict.NOT_DELIVERED
    active = active_meters(call.draft, body.owner, slot)
    meter = next((meter for meter in active if meter.meter == body.meter), None)
    if meter is None or not (_is_own(call, meter) or _may_stand_in(call, body.market, quality)):
        return Verdict.METER_FOREIGN
    for reading in _all_readings(call, body):
        same_source = reading.meter == body.meter and reading.sender == call.sender
        if same_source and reading.version >= version:
            return Verdict.VERSION_STALE
    allotted = call.draft.entry(slot_carbon_key(body.market, body.slot_start_s)) is not None
    closed = allotted or slot.phase >= Phase.FINAL
    return Verdict.READING_CLOSED if closed else Verdict.ACCEPTED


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


def _stored_readings(call: Call, namespace: str, body: ReportReading) -> SlotReadings:
    key = position_key(namespace, body.owner, body.market, body.slot_start_s)
    return call.draft.get(key, SlotReadings) or _NO_READINGS


def _all_readings(call: Call, body: ReportReading) -> list[Reading]:
    """Return the latest reading of each sender for all of the owner's meters."""
    billed = _stored_readings(call, "readings", body).readings
    return billed + _stored_readings(call, UNBILLED, body).readings


def _store_reading(call: Call, body: ReportReading, reading: Reading) -> None:
    """Store a reading, replacing the sender's earlier version."""
    draft, position = call.draft, (body.owner, body.market, body.slot_start_s)
    stored = _stored_readings(call, "readings", body)
    slot = draft.require(slot_key(body.market, body.slot_start_s), SlotState)
    settled = stored.settled
    # The first late reading preserves the readings that were billed, so that `final` can compute
    # the correction against them.
    if slot.phase == Phase.SETTLED and not settled:
        settled = choose_readings(stored.readings)
    source = (reading.meter, reading.sender)
    others = [other for other in _all_readings(call, body) if (other.meter, other.sender) != source]
    readings = sorted([*others, reading], key=lambda r: (r.meter, r.sender))
    if _ranks_sources(call):
        billed = _select_billed(call, body, slot, readings)
        unbilled = [other for other in readings if other not in billed]
        key = position_key(UNBILLED, *position)
        draft.put_or_delete(key, SlotReadings(unbilled, []) if unbilled else None)
        readings = billed
    if readings:
        draft.put(position_key("readings", *position), SlotReadings(readings, settled))


def _select_billed(
    call: Call, body: ReportReading, slot: SlotState, readings: list[Reading]
) -> list[Reading]:
    """Return the billed reading of each meter that has one, sorted by meter."""
    terms = get_terms(call.draft, body.market, body.slot_start_s)
    bills_devices = terms is None or terms.readings == ReadingSource.DEVICES
    billed = []
    for meter in active_meters(call.draft, body.owner, slot):
        of_meter = [reading for reading in readings if reading.meter == meter.meter]
        ranked = rank_readings(of_meter, meter.reporter if terms is None else None)
        billed += [r for r in ranked if bills_devices or r.sender != r.meter][:1]
    return billed
