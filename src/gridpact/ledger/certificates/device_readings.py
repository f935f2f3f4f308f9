"""Readings of submetered devices behind a member's meter.

They measure local generation, charging and discharging. Settlement ignores them and uses only the
meter at the grid connection.
"""

from gridpact.core.model import Phase, Reading, SlotReadings, SlotState, Verdict
from gridpact.core.model.certificates import Device
from gridpact.ledger.certificates.keys import DEVICE_READINGS, device_key
from gridpact.ledger.certificates.transactions import ReportDevice
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Call, slots_of_range
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.readings import may_report
from gridpact.ledger.rules.transactions import BatchPayload


def report_device(call: Call, body: ReportDevice, payload: BatchPayload) -> Verdict:
    """Store one version of a device's readings for consecutive slots, atomically.

    The sender is the meter or the metering operator that it names; in a market with terms, any
    metering operator.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, RANGE_WRONG, NOT_DELIVERED, METER_FOREIGN,
    VERSION_STALE, READING_CLOSED, UNKNOWN_DEVICE. If several slots fail, the lowest code is
    returned.
    """
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    starts = slots_of_range(call.rules, market, body.first_start_s, len(payload.readings))
    if starts is None:
        return Verdict.RANGE_WRONG
    device = call.draft.get(device_key(body.owner, body.device), Device)
    rejections = [
        verdict
        for start_s in starts
        if (verdict := _validate(call, body, device, start_s, payload.version)) != Verdict.ACCEPTED
    ]
    if rejections:
        return min(rejections)
    for start_s, measured in zip(starts, payload.readings, strict=True):
        reading = Reading(
            body.device,
            call.sender,
            payload.version,
            measured.quality,
            measured.import_wh,
            measured.export_wh,
        )
        key = position_key(DEVICE_READINGS, body.owner, body.market, start_s)
        source = (body.device, call.sender)
        others = [
            stored
            for stored in _stored_readings(call.draft, key)
            if (stored.meter, stored.sender) != source
        ]
        readings = sorted([*others, reading], key=lambda stored: (stored.meter, stored.sender))
        call.draft.put(key, SlotReadings(readings, []))
    return Verdict.ACCEPTED


def _validate(
    call: Call, body: ReportDevice, device: Device | None, start_s: int, version: int
) -> Verdict:
    slot = call.draft.get(slot_key(body.market, start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    if slot.phase < Phase.DELIVERED:
        return Verdict.NOT_DELIVERED
    if device is None or not device.terms.submetered:
        return Verdict.UNKNOWN_DEVICE
    is_registered = device.since_phase <= slot.opened_phase
    if not (is_registered and may_report(call, body.market, body.owner, device.terms.meter)):
        return Verdict.METER_FOREIGN
    key = position_key(DEVICE_READINGS, body.owner, body.market, start_s)
    for stored in _stored_readings(call.draft, key):
        if (stored.meter, stored.sender) == (
            body.device,
            call.sender,
        ) and stored.version >= version:
            return Verdict.VERSION_STALE
    return Verdict.READING_CLOSED if slot.phase >= Phase.FINAL else Verdict.ACCEPTED


def _stored_readings(draft: Draft, key: str) -> list[Reading]:
    stored = draft.get(key, SlotReadings)
    return stored.readings if stored is not None else []
