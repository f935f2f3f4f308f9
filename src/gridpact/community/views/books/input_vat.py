"""The periods in which the community deducts the VAT on credit notes, and changes to them."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import replace
from datetime import date
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.settings import get_status_on
from gridpact.community.views.books.records import is_taxed_status, sign_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from gridpact.community.database.period_facts import PeriodFacts
    from gridpact.community.database.write_offs import WriteOffVat
    from gridpact.community.invoicing.types import Document, Line, VatTotal
    from gridpact.community.periods.issue_log import MemberDocument
    from gridpact.community.settings import Settings


class LostDeduction(NamedTuple):
    """A purchase whose VAT becomes a cost on a day; negative if it becomes input VAT again."""

    day: date
    document: Document
    total: VatTotal
    is_reclassified: bool
    """False if the voucher itself is booked without a deduction."""


class Deductions:
    """The right to deduct input VAT by period and day, as the community's own documents show it.

    The settings may no longer have a period's status. A correction counts from the date of the
    invoices that bill it, so it never reaches a locked year. Until a period has invoiced sales, its
    recorded facts decide, and a correction counts from the day on which it was made.
    """

    def __init__(
        self,
        settings: Settings,
        documents: Iterable[MemberDocument],
        write_offs: Iterable[WriteOffVat],
        facts: Mapping[str, PeriodFacts],
    ) -> None:
        self._settings, self._facts = settings, facts
        ordered = sorted(documents, key=lambda item: item.document.issued)
        self._credit_notes = [item for item in ordered if item.document.kind == "self_billed"]
        notes = {item.document.number: item for item in self._credit_notes}
        self._write_offs = [(notes[row.number], row) for row in write_offs if row.number in notes]
        self._periods = {(item.first_day, item.last_day): name for name, _, item in ordered}
        self._history: dict[str, dict[date, bool]] = defaultdict(dict)
        self._trace([item for item in ordered if item.document.purpose == "invoice"])

    def is_allowed(self, period: str, day: date) -> bool:
        """Return whether a period's input VAT is deductible, as far as it is known on a day."""
        history, settings = self._history[period], self._settings
        if starts := [start for start in history if start <= day]:
            return history[max(starts)]
        status = self._facts[period].get_own_status(day) if period in self._facts else settings.vat
        return is_taxed_status(settings, get_status_on(status, settings.days_of(period)[1]))

    def assume_correction(self, period: str, *, is_allowed: bool) -> None:
        """Add a correction of a period's status that no invoice has billed yet."""
        self._history[period][date.max] = is_allowed

    def list_lost(self) -> Iterator[LostDeduction]:
        """Yield all VAT on credit notes and their write-offs that is a cost, and its changes."""
        for period, _, document in self._credit_notes:
            if not (totals := _list_taxed(document)):
                continue
            lines = defaultdict(list)
            for line in document.lines:
                lines[self._find_period(document, line)].append(line)
            parts = {
                other: _list_taxed(replace(document, lines=tuple(own)))
                for other, own in lines.items()
                if other != period
            }
            yield from self._follow(document, document.issued, period, totals, parts)
        for (period, _, document), (day, _, _, total) in self._write_offs:
            yield from self._follow(document, day, period, [total.multiply(-1)], {})

    def sum_reclassified(self) -> int:
        """Return the cents that corrections have turned into a cost; negative if into input VAT."""
        return sum(item.total.vat_cents for item in self.list_lost() if item.is_reclassified)

    def _follow(
        self,
        document: Document,
        start: date,
        period: str,
        totals: list[VatTotal],
        parts: dict[str, list[VatTotal]],
    ) -> Iterator[LostDeduction]:
        """Yield the changes of a purchase, whose `parts` are its rows on other periods' days."""
        lost: Counter[VatTotal] = Counter(() if self.is_allowed(period, start) else totals)
        yield from (LostDeduction(start, document, total, False) for total in lost.elements())
        days = {day for name in (period, *parts) for day in self._list_changes(name)}
        for day in sorted({start} | {day for day in days if day > start}):
            is_allowed = self.is_allowed(period, day)
            before, lost = lost, Counter(() if is_allowed else totals)
            for other, part in parts.items():
                lost.update(dict.fromkeys(part, is_allowed - self.is_allowed(other, day)))
            for total in {**before, **lost}:
                change = lost[total] - before[total]
                for _ in range(abs(change)):
                    yield LostDeduction(day, document, total.multiply(change // abs(change)), True)

    def _list_changes(self, period: str) -> list[date]:
        """Return the days on which a period's right to deduct may have changed."""
        facts = self._facts.get(period)
        return [*self._history[period], *(facts.replaced_statuses if facts else ())]

    def _find_period(self, document: Document, line: Line) -> str:
        """Return the period of a row's days, as it was named when they were invoiced."""
        day = line.first_day or document.first_day
        spans = ((document.first_day, document.last_day), *self._periods)
        names = (self._periods[span] for span in spans if span[0] <= day <= span[1])
        return next(names, None) or self._settings.period(day)

    def _trace(self, invoices: list[MemberDocument]) -> None:
        """Record each period's first status, and each day on which a member's VAT was corrected."""
        net_cents: Counter[tuple[str, str, bool]] = Counter()
        was_taxed: dict[tuple[str, str], bool] = {}
        for day, issued in groupby(invoices, lambda item: item.document.issued):
            billed: dict[str, set[str]] = defaultdict(set)
            for _, member, document in issued:
                for line in document.lines:
                    if line.adjustment and line.adjustment.is_untaxed:
                        continue
                    owner = self._find_period(document, line)
                    is_taxed = line.vat.category in ("S", "AE")
                    net_cents[owner, member, is_taxed] += sign_of(document) * line.net_cents
                    if not document.cancels:
                        billed[owner].add(member)
            for period, members in billed.items():
                taxed = {
                    (period, member): bool(net_cents[period, member, True])
                    for member in members
                    # Amounts that were taken back in full tell nothing about the status.
                    if net_cents[period, member, True] or net_cents[period, member, False]
                }
                is_changed = any(was_taxed.get(key, value) != value for key, value in taxed.items())
                if is_changed or (taxed and not self._history[period]):
                    self._history[period][day] = any(taxed.values())
                was_taxed |= taxed


def _list_taxed(document: Document) -> list[VatTotal]:
    totals = (total for total in document.vat_totals if total.vat.category in ("S", "AE"))
    return [total.multiply(sign_of(document)) for total in totals]
