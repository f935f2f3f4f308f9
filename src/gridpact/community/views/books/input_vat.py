"""The periods in which the community deducts the VAT on credit notes, and changes to them."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import replace
from datetime import date
from itertools import groupby
from typing import TYPE_CHECKING

from gridpact.community.views.books.records import charges_vat, sign_of

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.community.invoicing.types import Document, Line
    from gridpact.community.periods.issue_log import MemberDocument
    from gridpact.community.settings import Settings


class Deductions:
    """The right to deduct input VAT by period and day, as the community's own documents show it.

    The settings may no longer have a period's status. A correction counts from the date of the
    invoices that bill it, so it never reaches a locked year.
    """

    def __init__(self, settings: Settings, documents: Iterable[MemberDocument]) -> None:
        self._settings = settings
        ordered = sorted(documents, key=lambda item: item.document.issued)
        self._credit_notes = [item for item in ordered if item.document.kind == "self_billed"]
        self._history: dict[str, dict[date, bool]] = defaultdict(dict)
        self._trace([item for item in ordered if item.document.purpose == "invoice"])

    def is_allowed(self, period: str, day: date) -> bool:
        """Return whether a period's input VAT is deductible, as far as it is known on a day."""
        if not (history := self._history.get(period)):
            return charges_vat(self._settings, self._settings.days_of(period)[1])
        return history[max((start for start in history if start <= day), default=min(history))]

    def sum_by_period(self, day: date, planned: Iterable[str] = ()) -> Counter[str]:
        """Return the cents of VAT on credit notes up to a day, by the period that decides on it.

        That is the document's period, except for rows on the days of a corrected period.

        Args:
            planned: the periods that are about to be corrected.
        """
        corrected = set(planned) | {
            period
            for period, history in self._history.items()
            if len({value for start, value in history.items() if start <= day}) > 1
        }
        cents: Counter[str] = Counter()
        for period, _, document in self._credit_notes:
            if document.issued > day:
                break
            rest_cents = _sum_vat(document)
            for other in corrected - {period}:
                lines = (x for x in document.lines if self._find_period(document, x) == other)
                part_cents = _sum_vat(replace(document, lines=tuple(lines)))
                cents[other] += part_cents
                rest_cents -= part_cents
            cents[period] += rest_cents
        return cents

    def sum_non_deductible(self, day: date) -> int:
        """Return the cents of VAT on all credit notes up to a day that are a cost on that day."""
        amounts = self.sum_by_period(day).items()
        return sum(cents for period, cents in amounts if not self.is_allowed(period, day))

    def sum_reclassified(self) -> int:
        """Return the cents that corrections have turned into a cost; negative if into input VAT."""
        return self.sum_non_deductible(date.max) - sum(
            _sum_vat(document)
            for period, _, document in self._credit_notes
            if not self.is_allowed(period, document.issued)
        )

    def _find_period(self, document: Document, line: Line) -> str:
        return self._settings.period(line.first_day or document.first_day)

    def _trace(self, invoices: list[MemberDocument]) -> None:
        """Record each period's first status, and each day on which a member's VAT was corrected."""
        net_cents: Counter[tuple[str, str, bool]] = Counter()
        was_taxed: dict[tuple[str, str], bool] = {}
        for day, issued in groupby(invoices, lambda item: item.document.issued):
            billed: dict[str, set[str]] = defaultdict(set)
            for period, member, document in issued:
                for line in document.lines:
                    if not (line.adjustment and line.adjustment.period not in ("", period)):
                        history = self._history[period]
                        if min(history, default=day) == day:
                            history[day] = history.get(day, False) or line.vat.category == "S"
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
                if any(was_taxed.get(key, value) != value for key, value in taxed.items()):
                    self._history[period][day] = any(taxed.values())
                was_taxed |= taxed


def _sum_vat(document: Document) -> int:
    return sign_of(document) * (document.total_cents - document.net_cents)
