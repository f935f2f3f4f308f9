"""Issuance of certificates for the output of devices in final slots.

Certificates are issued only for `final` slots, whose regular readings can no longer change. Energy
short of a whole certificate is carried forward per device, never pooled across devices. A deficit
from a correction is offset first.
"""

from collections.abc import Mapping, Sequence
from operator import gt
from typing import NamedTuple

import msgspec

from gridpact.core.model import Verdict
from gridpact.core.model.certificates import (
    Bundle,
    Device,
    FinalSlots,
    MeasuredDay,
    Origin,
    Registers,
    Zone,
)
from gridpact.core.units import ceil_divide, floor_divide
from gridpact.ledger.certificates.bundles import add_by_slot, bundle_of, split
from gridpact.ledger.certificates.ceilings import CEILINGS_SINCE
from gridpact.ledger.certificates.devices import (
    LOAD,
    STORAGE,
    devices_by_owner,
    is_certifiable,
    output_max_wh,
)
from gridpact.ledger.certificates.export_limits import deduct_excess, has_export_limits
from gridpact.ledger.certificates.holdings import bundles_of, put_bundles
from gridpact.ledger.certificates.keys import device_key, final_slots_key, measured_key
from gridpact.ledger.certificates.measurements import (
    NOTHING_MEASURED,
    active_wh,
    openings,
    register_of,
)
from gridpact.ledger.certificates.sales import CertificateRecipients
from gridpact.ledger.certificates.storage import certifiable_output, is_closed
from gridpact.ledger.certificates.transactions import IssueCertificates, IssuePayload
from gridpact.ledger.certificates.zone_totals import Change, add_to_sums
from gridpact.ledger.certificates.zones import certified_market, may_issue, require_zone, zone_of
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules, rules_version
from gridpact.ledger.rules.terms import StateReader

_AMOUNT_REJECTIONS = (Verdict.ALREADY_CERTIFIED, Verdict.BEYOND_METERED, Verdict.BEYOND_CAPACITY)


class Issuance(NamedTuple):
    """New certificates of one device and day, and the energy carried to its next issuance."""

    certified_wh: list[int]
    """Total certified energy per slot, including earlier issuances."""
    counts: list[int]
    """New certificates in each slot."""
    carried_wh: int
    deficit_wh: int


class PendingOutput(NamedTuple):
    """A device with its uncertified output of one day."""

    owner: str
    name: str
    device: Device
    register: Registers
    free_wh: list[int]
    stored_uwh: int
    """Certified energy left in a storage device after this day, in micro-Wh."""
    is_beyond: bool
    """Whether a reading exceeds the device's capacity; the excess is not certified."""


def issue_certificates(call: Call, body: IssueCertificates, payload: IssuePayload) -> Verdict:
    """Request the issuance of certificates.

    If a storage device is included, its owner may still retire certificates for charging in this
    phase, so amounts are checked only at the barrier.

    Rejections: those of `apply_issue_certificates`.
    """
    due = _pending_outputs(call.rules, call.draft, call.sender, body, payload)
    if isinstance(due, Verdict) and not (
        due in _AMOUNT_REJECTIONS and _may_charge(call.draft, payload)
    ):
        return due
    return Verdict.ACCEPTED


def _may_charge(draft: Draft, payload: IssuePayload) -> bool:
    return any(
        device.terms.technology == STORAGE and (not payload.devices or name in payload.devices)
        for owned in devices_by_owner(draft).values()
        for name, device in owned.items()
    )


def apply_issue_certificates(
    claimed: DeferredContext, body: IssueCertificates, payload: IssuePayload
) -> Verdict:
    """Issue the certificates to the devices' owners or their buyers.

    Rejections: UNKNOWN_ZONE, ISSUER_FOREIGN, UNKNOWN_DEVICE, DAY_NOT_FINAL, OFFICIAL_CERTIFICATE,
    ALREADY_CERTIFIED, BEYOND_METERED, BEYOND_CAPACITY; DAY_ENDED from rules 11, and in a market
    with grid limits from rules 8.
    """
    draft = claimed.draft
    due = _pending_outputs(claimed.rules, draft, claimed.sender, body, payload)
    if isinstance(due, Verdict):
        return due
    issue_outputs(claimed.rules, draft, body.zone, body.day, due)
    return Verdict.ACCEPTED


def issue_outputs(
    rules: Rules,
    draft: Draft,
    zone_name: str,
    day: str,
    outputs: Sequence[PendingOutput],
    *,
    is_reissue: bool = False,
) -> None:
    """Issue the certificates for the uncertified output of devices, and post the premiums.

    Args:
        is_reissue: whether all earlier certificates of the day were withdrawn.
    """
    zone, takers = require_zone(rules, draft, zone_name), None
    if zone.scheme.with_trades:
        takers = CertificateRecipients.of(rules, draft, certified_market(rules, draft) or "", day)
    for output in outputs:
        _issue(draft, zone_name, zone, day, output, takers, is_reissue=is_reissue)
    if takers is not None:
        takers.postings.close()


