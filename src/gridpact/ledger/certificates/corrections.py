"""Correction of readings after `final`, with adjustments to money, certificates and carbon.

Settlements between members are unchanged. The difference is settled between the meter's owner and
the grid at the slot's tariff, on a credit note.
"""

from collections.abc import Sequence
from typing import NamedTuple

import msgspec

from gridpact.core.model import BillLine, Clock, LineKind, SlotState, SlotTariff, Verdict
from gridpact.core.model.certificates import (
    CorrectedUse,
    DailyUse,
    Device,
    FinalSlots,
    MeasuredDay,
    Registers,
    UseLine,
)
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.certificates.devices import devices_of, is_certifiable
from gridpact.ledger.certificates.export_limits import deduct_excess, has_export_limits
from gridpact.ledger.certificates.issuance import put_register
from gridpact.ledger.certificates.keys import final_slots_key, measured_key, use_key
from gridpact.ledger.certificates.measurements import active_wh, openings, register_of, used_wh
from gridpact.ledger.certificates.order_book import cut_to_holding
from gridpact.ledger.certificates.plant_days import (
    get_plant_day,
    is_tracked,
    list_official,
    note_plant_day,
    request_billing,
)
from gridpact.ledger.certificates.transactions import (
    CorrectionPayload,
    CorrectReading,
    OfficialPayload,
    ReportOfficial,
)
from gridpact.ledger.certificates.usage import write_use
from gridpact.ledger.certificates.withdrawal import withdraw
from gridpact.ledger.certificates.zone_totals import Change, add_to_sums
from gridpact.ledger.certificates.zones import (
    certified_market,
    may_issue,
    require_zone,
    zone_of,
    zones_of,
)
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.fuel_history import get_fuel
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules, rules_version
from gridpact.ledger.rules.keys import CLOCK, slot_key
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.readings import may_correct
from gridpact.ledger.rules.terms import is_real_market
from gridpact.ledger.settlement.sharing import with_grid


class _ReadingLocation(NamedTuple):
    """The position of a final slot's reading in the state."""

    market: str
    day: str
    slot_index: int
    register: str


def correct_reading(call: Call, body: CorrectReading, payload: CorrectionPayload) -> Verdict:
    """Request a correction.

    The senders are those of device readings, but from rules 6 the meter only if it names no
    metering operator.

    Rejections: UNKNOWN_SLOT, METER_FOREIGN, then those of `apply_correction`.
    """
    if call.draft.get(slot_key(body.market, body.slot_start_s), SlotState) is None:
        return Verdict.UNKNOWN_SLOT
    if not may_correct(call, body.market, body.owner, payload.meter):
        return Verdict.METER_FOREIGN
    location = _find(call.rules, call.draft, body, payload)
    return location if isinstance(location, Verdict) else Verdict.ACCEPTED


def _find(
    rules: Rules, draft: Draft, body: CorrectReading, payload: CorrectionPayload
) -> _ReadingLocation | Verdict:
    """Locate the reading to correct, or return the rejection code."""
    register = payload.meter
    if payload.device is not None:
        device = devices_of(draft, body.owner).get(payload.device)
        if device is None or not device.terms.submetered or device.terms.meter != payload.meter:
            return Verdict.UNKNOWN_DEVICE
        register = register_of(payload.device, device)
    day = draft.require(slot_key(body.market, body.slot_start_s), SlotState).tariff.billing_day
    final, zones = draft.get(final_slots_key(day), FinalSlots), zones_of(rules, draft)
    measured = draft.get(measured_key(body.owner, day), MeasuredDay)
    if (
        final is None
        or measured is None
        or body.market not in zones
        or body.slot_start_s not in final.starts_s
        or all(entry.register != register for entry in measured.registers)
    ):
        return Verdict.DAY_NOT_FINAL
    days = max(zone.scheme.correctable_days for zone in zones[body.market])
    closed_s = draft.require(CLOCK, Clock).closed_s[rules.places[body.market]]
    if closed_s > body.slot_start_s + days * SECONDS_PER_DAY:
        return Verdict.CORRECTION_LATE
    return _ReadingLocation(body.market, day, final.starts_s.index(body.slot_start_s), register)


