"""Meter readings, signed by the meter or by its metering operator."""

from __future__ import annotations

from gridpact.core.model import (
    Metering,
    Phase,
    Reading,
    Role,
    SlotReadings,
    SlotState,
    Verdict,
)
from gridpact.core.units import INT64_MAX
from gridpact.ledger.rules.interfaces import Call, slots_of_range
from gridpact.ledger.rules.keys import metering_key, position_key, slot_carbon_key, slot_key
from gridpact.ledger.rules.transactions import (
    BatchPayload,
    ReadingPayload,
    ReportBatch,
    ReportReading,
    SlotReading,
)
from gridpact.ledger.settlement import choose_readings


def report_reading(call: Call, body: ReportReading, payload: ReadingPayload) -> Verdict:
    """Store the sender's latest version of the reading for this meter and slot.

    Versions from different senders are kept side by side until a barrier selects one, so their
    order of arrival does not matter.

    Rejections: UNKNOWN_SLOT, NOT_DELIVERED, METER_FOREIGN, VERSION_STALE, READING_CLOSED.
    """
    verdict = _validate(call, body, payload.version)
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
    verdicts = [_validate(call, slot, payload.version) for slot in slots]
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


def _validate(call: Call, body: ReportReading, version: int) -> Verdict:
    slot = call.draft.get(slot_key(body.market, body.slot_start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    if slot.phase < Phase.DELIVERED:
        return Verdict.NOT_DELIVERED
    if not may_report(call, body.owner, body.meter, slot.opened_phase):
        return Verdict.METER_FOREIGN
    for reading in _stored_readings(call, body).readings:
        same_source = reading.meter == body.meter and reading.sender == call.sender
        if same_source and reading.version >= version:
            return Verdict.VERSION_STALE
    allotted = call.draft.entry(slot_carbon_key(body.market, body.slot_start_s)) is not None
    closed = allotted or slot.phase >= Phase.FINAL
    return Verdict.READING_CLOSED if closed else Verdict.ACCEPTED


def may_report(call: Call, owner: str, name: str, phase: int = INT64_MAX) -> bool:
    """Return whether the sender is the owner's meter or that meter's metering operator.

    Args:
        phase: latest phase in which the meter may have been registered.
    """
    metering = call.draft.get(metering_key(owner), Metering)
    return metering is not None and any(
        meter.meter == name
        and meter.since_phase <= phase
        and (
            call.sender == meter.meter
            or (call.sender == meter.reporter and Role.METERING_OPERATOR in call.roles)
        )
        for meter in metering.meters
    )


def _stored_readings(call: Call, body: ReportReading) -> SlotReadings:
    key = position_key("readings", body.owner, body.market, body.slot_start_s)
    return call.draft.get(key, SlotReadings) or SlotReadings([], [])


def _store_reading(call: Call, body: ReportReading, reading: Reading) -> None:
    """Store a reading, replacing the sender's earlier version."""
    stored = _stored_readings(call, body)
    slot = call.draft.require(slot_key(body.market, body.slot_start_s), SlotState)
    settled = stored.settled
    # The first late reading preserves the readings that were billed, so that `final` can compute
    # the correction against them.
    if slot.phase == Phase.SETTLED and not settled:
        settled = choose_readings(stored.readings)
    source = (reading.meter, reading.sender)
    others = [other for other in stored.readings if (other.meter, other.sender) != source]
    readings = sorted([*others, reading], key=lambda r: (r.meter, r.sender))
    key = position_key("readings", body.owner, body.market, body.slot_start_s)
    call.draft.put(key, SlotReadings(readings, settled))