def _pending_outputs(
    rules: Rules, draft: Draft, sender: str, body: IssueCertificates, payload: IssuePayload
) -> list[PendingOutput] | Verdict:
    """Return the output to certify per device, or the rejection code."""
    zone, market = zone_of(rules, draft, body.zone), certified_market(rules, draft)
    if zone is None or market is None:
        return Verdict.UNKNOWN_ZONE
    if not may_issue(rules, draft, zone, sender):
        return Verdict.ISSUER_FOREIGN
    devices = {
        name: (owner, device)
        for owner, owned in devices_by_owner(draft).items()
        for name, device in owned.items()
        if device.terms.zone == body.zone and device.terms.technology != LOAD
    }
    requested = set(payload.devices)  # a device that is named twice gets its certificates once
    if not devices.keys() >= requested:
        return Verdict.UNKNOWN_DEVICE
    if draft.entry(final_slots_key(body.day)) is None:
        return Verdict.DAY_NOT_FINAL
    version = rules_version(rules, draft)
    # An ended day no longer has its limits, so the energy above them would look uncertified.
    has_limits = version >= CEILINGS_SINCE or has_export_limits(draft, version, market)
    if has_limits and has_day_ended(draft, market, body.day):
        return Verdict.DAY_ENDED
    chosen = {name: devices[name] for name in requested or devices}
    due = list_uncertified(draft, rules.markets[market], body.day, chosen, version)
    for output in due if requested else ():
        if not any(output.free_wh) and any(output.register.elsewhere_wh):
            return Verdict.OFFICIAL_CERTIFICATE
    is_beyond = any(output.is_beyond for output in due)
    due = [output for output in due if any(output.free_wh)]
    if not due or len(due) < len(requested):
        return Verdict.BEYOND_CAPACITY if is_beyond else Verdict.ALREADY_CERTIFIED
    free_wh = sum(sum(output.free_wh) for output in due)
    if free_wh != payload.energy_wh:
        more = is_beyond and payload.energy_wh > free_wh
        return Verdict.BEYOND_CAPACITY if more else Verdict.BEYOND_METERED
    return due


def list_uncertified(
    state: StateReader,
    market: Market,
    day: str,
    devices: Mapping[str, tuple[str, Device]],
    version: int,
) -> list[PendingOutput]:
    """Return the uncertified output of a day's final slots for each device that has readings.

    Args:
        devices: the owner and record of each device, by device id.
        version: the version of the rules in force.
    """
    final = state.get(final_slots_key(day), FinalSlots) or FinalSlots([])
    opened = openings(state, market.market, final.starts_s)
    lengths_s = [end_of_slot_s(state, market, start_s) - start_s for start_s in final.starts_s]
    outputs = []
    for name, (owner, device) in sorted(devices.items()):
        if not is_certifiable(state, owner, device, day):
            continue
        measured = state.get(measured_key(owner, day), MeasuredDay) or NOTHING_MEASURED
        given_wh = {item.register: item.given_wh for item in measured.registers}
        allowed_wh = deduct_excess(state, version, market, owner, day, final.starts_s, given_wh)
        for readings in measured.registers:
            if readings.register == register_of(name, device):
                output_wh = active_wh(device, allowed_wh[readings.register], opened)
                outputs.append(
                    _device_output(day, name, owner, device, readings, output_wh, final, lengths_s)
                )
    return outputs


def _device_output(
    day: str,
    name: str,
    owner: str,
    device: Device,
    readings: Registers,
    output_wh: Sequence[int],
    final: FinalSlots,
    lengths_s: Sequence[int],
) -> PendingOutput:
    """Return the part of a device's output of a day that can still be certified."""
    max_wh = {length_s: output_max_wh(device.terms, length_s) for length_s in set(lengths_s)}
    capacity_wh = [max_wh[length_s] for length_s in lengths_s]
    free_wh = [
        max(0, min(energy_wh, limit_wh) - certified_wh - elsewhere_wh)
        for energy_wh, limit_wh, certified_wh, elsewhere_wh in zip(
            output_wh, capacity_wh, readings.certified_wh, readings.elsewhere_wh, strict=True
        )
    ]
    beyond = any(map(gt, output_wh, capacity_wh, strict=True))
    if device.terms.technology != STORAGE:
        return PendingOutput(owner, name, device, readings, free_wh, 0, beyond)
    if is_closed(device, day):
        nothing = [0] * len(free_wh)
        return PendingOutput(owner, name, device, readings, nothing, device.stored_uwh, beyond)
    discharge = certifiable_output(device, readings, free_wh, final.starts_s)
    return PendingOutput(
        owner, name, device, readings, discharge.free_wh, discharge.stored_uwh, beyond
    )