def apply_correction(
    claimed: DeferredContext, body: CorrectReading, payload: CorrectionPayload
) -> Verdict:
    """Write the corrected reading and adjust the bill, certificates and usage statement.

    Rejections: UNKNOWN_DEVICE, DAY_NOT_FINAL, CORRECTION_LATE, OVERFLOW.
    """
    location = _find(claimed.rules, claimed.draft, body, payload)
    if isinstance(location, Verdict):
        return location
    # An overflow would surface only after lines have been written, and a barrier does not roll back
    # a failed effect, so do a dry run on a fork first.
    _correct(claimed.rules, claimed.draft.fork(), body, payload, location)
    _correct(claimed.rules, claimed.draft, body, payload, location)
    return Verdict.ACCEPTED


def _correct(
    rules: Rules,
    draft: Draft,
    body: CorrectReading,
    payload: CorrectionPayload,
    location: _ReadingLocation,
) -> None:
    measured = draft.require(measured_key(body.owner, location.day), MeasuredDay)
    (before,) = (entry for entry in measured.registers if entry.register == location.register)
    after = msgspec.structs.replace(
        before,
        taken_wh=_replace_at(before.taken_wh, location.slot_index, payload.import_wh),
        given_wh=_replace_at(before.given_wh, location.slot_index, payload.export_wh),
    )
    # In a real market `BILL_DAY` posts the money for corrected readings.
    if payload.device is None and not is_real_market(draft, body.market):
        _settle(draft, body, measured, before, after, location.slot_index)
    devices = devices_of(draft, body.owner)
    for name, device in devices.items():
        is_corrected = register_of(name, device) == location.register
        if is_corrected and is_certifiable(draft, body.owner, device, location.day):
            _update_generation_total(draft, device, location, after.given_wh, before.given_wh)
            note_plant_day(rules, draft, body.owner, location.day, before)
            official = list_official(get_plant_day(rules, draft, body.owner, location.day), before)
            if device.terms.official_go or official[location.slot_index]:
                slots = [location.slot_index]
                after = msgspec.structs.replace(after, elsewhere_wh=elsewhere_wh(after, slots))
            after = _withdraw_excess(rules, draft, body.owner, name, location.day, after)
            _count_official(draft, location.market, location.day, device, before, after)
    put_register(draft, body.owner, location.day, after)
    _withdraw_above_limit(rules, draft, rules.markets[body.market], body.owner, location.day)
    _restate_usage(rules.markets[body.market], draft, body, location, devices)


def _withdraw_above_limit(rules: Rules, draft: Draft, market: Market, owner: str, day: str) -> None:
    """Withdraw certificates above the export limit, also those of the member's other registers."""
    version = rules_version(rules, draft)
    if not has_export_limits(draft, version, market.market):
        return
    measured = draft.require(measured_key(owner, day), MeasuredDay)
    registers = {entry.register: entry for entry in measured.registers}
    given_wh = {name: entry.given_wh for name, entry in registers.items()}
    allowed_wh = deduct_excess(draft, version, market, owner, day, measured.starts_s, given_wh)
    for name, device in devices_of(draft, owner).items():
        register = registers.get(register_of(name, device))
        if register is not None and is_certifiable(draft, owner, device, day):
            unit_wh = require_zone(rules, draft, device.terms.zone).scheme.certificate_wh
            due_wh = allowed_wh[register.register]
            changed = withdraw(rules, draft, owner, name, day, register, due_wh, unit_wh)
            put_register(draft, owner, day, changed)
            cut_to_holding(rules, draft, owner, device.terms.zone, day)


def _update_generation_total(
    draft: Draft,
    device: Device,
    location: _ReadingLocation,
    after_wh: Sequence[int],
    before_wh: Sequence[int],
) -> None:
    start_s = draft.require(final_slots_key(location.day), FinalSlots).starts_s[location.slot_index]
    (opened,) = openings(draft, location.market, [start_s])
    if device.since_phase <= opened:
        change = Change(generated_wh=after_wh[location.slot_index] - before_wh[location.slot_index])
        add_to_sums(draft, device.terms.zone, location.day, device.terms.technology, change)


