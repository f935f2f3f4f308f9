"""Detection of energy that an external registry has certified and the issuer must report."""

from bisect import bisect_left
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from gridpact.core.model.certificates import Device, FinalSlots, MeasuredDay
from gridpact.ledger.certificates.corrections import elsewhere_wh
from gridpact.ledger.certificates.devices import LOAD, devices_by_owner, is_certifiable
from gridpact.ledger.certificates.keys import final_slots_key, measured_key
from gridpact.ledger.certificates.measurements import register_of
from gridpact.ledger.certificates.transactions import OfficialPayload, ReportOfficial
from gridpact.ledger.certificates.zones import certified_market, require_zone
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.interfaces import Rules


class Periods:
    """The periods in which a device's output has external certificates.

    Args:
        periods: pairs of start and end in Unix seconds, which may overlap.
    """

    def __init__(self, periods: Iterable[tuple[int, int]]) -> None:
        self._starts_s: list[int] = []
        self._ends_s: list[int] = []
        for start_s, end_s in sorted(periods):
            if self._ends_s and start_s <= self._ends_s[-1]:
                self._ends_s[-1] = max(end_s, self._ends_s[-1])
            else:
                self._starts_s.append(start_s)
                self._ends_s.append(end_s)

    @property
    def end_s(self) -> int:
        """End of the last period."""
        return self._ends_s[-1]

    def meet(self, start_s: int, end_s: int) -> bool:
        """Return whether any period overlaps the interval from `start_s` to `end_s`.

        >>> periods = Periods([(0, 900), (1_800, 2_700)])
        >>> periods.meet(900, 1_800), periods.meet(900, 1_801)
        (False, True)
        """
        last = bisect_left(self._starts_s, end_s) - 1
        return last >= 0 and self._ends_s[last] > start_s


class Report(NamedTuple):
    """A `ReportOfficial` transaction for the issuer to sign."""

    issuer: str
    body: ReportOfficial
    payload: OfficialPayload


@dataclass(slots=True)
class Findings:
    """The result of comparing an external registry's file with the ledger."""

    reports: list[Report] = field(default_factory=list)
    known: list[str] = field(default_factory=list)
    """Devices that are registered on this ledger."""
    unknown: list[str] = field(default_factory=list)
    waiting: list[str] = field(default_factory=list)
    """Devices with periods that extend beyond the last final slot."""


class _Day(NamedTuple):
    name: str
    slots: list[tuple[int, int]]
    """Start and end of each slot, in the order in which the slots became final."""


def official_energy(rules: Rules, draft: Draft, certified: Mapping[str, Periods]) -> Findings:
    """Find externally certified energy of final slots that has not been reported yet.

    A slot that overlaps a period counts in full, so that no energy is certified in both registries.
    """
    days = _final_days(rules, draft)
    last_s = max((end_s for day in days for _, end_s in day.slots), default=0)
    devices = {
        name: (owner, device)
        for owner, owned in devices_by_owner(draft).items()
        for name, device in owned.items()
        if device.terms.technology != LOAD
    }
    findings = Findings()
    for name, periods in sorted(certified.items()):
        if name not in devices:
            findings.unknown.append(name)
            continue
        findings.known.append(name)
        if periods.end_s > last_s:
            findings.waiting.append(name)
        owner, device = devices[name]
        issuer = require_zone(rules, draft, device.terms.zone).issuer
        for day in days:
            slots = [n for n, slot in enumerate(day.slots) if periods.meet(*slot)]
            if slots and _is_new(draft, owner, name, device, day.name, slots):
                body = ReportOfficial(device.terms.zone, day.name, 0)
                findings.reports.append(Report(issuer, body, OfficialPayload(name, slots)))
    return findings


def _final_days(rules: Rules, draft: Draft) -> list[_Day]:
    market = certified_market(rules, draft)
    prefix = final_slots_key("")
    return [
        _Day(
            key.removeprefix(prefix),
            [
                (start_s, end_of_slot_s(draft, rules.markets[market], start_s))
                for start_s in draft.require(key, FinalSlots).starts_s
            ],
        )
        for key in draft.state.entries.list_keys(prefix)
        if market is not None
    ]


def _is_new(
    draft: Draft, owner: str, name: str, device: Device, day: str, slots: list[int]
) -> bool:
    """Return whether a device has output in these slots not yet marked as externally certified."""
    measured = draft.get(measured_key(owner, day), MeasuredDay)
    return is_certifiable(draft, owner, device, day) and any(
        register.register == register_of(name, device)
        and elsewhere_wh(register, slots) != register.elsewhere_wh
        for register in (measured.registers if measured is not None else ())
    )
