"""Issue certificates for what devices generated in final slots.

The moment of issue is stated: a slot has to be `final`, so that its readings are the last ones.
What is left of a whole certificate is carried on by the device, never by a sum over devices. A
deficit that a correction left is offset first.
"""

from __future__ import annotations

from collections.abc import Sequence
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
from gridpact.ledger.certificates.bundles import bundle_of, split
from gridpact.ledger.certificates.devices import LOAD, STORAGE, devices_by_owner, output_max_wh
from gridpact.ledger.certificates.holdings import bundles_of, put_bundles
from gridpact.ledger.certificates.keys import device_key, final_slots_key, measured_key
from gridpact.ledger.certificates.measurements import active_wh, lengths_of, openings, register_of
from gridpact.ledger.certificates.sales import Takers
from gridpact.ledger.certificates.storage import given_back, is_closed
from gridpact.ledger.certificates.transactions import IssueCertificates, IssuePayload
from gridpact.ledger.certificates.zone_totals import Change, add_to_sums
from gridpact.ledger.certificates.zones import certified_market, require_zone, zone_of
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Call, Claimed, Rules

_AMOUNTS = (Verdict.ALREADY_CERTIFIED, Verdict.BEYOND_METERED, Verdict.BEYOND_CAPACITY)


class Issued(NamedTuple):
    """New certificates of one device and day, with the remainder for its next issuance."""

    certified_wh: list[int]
    """In each slot, with what was certified before."""
    counts: list[int]
    """New certificates in each slot."""
    carried_wh: int
    deficit_wh: int


class _Due(NamedTuple):
    """A device with the day's output that has no certificates."""

    owner: str
    name: str
    device: Device
    seen: Registers
    free_wh: list[int]
    stored_uwh: int
    """Of a storage, after this day."""
    is_beyond: bool
    """Whether a reading is more than the device's capacity allows; the rest is not certified."""


def issue_certificates(call: Call, body: IssueCertificates, payload: IssuePayload) -> Verdict:
    """Ask for certificates.

    Refusals: as of `apply_issue_certificates`. Where a storage is among the devices its owner may
    still charge it with certificates in this phase, so amounts are judged at the barrier alone.
    """
    due = _due(call.rules, call.draft, call.sender, body, payload)
    if isinstance(due, Verdict) and not (due in _AMOUNTS and _may_charge(call.draft, payload)):
        return due
    return Verdict.ACCEPTED


def _may_charge(draft: Draft, payload: IssuePayload) -> bool:
    return any(
        device.terms.technology == STORAGE and (not payload.devices or name in payload.devices)
        for mine in devices_by_owner(draft).values()
        for name, device in mine.items()
    )


def apply_issue_certificates(
    claimed: Claimed, body: IssueCertificates, payload: IssuePayload
) -> Verdict:
    """Give the owners their certificates.

    Refusals: UNKNOWN_ZONE, ISSUER_FOREIGN, UNKNOWN_DEVICE, DAY_NOT_FINAL, OFFICIAL_CERTIFICATE,
    ALREADY_CERTIFIED, BEYOND_METERED, BEYOND_CAPACITY.
    """
    draft = claimed.draft
    due = _due(claimed.rules, draft, claimed.sender, body, payload)
    if isinstance(due, Verdict):
        return due
    zone = require_zone(claimed.rules, draft, body.zone)
    takers = None
    if zone.scheme.with_trades:
        market = certified_market(claimed.rules, draft) or ""
        takers = Takers.of(draft, market, body.day)
    for each in due:
        _issue(draft, body, zone, each, takers)
    if takers is not None:
        takers.postings.close()
    return Verdict.ACCEPTED


def _due(
    rules: Rules, draft: Draft, sender: str, body: IssueCertificates, payload: IssuePayload
) -> list[_Due] | Verdict:
    """Return what there is to certify, or the refusal."""
    zone, market = zone_of(rules, draft, body.zone), certified_market(rules, draft)
    if zone is None or market is None:
        return Verdict.UNKNOWN_ZONE
    if zone.issuer != sender:
        return Verdict.ISSUER_FOREIGN
    devices = {
        name: (owner, device)
        for owner, mine in devices_by_owner(draft).items()
        for name, device in mine.items()
        if device.terms.zone == body.zone and device.terms.technology != LOAD
    }
    asked = set(payload.devices)  # a device that is named twice gets its certificates once
    if not devices.keys() >= asked:
        return Verdict.UNKNOWN_DEVICE
    final = draft.get(final_slots_key(body.day), FinalSlots)
    if final is None:
        return Verdict.DAY_NOT_FINAL
    opened = openings(draft, market, final.starts_s)
    lengths_s = lengths_of(rules, draft, market, final.starts_s)
    due = [
        each
        for name in sorted(asked or devices)
        if (each := _of_device(draft, body.day, name, *devices[name], final, opened, lengths_s))
        is not None
    ]
    for each in due if asked else ():
        if not any(each.free_wh) and any(each.seen.elsewhere_wh):
            return Verdict.OFFICIAL_CERTIFICATE
    is_beyond = any(each.is_beyond for each in due)
    due = [each for each in due if any(each.free_wh)]
    if not due or len(due) < len(asked):
        return Verdict.BEYOND_CAPACITY if is_beyond else Verdict.ALREADY_CERTIFIED
    free_wh = sum(sum(each.free_wh) for each in due)
    if free_wh != payload.energy_wh:
        more = is_beyond and payload.energy_wh > free_wh
        return Verdict.BEYOND_CAPACITY if more else Verdict.BEYOND_METERED
    return due