def _count_official(
    draft: Draft, market: str, day: str, device: Device, before: Registers, after: Registers
) -> None:
    """Update the zone's public total of officially certified energy."""
    opened = openings(draft, market, draft.require(final_slots_key(day), FinalSlots).starts_s)
    before_wh, after_wh = (
        sum(active_wh(device, register.elsewhere_wh, opened)) for register in (before, after)
    )
    if before_wh != after_wh:
        change = Change(elsewhere_wh=after_wh - before_wh)
        add_to_sums(draft, device.terms.zone, day, device.terms.technology, change)


def _replace_at(numbers: Sequence[int], index: int, number: int) -> list[int]:
    return [*numbers[:index], number, *numbers[index + 1 :]]


def _withdraw_excess(
    rules: Rules, draft: Draft, owner: str, name: str, day: str, register: Registers
) -> Registers:
    """Withdraw certificates beyond a device's certifiable output; return its updated readings."""
    official_wh = [min(pair) for pair in zip(register.elsewhere_wh, register.given_wh, strict=True)]
    register = msgspec.structs.replace(register, elsewhere_wh=official_wh)
    certifiable_wh = [
        given - official for given, official in zip(register.given_wh, official_wh, strict=True)
    ]
    zone = require_zone(rules, draft, devices_of(draft, owner)[name].terms.zone)
    changed = withdraw(
        rules, draft, owner, name, day, register, certifiable_wh, zone.scheme.certificate_wh
    )
    cut_to_holding(rules, draft, owner, devices_of(draft, owner)[name].terms.zone, day)
    return changed


def _restate_usage(
    market: Market,
    draft: Draft,
    body: CorrectReading,
    location: _ReadingLocation,
    devices: dict[str, Device],
) -> None:
    """Restate the member's consumption and carbon in the slot; retirements are unchanged."""
    use = draft.require(use_key(body.owner, location.day), DailyUse)
    measured = draft.require(measured_key(body.owner, location.day), MeasuredDay)
    opened = openings(draft, body.market, use.starts_s[: location.slot_index + 1])
    registers = {entry.register: entry for entry in measured.registers}
    (energy_wh,) = used_wh(registers, devices, opened, location.slot_index)
    before_wh = use.used_wh[location.slot_index]
    if energy_wh != before_wh:
        corrected = CorrectedUse(body.slot_start_s, before_wh, energy_wh)
        write_use(
            draft,
            market,
            body.owner,
            location.day,
            starts_s=use.starts_s,
            used_wh=_replace_at(use.used_wh, location.slot_index, energy_wh),
            retired_wh=use.retired_wh,
            lines=[UseLine(None, corrected)],
        )


def _settle(
    draft: Draft,
    body: CorrectReading,
    measured: MeasuredDay,
    before: Registers,
    after: Registers,
    index: int,
) -> None:
    """Settle a corrected reading's energy difference at the grid tariff, on a credit note."""
    key = slot_key(body.market, body.slot_start_s)
    slot = draft.require(key, SlotState)
    reference = f"{after.register}/final"
    others = [
        register
        for register in measured.registers
        if register is not before and "/" not in register.register
    ]
    lines = [
        _with_grid(body.slot_start_s, [*others, register], measured, index, slot.tariff, reference)
        for register in (before, after)
    ]
    postings = SlotPostings(draft, slot.tariff)
    postings.replace(body.owner, *lines)
    postings.close()
    draft.put(
        key,
        msgspec.structs.replace(
            slot,
            grid_import_wh=slot.grid_import_wh + postings.energy_wh[LineKind.GRID_IMPORT],
            grid_export_wh=slot.grid_export_wh + postings.energy_wh[LineKind.GRID_EXPORT],
        ),
    )


