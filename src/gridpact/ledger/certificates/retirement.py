"""Retirement of certificates against their owner's consumption, which prevents double counting.

A retirement needs both certificates, which leave the holding permanently, and metered consumption
that no earlier retirement covers.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import msgspec

from gridpact.core.model import Verdict
from gridpact.core.model.certificates import (
    Bundle,
    DailyUse,
    Device,
    MeasuredDay,
    Registers,
    RetiredCertificates,
    UseLine,
)
from gridpact.core.units import floor_divide
from gridpact.ledger.certificates.bundles import add_by_slot, first_come, pad_to_slots, split, take
from gridpact.ledger.certificates.holdings import (
    bundles_of,
    is_enough,
    is_expired,
    known_zone,
    put_bundles,
    put_unretired,
    shortage,
)
from gridpact.ledger.certificates.issuance import put_register
from gridpact.ledger.certificates.keys import device_key, measured_key, use_key
from gridpact.ledger.certificates.storage import is_closed
from gridpact.ledger.certificates.transactions import Pick, RetireCertificates, RetirePayload
from gridpact.ledger.certificates.usage import write_use
from gridpact.ledger.certificates.zone_totals import Change, add_to_sums
from gridpact.ledger.certificates.zones import certified_market
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Call, DeferredContext


class _Coverage(NamedTuple):
    """The certificates that can be retired and the consumption that they cover."""

    counts: list[int]
    covered_wh: dict[str, list[int]]
    """Covered energy per slot, by day."""


@dataclass(slots=True)
class _UncoveredUse:
    """The sender's uncovered consumption by day, tracked while a transaction executes."""

    draft: Draft
    sender: str
    storage: str | None
    free_wh: dict[str, list[int]] = field(default_factory=dict)

    def of(self, day: str) -> list[int]:
        """Return the uncovered energy per slot of a day; empty if no slot is final."""
        if day not in self.free_wh:
            self.free_wh[day] = self._read(day)
        return self.free_wh[day]

    def _read(self, day: str) -> list[int]:
        if self.storage is None:
            use = self.draft.get(use_key(self.sender, day), DailyUse)
            total_wh, covered_wh = (use.used_wh, use.retired_wh) if use is not None else ([], [])
        else:
            device = self.draft.require(device_key(self.sender, self.storage), Device)
            register = storage_register(self.draft, self.sender, self.storage, day)
            if register is not None and is_closed(device, day):
                return [0] * len(register.taken_wh)
            total_wh, covered_wh = (
                (register.taken_wh, register.charged_wh) if register is not None else ([], [])
            )
        return [max(0, wh - retired) for wh, retired in zip(total_wh, covered_wh, strict=True)]

    def cover(self, day: str, energies_wh: Sequence[int]) -> None:
        """Mark energy in the slots of a day as covered."""
        self.free_wh[day] = [
            free - energy_wh for free, energy_wh in zip(self.of(day), energies_wh, strict=True)
        ]


def retire_certificates(
    call: Call | DeferredContext, _: RetireCertificates, payload: RetirePayload
) -> Verdict:
    """Remove certificates from the sender's holding and add them to its usage statements.

    Rejections: UNKNOWN_DEVICE, CERTIFICATES_NOT_HELD, CERTIFICATES_LOCKED, CERTIFICATES_EXPIRED,
    USE_MISSING.
    """
    if payload.storage is not None:
        device = call.draft.get(device_key(call.sender, payload.storage), Device)
        if device is None or not device.terms.efficiency_ppm:
            return Verdict.UNKNOWN_DEVICE
    uncovered_use = _UncoveredUse(call.draft, call.sender, payload.storage)
    rejections = [
        verdict
        for pick in payload.picks
        if (verdict := _retire(call, pick, payload, uncovered_use)) != 0
    ]
    return min(rejections) if rejections else Verdict.ACCEPTED