def certify(
    device: Device, certificate_wh: int, register: Registers, free_wh: Sequence[int]
) -> Issuance:
    """Convert energy into whole certificates, slot by slot.

    A certificate that spans several slots belongs to the slot that completes it.

    Args:
        device: device with the remainder and deficit of earlier issuances.
        free_wh: energy to certify in each slot.
    """
    carried_wh, deficit_wh = device.carried_wh, device.deficit_wh
    counts = []
    # No energy is lost to rounding: in every slot, count * certificate_wh plus the change in
    # `carried_wh` minus the change in `deficit_wh` equals `energy_wh`.
    for energy_wh in free_wh:
        offset_wh = min(deficit_wh, energy_wh)
        deficit_wh -= offset_wh
        carried_wh += energy_wh - offset_wh
        # A remainder of whole certificates must not certify a slot beyond its own output.
        count = min(
            floor_divide(carried_wh, certificate_wh), ceil_divide(energy_wh, certificate_wh)
        )
        carried_wh -= count * certificate_wh
        counts.append(count)
    certified_wh = add_by_slot(register.certified_wh, free_wh)
    return Issuance(certified_wh, counts, carried_wh, deficit_wh)


def _issue(
    draft: Draft,
    zone_name: str,
    zone: Zone,
    day: str,
    due: PendingOutput,
    takers: CertificateRecipients | None,
    *,
    is_reissue: bool,
) -> None:
    """Issue a device's certificates for a day, and carry its leftover energy forward."""
    owner, device, register = due.owner, due.device, due.register
    issued = certify(device, zone.scheme.certificate_wh, register, due.free_wh)
    draft.put(
        device_key(owner, due.name),
        msgspec.structs.replace(
            device,
            carried_wh=issued.carried_wh,
            deficit_wh=issued.deficit_wh,
            stored_uwh=due.stored_uwh,
            stored_until=day if device.terms.technology == STORAGE else "",
        ),
    )
    count = sum(issued.counts)
    if count:
        origin = origin_of(zone_name, zone, due.name, device)
        new = bundle_of(origin, register.numbered, issued.counts)
        _deliver(draft, owner, day, new, takers, is_reissue=is_reissue)
        add_to_sums(draft, zone_name, day, device.terms.technology, Change(issued=count))
    numbered = add_by_slot(register.numbered, issued.counts)
    changed = msgspec.structs.replace(register, certified_wh=issued.certified_wh, numbered=numbered)
    put_register(draft, owner, day, changed)


def _deliver(
    draft: Draft,
    owner: str,
    day: str,
    new: Bundle,
    takers: CertificateRecipients | None,
    *,
    is_reissue: bool,
) -> None:
    """Deliver new certificates for sold energy to their recipients; the producer gets the rest."""
    rest: Bundle | None = new
    measured = draft.require(measured_key(owner, day), MeasuredDay)
    if takers is not None and measured.sold:
        before = [
            0 if is_reissue else sum(numbers)
            for numbers in zip(*(register.numbered for register in measured.registers), strict=True)
        ]
        for taker, counts, trades in takers.take(owner, measured.sold, before, new.counts):
            if rest is None:
                break
            sold_part, rest = split(rest, counts)
            if sold_part is not None:
                transferred = msgspec.structs.replace(sold_part, trades=trades, transfers=1)
                put_bundles(draft, taker, day, [*bundles_of(draft, taker, day), transferred])
    if rest is not None:
        put_bundles(draft, owner, day, [*bundles_of(draft, owner, day), rest])


def put_register(draft: Draft, owner: str, day: str, changed: Registers) -> None:
    """Replace one meter's or device's readings and certified energy in a member's daily record."""
    measured = draft.require(measured_key(owner, day), MeasuredDay)
    registers = [
        changed if register.register == changed.register else register
        for register in measured.registers
    ]
    draft.put(measured_key(owner, day), msgspec.structs.replace(measured, registers=registers))


def origin_of(zone_name: str, zone: Zone, name: str, device: Device) -> Origin:
    """Return the origin attributes of a device's certificates."""
    terms = device.terms
    return Origin(
        name,
        zone_name,
        zone.scheme.scheme,
        zone.issuer,
        terms.technology,
        terms.location,
        terms.capacity_w,
        terms.commissioned,
        terms.support,
        zone.scheme.official,
    )