def _with_grid(
    start_s: int,
    registers: Sequence[Registers],
    measured: MeasuredDay,
    index: int,
    tariff: SlotTariff,
    reference: str,
) -> list[BillLine]:
    """Return a member's bill lines for grid import and export, given its registers and its trades.

    A member that exported less than it sold imports the shortfall from the grid, and one that
    imported less than it bought exports the surplus.
    """
    import_wh = sum(register.taken_wh[index] for register in registers) - measured.bought_wh[index]
    export_wh = sum(register.given_wh[index] for register in registers) - measured.sold_wh[index]
    taken_wh = max(0, import_wh) + max(0, -export_wh)
    given_wh = max(0, export_wh) + max(0, -import_wh)
    return with_grid(start_s, reference, taken_wh, given_wh, tariff)


def report_official(call: Call, body: ReportOfficial, payload: OfficialPayload) -> Verdict:
    """Report official certificates for a day. Rejections: those of `apply_official`."""
    result = _validate_official(call.rules, call.draft, call.sender, body, payload)
    return result if isinstance(result, Verdict) else Verdict.ACCEPTED


def apply_official(
    claimed: DeferredContext, body: ReportOfficial, payload: OfficialPayload
) -> Verdict:
    """Record the official certificates and withdraw local ones for the same energy.

    Rejections: UNKNOWN_ZONE, ISSUER_FOREIGN, UNKNOWN_DEVICE, DAY_NOT_FINAL, OFFICIAL_CERTIFICATE.
    """
    result = _validate_official(claimed.rules, claimed.draft, claimed.sender, body, payload)
    if isinstance(result, Verdict):
        return result
    owner, register = result
    draft, rules = claimed.draft, claimed.rules
    measured = draft.require(measured_key(owner, body.day), MeasuredDay)
    (before,) = (entry for entry in measured.registers if entry.register == register.register)
    changed = _withdraw_excess(rules, draft, owner, payload.device, body.day, register)
    put_register(draft, owner, body.day, changed)
    device, market = devices_of(draft, owner)[payload.device], certified_market(rules, draft) or ""
    _count_official(draft, market, body.day, device, before, changed)
    reported = set(payload.slots or range(len(changed.given_wh)))
    note_plant_day(rules, draft, owner, body.day, changed, reported=reported)
    if is_tracked(rules, draft, owner, body.day):
        # Billing also withdraws the certificates that have left the producer, and refunds them.
        request_billing(draft, market, body.day)
    return Verdict.ACCEPTED


def _validate_official(
    rules: Rules, draft: Draft, sender: str, body: ReportOfficial, payload: OfficialPayload
) -> tuple[str, Registers] | Verdict:
    """Validate a report of externally certified energy; return the owner and marked readings."""
    zone = zone_of(rules, draft, body.zone)
    if zone is None:
        return Verdict.UNKNOWN_ZONE
    if not may_issue(rules, draft, zone, sender):
        return Verdict.ISSUER_FOREIGN
    for key in draft.group("device"):
        _, owner, name = key.split("/")
        device = draft.require(key, Device)
        if name == payload.device and device.terms.zone == body.zone:
            if get_fuel(draft, owner, body.day) is not None:
                break
            measured = draft.get(measured_key(owner, body.day), MeasuredDay)
            for register in measured.registers if measured is not None else ():
                if register.register == register_of(name, device):
                    if max(payload.slots, default=0) >= len(register.given_wh):
                        return Verdict.DAY_NOT_FINAL
                    official_wh = elsewhere_wh(register, payload.slots)
                    if official_wh == register.elsewhere_wh:
                        return Verdict.OFFICIAL_CERTIFICATE
                    return owner, msgspec.structs.replace(register, elsewhere_wh=official_wh)
            return Verdict.DAY_NOT_FINAL
    return Verdict.UNKNOWN_DEVICE


def elsewhere_wh(register: Registers, slots: Sequence[int]) -> list[int]:
    """Return externally certified Wh per slot once all output in `slots` (empty: all) is added."""
    official = set(slots or range(len(register.given_wh)))
    return [
        given_wh if index in official else official_wh
        for index, (given_wh, official_wh) in enumerate(
            zip(register.given_wh, register.elsewhere_wh, strict=True)
        )
    ]
