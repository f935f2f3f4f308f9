"""Correct readings after `final`, with compensating entries for money, certificates and carbon.

What members settled with each other stays. The difference is between the owner and the grid, at the
tariff of the slot, on a credit note.
"""

from __future__ import annotations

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
from gridpact.ledger.certificates.devices import LOAD, devices_of
from gridpact.ledger.certificates.issuance import put_register
from gridpact.ledger.certificates.keys import final_slots_key, measured_key, use_key
from gridpact.ledger.certificates.measurements import active_wh, openings, register_of, used_wh
from gridpact.ledger.certificates.order_book import cut_to_holding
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
    DAY_S,
    certified_market,
    require_zone,
    zone_of,
    zones_of,
)
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, Claimed, Rules
from gridpact.ledger.rules.keys import CLOCK, slot_key
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.readings import may_report
from gridpact.ledger.settlement.sharing import with_grid


class _Place(NamedTuple):
    """Where a reading of a final slot stands."""

    market: str
    day: str
    place: int
    register: str


def correct_reading(call: Call, body: CorrectReading, payload: CorrectionPayload) -> Verdict:
    """Ask for a correction.

    Refusals: UNKNOWN_SLOT, METER_FOREIGN, then as of `apply_correction`.
    """
    if call.draft.get(slot_key(body.market, body.slot_start_s), SlotState) is None:
        return Verdict.UNKNOWN_SLOT
    if not may_report(call, body.owner, payload.meter):
        return Verdict.METER_FOREIGN
    found = _find(call.rules, call.draft, body, payload)
    return found if isinstance(found, Verdict) else Verdict.ACCEPTED


def _find(
    rules: Rules, draft: Draft, body: CorrectReading, payload: CorrectionPayload
) -> _Place | Verdict:
    """Return where the reading is, or why it cannot be corrected."""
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
        or all(one.register != register for one in measured.registers)
    ):
        return Verdict.DAY_NOT_FINAL
    days = max(zone.scheme.correctable_days for zone in zones[body.market])
    closed_s = draft.require(CLOCK, Clock).closed_s[rules.places[body.market]]
    if closed_s > body.slot_start_s + days * DAY_S:
        return Verdict.CORRECTION_LATE
    return _Place(body.market, day, final.starts_s.index(body.slot_start_s), register)


def apply_correction(claimed: Claimed, body: CorrectReading, payload: CorrectionPayload) -> Verdict:
    """Write the reading, and what follows for the bill, for certificates and for use.

    Refusals: UNKNOWN_DEVICE, DAY_NOT_FINAL, CORRECTION_LATE, OVERFLOW.
    """
    found = _find(claimed.rules, claimed.draft, body, payload)
    if isinstance(found, Verdict):
        return found
    # A balance may be too large for the difference. That shows after lines were written, so try.
    _correct(claimed.rules, claimed.draft.fork(), body, payload, found)
    _correct(claimed.rules, claimed.draft, body, payload, found)
    return Verdict.ACCEPTED


def _correct(
    rules: Rules, draft: Draft, body: CorrectReading, payload: CorrectionPayload, found: _Place
) -> None:
    measured = draft.require(measured_key(body.owner, found.day), MeasuredDay)
    (before,) = (one for one in measured.registers if one.register == found.register)
    after = msgspec.structs.replace(
        before,
        taken_wh=_with(before.taken_wh, found.place, payload.import_wh),
        given_wh=_with(before.given_wh, found.place, payload.export_wh),
    )
    if payload.device is None:
        _settle(draft, body, measured, before, after, found.place)
    devices = devices_of(draft, body.owner)
    for name, device in devices.items():
        if register_of(name, device) == found.register and device.terms.technology != LOAD:
            _generate(draft, device, found, after.given_wh, before.given_wh)
            # A slot in which nothing was generated is official when others of its day are.
            known_wh = before.given_wh[found.place]
            others_wh = before.elsewhere_wh[found.place] if known_wh else sum(before.elsewhere_wh)
            if device.terms.official_go or others_wh:
                slots = [found.place]
                after = msgspec.structs.replace(after, elsewhere_wh=elsewhere_wh(after, slots))
            after = _certify_less(rules, draft, body.owner, name, found.day, after)
            _count_official(draft, found.market, found.day, device, before, after)
    put_register(draft, body.owner, found.day, after)
    _use_again(rules.markets[body.market], draft, body, found, devices)


