"""Find out what the issuer has to report of energy that another register has certified."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from gridpact.core.model.certificates import Device, FinalSlots, MeasuredDay
from gridpact.ledger.certificates.corrections import elsewhere_wh
from gridpact.ledger.certificates.devices import LOAD, devices_by_owner
from gridpact.ledger.certificates.keys import final_slots_key, measured_key
from gridpact.ledger.certificates.measurements import register_of
from gridpact.ledger.certificates.transactions import OfficialPayload, ReportOfficial
from gridpact.ledger.certificates.zones import certified_market, require_zone
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.interfaces import Rules


class Periods:
    """Times of one device for which there are certificates.

    Args:
        periods: (start, end) in seconds; they may overlap.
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
        """End of the last one."""
        return self._ends_s[-1]

    def meet(self, start_s: int, end_s: int) -> bool:
        """Tell whether any of them overlaps a slot.

        >>> periods = Periods([(0, 900), (1_800, 2_700)])
        >>> periods.meet(900, 1_800), periods.meet(900, 1_801)
        (False, True)
        """
        last = bisect_left(self._starts_s, end_s) - 1
        return last >= 0 and self._ends_s[last] > start_s


class Report(NamedTuple):
    """What an issuer has to sign."""

    issuer: str
    body: ReportOfficial
    payload: OfficialPayload


@dataclass(slots=True)
class Findings:
    """What a file of another register means for a ledger."""

    reports: list[Report] = field(default_factory=list)
    known: list[str] = field(default_factory=list)
    """Devices that are registered here."""
    unknown: list[str] = field(default_factory=list)
    waiting: list[str] = field(default_factory=list)
    """Devices with periods that go on after the last final slot."""


class _Day(NamedTuple):
    name: str
    slots: list[tuple[int, int]]
    """(start, end) in the order in which they became final."""


def official_energy(rules: Rules, draft: Draft, certified: Mapping[str, Periods]) -> Findings:
    """Find the energy of final slots that has certificates elsewhere and is not reported yet.

    A slot that a period overlaps counts as a whole: its energy is certified there or here.
    """
    days = _final_days(rules, draft)
    last_s = max((end_s for day in days for _, end_s in day.slots), default=0)
    devices = {
        name: (owner, device)
        for owner, mine in devices_by_owner(draft).items()
        for name, device in mine.items()
        if device.terms.technology != LOAD
    }
    found = Findings()
    for name, periods in sorted(certified.items()):
        if name not in devices:
            found.unknown.append(name)
            continue
        found.known.append(name)
        if periods.end_s > last_s:
            found.waiting.append(name)
        owner, device = devices[name]
        issuer = require_zone(rules, draft, device.terms.zone).issuer
        for day in days:
            slots = [n for n, slot in enumerate(day.slots) if periods.meet(*slot)]
            if slots and _is_new(draft, owner, name, device, day.name, slots):
                body = ReportOfficial(device.terms.zone, day.name, 0)
                found.reports.append(Report(issuer, body, OfficialPayload(name, slots)))
    return found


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
        for key in sorted(draft.state.entries)
        if market is not None and key.startswith(prefix)
    ]


def _is_new(
    draft: Draft, owner: str, name: str, device: Device, day: str, slots: list[int]
) -> bool:
    """Tell whether a report of these slots would change anything."""
    measured = draft.get(measured_key(owner, day), MeasuredDay)
    return any(
        seen.register == register_of(name, device)
        and elsewhere_wh(seen, slots) != seen.elsewhere_wh
        for seen in (measured.registers if measured is not None else ())
    )