def _retire(
    call: Call | DeferredContext, pick: Pick, payload: RetirePayload, uncovered_use: _UncoveredUse
) -> Verdict:
    draft, held = call.draft, bundles_of(call.draft, call.sender, pick.day)
    taken, left = take(held, pick.device, pick.counts)
    if not is_enough(taken, pick.counts):
        return shortage(held, pick)
    retired = uncovered = 0
    for bundle in taken:
        zone = known_zone(call.rules, draft, bundle)
        if is_expired(call.rules, draft, zone, pick.day):
            return Verdict.CERTIFICATES_EXPIRED
        scheme = zone.scheme
        days = [pick.day] if scheme.same_slot else payload.used
        coverage = (_slot_by_slot if scheme.same_slot else _over_days)(
            bundle.counts, scheme.certificate_wh, days, uncovered_use
        )
        retired_part, rest = split(bundle, coverage.counts)
        if rest is not None:
            uncovered += sum(rest.counts)
            left.append(rest)
        if retired_part is None:
            continue
        for day, energies_wh in coverage.covered_wh.items():
            uncovered_use.cover(day, energies_wh)
            _write(call, retired_part, pick.day, day, energies_wh, payload.storage)
        retired += sum(retired_part.counts)
        origin, change = bundle.origin, Change(retired=sum(retired_part.counts))
        add_to_sums(draft, origin.zone, pick.day, origin.technology, change)
    if not retired or (pick.counts and uncovered):
        return Verdict.USE_MISSING
    # Certificates retired for charging stop counting; they count again when the storage's output is
    # certified.
    write = put_unretired if payload.storage is None else put_bundles
    write(draft, call.sender, pick.day, left)
    return Verdict.ACCEPTED


def _slot_by_slot(
    counts: Sequence[int], unit_wh: int, days: list[str], uncovered_use: _UncoveredUse
) -> _Coverage:
    """Cover consumption only in the slots in which the energy was produced."""
    free_wh = pad_to_slots(uncovered_use.of(days[0]), len(counts))
    retirable = [
        count if count * unit_wh <= energy_wh else floor_divide(energy_wh, unit_wh)
        for count, energy_wh in zip(counts, free_wh, strict=True)
    ]
    covered_wh = [count * unit_wh for count in retirable]
    return _Coverage(retirable, {days[0]: pad_to_slots(covered_wh, len(uncovered_use.of(days[0])))})


def _over_days(
    counts: Sequence[int], unit_wh: int, days: list[str], uncovered_use: _UncoveredUse
) -> _Coverage:
    """Cover consumption in the order of days and slots, regardless of production time."""
    days = list(dict.fromkeys(days))
    count_max = floor_divide(sum(sum(uncovered_use.of(day)) for day in days), unit_wh)
    retirable = first_come(count_max, counts)
    energy_wh = sum(retirable) * unit_wh
    covered_wh = {}
    for day in days:
        covered = first_come(energy_wh, uncovered_use.of(day))
        energy_wh -= sum(covered)
        if any(covered):
            covered_wh[day] = covered
    return _Coverage(retirable, covered_wh)


def _write(
    call: Call | DeferredContext,
    bundle: Bundle,
    produced: str,
    day: str,
    energies_wh: list[int],
    storage: str | None,
) -> None:
    """Add retired certificates to the sender's usage statement of a day, as covered consumption."""
    draft = call.draft
    use = draft.require(use_key(call.sender, day), DailyUse)
    retired_wh = use.retired_wh
    if storage is None:
        retired_wh = add_by_slot(retired_wh, energies_wh)
    else:
        _charge(call, storage, day, energies_wh)
    retired = RetiredCertificates(
        produced=produced,
        origin=bundle.origin,
        firsts=bundle.firsts,
        counts=bundle.counts,
        trades=bundle.trades,
        lineage=bundle.lineage,
        storage=storage,
        energy_wh=energies_wh,
    )
    write_use(
        draft,
        call.rules.markets[certified_market(call.rules, draft) or ""],
        call.sender,
        day,
        starts_s=use.starts_s,
        used_wh=use.used_wh,
        retired_wh=retired_wh,
        lines=[UseLine(retired, None)],
    )


def _charge(call: Call | DeferredContext, storage: str, day: str, energies_wh: list[int]) -> None:
    """Record that a storage device was charged with certified energy."""
    register = storage_register(call.draft, call.sender, storage, day)
    if register is not None:
        charged_wh = add_by_slot(register.charged_wh, energies_wh)
        changed = msgspec.structs.replace(register, charged_wh=charged_wh)
        put_register(call.draft, call.sender, day, changed)


def storage_register(draft: Draft, owner: str, storage: str, day: str) -> Registers | None:
    """Return a storage device's charging and discharging readings of a day, or None."""
    measured = draft.get(measured_key(owner, day), MeasuredDay)
    registers = measured.registers if measured is not None else []
    return next(
        (register for register in registers if register.register == f"device/{storage}"), None
    )