def _generate(
    draft: Draft, device: Device, found: _Place, after_wh: Sequence[int], before_wh: Sequence[int]
) -> None:
    start_s = draft.require(final_slots_key(found.day), FinalSlots).starts_s[found.place]
    (opened,) = openings(draft, found.market, [start_s])
    if device.since_phase <= opened:
        change = Change(generated_wh=after_wh[found.place] - before_wh[found.place])
        add_to_sums(draft, device.terms.zone, found.day, device.terms.technology, change)


def _count_official(
    draft: Draft, market: str, day: str, device: Device, before: Registers, after: Registers
) -> None:
    """Change the public sum of what has official certificates."""
    opened = openings(draft, market, draft.require(final_slots_key(day), FinalSlots).starts_s)
    known_wh, there_wh = (
        sum(active_wh(device, seen.elsewhere_wh, opened)) for seen in (before, after)
    )
    if known_wh != there_wh:
        change = Change(elsewhere_wh=there_wh - known_wh)
        add_to_sums(draft, device.terms.zone, day, device.terms.technology, change)


def _with(numbers: Sequence[int], place: int, number: int) -> list[int]:
    return [*numbers[:place], number, *numbers[place + 1 :]]


def _certify_less(
    rules: Rules, draft: Draft, owner: str, name: str, day: str, seen: Registers
) -> Registers:
    """Return the register without certificates for more than it saw."""
    there_wh = [min(pair) for pair in zip(seen.elsewhere_wh, seen.given_wh, strict=True)]
    seen = msgspec.structs.replace(seen, elsewhere_wh=there_wh)
    most_wh = [given - there for given, there in zip(seen.given_wh, there_wh, strict=True)]
    zone = require_zone(rules, draft, devices_of(draft, owner)[name].terms.zone)
    changed = withdraw(draft, owner, name, day, seen, most_wh, zone.scheme.certificate_wh)
    cut_to_holding(rules, draft, owner, devices_of(draft, owner)[name].terms.zone, day)
    return changed


def _use_again(
    market: Market, draft: Draft, body: CorrectReading, found: _Place, devices: dict[str, Device]
) -> None:
    """State what the member used in the slot by the new reading, with its carbon.

    What was retired stays.
    """
    use = draft.require(use_key(body.owner, found.day), DailyUse)
    measured = draft.require(measured_key(body.owner, found.day), MeasuredDay)
    opened = openings(draft, body.market, use.starts_s[: found.place + 1])
    registers = {one.register: one for one in measured.registers}
    (energy_wh,) = used_wh(registers, devices, opened, found.place)
    before_wh = use.used_wh[found.place]
    if energy_wh != before_wh:
        corrected = CorrectedUse(body.slot_start_s, before_wh, energy_wh)
        write_use(
            draft,
            market,
            body.owner,
            found.day,
            starts_s=use.starts_s,
            used_wh=_with(use.used_wh, found.place, energy_wh),
            retired_wh=use.retired_wh,
            line=UseLine(None, corrected),
        )