def _of_device(
    draft: Draft,
    day: str,
    name: str,
    owner: str,
    device: Device,
    final: FinalSlots,
    opened: Sequence[int],
    lengths_s: Sequence[int],
) -> _Due | None:
    """Return a device's output of a day, less what certificates cover; None without readings."""
    most_wh = [output_max_wh(device.terms, length_s) for length_s in lengths_s]
    measured, register = draft.get(measured_key(owner, day), MeasuredDay), register_of(name, device)
    for seen in measured.registers if measured is not None else ():
        if seen.register == register:
            given_wh = active_wh(device, seen.given_wh, opened)
            free_wh = [
                max(0, min(energy_wh, able_wh) - certified_wh - elsewhere_wh)
                for energy_wh, able_wh, certified_wh, elsewhere_wh in zip(
                    given_wh, most_wh, seen.certified_wh, seen.elsewhere_wh, strict=True
                )
            ]
            beyond = any(given > able for given, able in zip(given_wh, most_wh, strict=True))
            if device.terms.technology != STORAGE:
                return _Due(owner, name, device, seen, free_wh, 0, beyond)
            if is_closed(device, day):
                nothing = [0] * len(free_wh)
                return _Due(owner, name, device, seen, nothing, device.stored_uwh, beyond)
            back = given_back(device, seen, free_wh, final.starts_s)
            return _Due(owner, name, device, seen, back.free_wh, back.stored_uwh, beyond)
    return None


def certify(device: Device, certificate_wh: int, seen: Registers, free_wh: Sequence[int]) -> Issued:
    """Turn energy into whole certificates, slot by slot.

    A certificate of more than one slot's energy belongs to the slot that completes it.

    Args:
        device: with what it carries from earlier issuances.
        free_wh: in each slot, what to certify.
    """
    carried_wh, deficit_wh = device.carried_wh, device.deficit_wh
    counts = []
    for energy_wh in free_wh:
        offset_wh = min(deficit_wh, energy_wh)
        deficit_wh -= offset_wh
        count, carried_wh = divmod(carried_wh + energy_wh - offset_wh, certificate_wh)
        counts.append(count)
    certified_wh = [sum(pair) for pair in zip(seen.certified_wh, free_wh, strict=True)]
    return Issued(certified_wh, counts, carried_wh, deficit_wh)


def _issue(
    draft: Draft, body: IssueCertificates, zone: Zone, due: _Due, takers: Takers | None
) -> None:
    """Write one device's certificates, and what is carried to its next ones."""
    owner, device, seen = due.owner, due.device, due.seen
    issued = certify(device, zone.scheme.certificate_wh, seen, due.free_wh)
    draft.put(
        device_key(owner, due.name),
        msgspec.structs.replace(
            device,
            carried_wh=issued.carried_wh,
            deficit_wh=issued.deficit_wh,
            stored_uwh=due.stored_uwh,
            stored_until=body.day if device.terms.technology == STORAGE else "",
        ),
    )
    count = sum(issued.counts)
    if count:
        origin = origin_of(body.zone, zone, due.name, device)
        _deliver(draft, owner, body.day, bundle_of(origin, seen.numbered, issued.counts), takers)
        add_to_sums(draft, body.zone, body.day, device.terms.technology, Change(issued=count))
    numbered = [sum(pair) for pair in zip(seen.numbered, issued.counts, strict=True)]
    changed = msgspec.structs.replace(seen, certified_wh=issued.certified_wh, numbered=numbered)
    put_register(draft, owner, body.day, changed)


def _deliver(draft: Draft, owner: str, day: str, new: Bundle, takers: Takers | None) -> None:
    """Give new certificates to those who get them with the energy, others to who generated it."""
    rest: Bundle | None = new
    measured = draft.require(measured_key(owner, day), MeasuredDay)
    if takers is not None and measured.sold:
        before = [
            sum(numbers)
            for numbers in zip(*(one.numbered for one in measured.registers), strict=True)
        ]
        for taker, counts, trades in takers.take(owner, measured.sold, before, new.counts):
            if rest is None:
                break
            theirs, rest = split(rest, counts)
            if theirs is not None:
                gone = msgspec.structs.replace(theirs, trades=trades, transfers=1)
                put_bundles(draft, taker, day, [*bundles_of(draft, taker, day), gone])
    if rest is not None:
        put_bundles(draft, owner, day, [*bundles_of(draft, owner, day), rest])


def put_register(draft: Draft, owner: str, day: str, changed: Registers) -> None:
    """Write one register of a member's day."""
    held = draft.require(measured_key(owner, day), MeasuredDay)
    registers = [changed if one.register == changed.register else one for one in held.registers]
    draft.put(measured_key(owner, day), msgspec.structs.replace(held, registers=registers))


def origin_of(zone_name: str, zone: Zone, name: str, device: Device) -> Origin:
    """Return what a device's certificates say."""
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
