"""Readings of devices that have registers of their own behind a member's meter.

They say what was generated, stored and given back at home. Settlement does not use them: money
follows the meter at the connection.
"""

from __future__ import annotations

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
    """Keep one version of a device's readings for a run of slots, all of them or none.

    Refusals: UNKNOWN_MARKET, UNKNOWN_SLOT, RANGE_WRONG, NOT_DELIVERED, METER_FOREIGN,
    VERSION_STALE, READING_CLOSED, UNKNOWN_DEVICE; of several the one with the smallest number.
    """
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    starts = slots_of_range(call.rules, market, body.first_start_s, len(payload.readings))
    if starts is None:
        return Verdict.RANGE_WRONG
    device = call.draft.get(device_key(body.owner, body.device), Device)
    refused = [
        verdict
        for start_s in starts
        if (verdict := _judge(call, body, device, start_s, payload.version)) != Verdict.ACCEPTED
    ]
    if refused:
        return min(refused)
    for start_s, seen in zip(starts, payload.readings, strict=True):
        reading = Reading(
            body.device,
            call.sender,
            payload.version,
            seen.quality,
            seen.import_wh,
            seen.export_wh,
        )
        key = position_key(DEVICE_READINGS, body.owner, body.market, start_s)
        mine = (body.device, call.sender)
        others = [one for one in _held(call.draft, key) if (one.meter, one.sender) != mine]
        readings = sorted([*others, reading], key=lambda one: (one.meter, one.sender))
        call.draft.put(key, SlotReadings(readings, []))
    return Verdict.ACCEPTED


def _judge(
    call: Call, body: ReportDevice, device: Device | None, start_s: int, version: int
) -> Verdict:
    slot = call.draft.get(slot_key(body.market, start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    if slot.phase < Phase.DELIVERED:
        return Verdict.NOT_DELIVERED
    if device is None or not device.terms.submetered:
        return Verdict.UNKNOWN_DEVICE
    known = device.since_phase <= slot.opened_phase
    if not (known and may_report(call, body.owner, device.terms.meter)):
        return Verdict.METER_FOREIGN
    key = position_key(DEVICE_READINGS, body.owner, body.market, start_s)
    for one in _held(call.draft, key):
        if (one.meter, one.sender) == (body.device, call.sender) and one.version >= version:
            return Verdict.VERSION_STALE
    return Verdict.READING_CLOSED if slot.phase >= Phase.FINAL else Verdict.ACCEPTED


def _held(draft: Draft, key: str) -> list[Reading]:
    held = draft.get(key, SlotReadings)
    return held.readings if held is not None else []