def _settle(
    draft: Draft,
    body: CorrectReading,
    measured: MeasuredDay,
    before: Registers,
    after: Registers,
    place: int,
) -> None:
    """Book the difference with the grid on the credit note of the slot's bill."""
    key = slot_key(body.market, body.slot_start_s)
    slot = draft.require(key, SlotState)
    reference = f"{after.register}/final"
    others = [one for one in measured.registers if one is not before and "/" not in one.register]
    lines = [
        _with_grid(body.slot_start_s, [*others, one], measured, place, slot.tariff, reference)
        for one in (before, after)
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
    place: int,
    tariff: SlotTariff,
    reference: str,
) -> list[BillLine]:
    """Return what a member exchanged with the grid, by its registers and its trades.

    Who fed in less than it sold took the rest from the grid, who used less than it bought gave the
    rest to it.
    """
    import_wh = sum(one.taken_wh[place] for one in registers) - measured.bought_wh[place]
    export_wh = sum(one.given_wh[place] for one in registers) - measured.sold_wh[place]
    taken_wh = max(0, import_wh) + max(0, -export_wh)
    given_wh = max(0, export_wh) + max(0, -import_wh)
    return with_grid(start_s, reference, taken_wh, given_wh, tariff)


def report_official(call: Call, body: ReportOfficial, payload: OfficialPayload) -> Verdict:
    """Ask to withdraw certificates. Refusals: as of `apply_official`."""
    found = _official(call.rules, call.draft, call.sender, body, payload)
    return found if isinstance(found, Verdict) else Verdict.ACCEPTED


def apply_official(claimed: Claimed, body: ReportOfficial, payload: OfficialPayload) -> Verdict:
    """Note the official certificates and withdraw those for the same energy.

    Refusals: UNKNOWN_ZONE, ISSUER_FOREIGN, UNKNOWN_DEVICE, DAY_NOT_FINAL, OFFICIAL_CERTIFICATE.
    """
    found = _official(claimed.rules, claimed.draft, claimed.sender, body, payload)
    if isinstance(found, Verdict):
        return found
    owner, seen = found
    draft, rules = claimed.draft, claimed.rules
    measured = draft.require(measured_key(owner, body.day), MeasuredDay)
    (before,) = (one for one in measured.registers if one.register == seen.register)
    changed = _certify_less(rules, draft, owner, payload.device, body.day, seen)
    put_register(draft, owner, body.day, changed)
    device, market = devices_of(draft, owner)[payload.device], certified_market(rules, draft) or ""
    _count_official(draft, market, body.day, device, before, changed)
    return Verdict.ACCEPTED


def _official(
    rules: Rules, draft: Draft, sender: str, body: ReportOfficial, payload: OfficialPayload
) -> tuple[str, Registers] | Verdict:
    """Return the owner, and its register with the energy that is certified elsewhere."""
    zone = zone_of(rules, draft, body.zone)
    if zone is None:
        return Verdict.UNKNOWN_ZONE
    if zone.issuer != sender:
        return Verdict.ISSUER_FOREIGN
    for key in draft.group("device"):
        _, owner, name = key.split("/")
        device = draft.require(key, Device)
        if name == payload.device and device.terms.zone == body.zone:
            measured = draft.get(measured_key(owner, body.day), MeasuredDay)
            for seen in measured.registers if measured is not None else ():
                if seen.register == register_of(name, device):
                    if max(payload.slots, default=0) >= len(seen.given_wh):
                        return Verdict.DAY_NOT_FINAL
                    there_wh = elsewhere_wh(seen, payload.slots)
                    if there_wh == seen.elsewhere_wh:
                        return Verdict.OFFICIAL_CERTIFICATE
                    return owner, msgspec.structs.replace(seen, elsewhere_wh=there_wh)
            return Verdict.DAY_NOT_FINAL
    return Verdict.UNKNOWN_DEVICE


def elsewhere_wh(seen: Registers, slots: Sequence[int]) -> list[int]:
    """Return what has official certificates once all output of these slots has; none for all."""
    official = set(slots or range(len(seen.given_wh)))
    return [
        given_wh if place in official else there_wh
        for place, (given_wh, there_wh) in enumerate(
            zip(seen.given_wh, seen.elsewhere_wh, strict=True)
        )
    ]
