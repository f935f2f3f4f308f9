"""The days of supply for which the community may deduct input VAT, and corrections of them."""

from collections import Counter, defaultdict
from datetime import date
from functools import cache
from itertools import groupby
from typing import TYPE_CHECKING

from gridpact.community.settings import get_status_on
from gridpact.community.views.books.records import sign_of
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.billing.issue_log import MemberDocument
    from gridpact.community.database.period_facts import PeriodFacts
    from gridpact.community.invoicing.types import Document, Line
    from gridpact.community.settings import Settings

TAXED = ("S", "AE")
"""The VAT categories of supplies that are taxed, whether the seller or the buyer owes the VAT."""
Status = str | dict[date, str]


class DeductibleDays:
    """The days on which the community's own sales are taxed, as this was known on any later day.

    The settings may no longer have a period's status, so its invoices decide. A correction counts
    from the date of the invoices that bill it, and so never reaches a locked year.

    Invoices tell nothing about a period without sales, and do not show the day on which a status
    changes within a period. There, the recorded facts decide, and a correction counts from the day
    on which it was made.

    Args:
        documents: the community's own documents, in order of issue.
    """

    def __init__(
        self,
        settings: Settings,
        documents: Sequence[MemberDocument],
        facts: Mapping[str, PeriodFacts],
    ) -> None:
        self._settings, self._facts = settings, facts
        self._periods = {(item.first_day, item.last_day): name for name, _, item in documents}
        self._history: dict[str, dict[date, bool]] = defaultdict(dict)
        self._assumed: dict[str, Status] = {}
        self._trace([item for item in documents if item.document.purpose == "invoice"])
        # All credit notes of a period ask the same questions.
        self._select_recorded = cache(self._select_recorded_days)
        self.list_billed = cache(self._list_billed_days)

    def select(self, period: str, known_on: date) -> frozenset[date]:
        """Return a period's deductible days, as far as they are known on a day."""
        if known_on == date.max and period in self._assumed:
            return self._select_taxed(period, self._assumed[period])
        return self._select_recorded(period, known_on)

    def assume_correction(self, period: str, status: Status) -> None:
        """Add a correction of a period's status that is neither recorded nor billed yet."""
        self._assumed[period] = status

    def list_changes(self, period: str) -> list[date]:
        """Return the days on which a period's deductible days may have changed."""
        facts = self._facts.get(period)
        changes = [*self._history[period], *(facts.replaced_statuses if facts else ())]
        return [*changes, date.max] if period in self._assumed else changes

    def find_period(self, document: Document, line: Line) -> str:
        """Return the period of a row's days, as it was named when they were invoiced."""
        day = line.first_day or document.first_day
        spans = ((document.first_day, document.last_day), *self._periods)
        names = (self._periods[span] for span in spans if span[0] <= day <= span[1])
        return next(names, None) or self._settings.period(day)

    def _list_billed_days(self, period: str) -> list[date]:
        first_day, last_day = self._settings.days_of(period)
        facts = self._facts.get(period)
        return list(days_between(facts.first_day if facts else first_day, last_day))

    def _select_recorded_days(self, period: str, known_on: date) -> frozenset[date]:
        facts, history = self._facts.get(period), self._history[period]
        status = facts.get_own_status(known_on) if facts else self._settings.vat
        starts = [start for start in history if start <= known_on]
        if not starts or self._was_divided(period, known_on):
            return self._select_taxed(period, status)
        return frozenset(self.list_billed(period) if history[max(starts)] else ())

    def _was_divided(self, period: str, known_on: date) -> bool:
        """Return whether a status that was recorded up to a day has taxed only some of the days."""
        if (facts := self._facts.get(period)) is None:
            return False
        earlier = (status for end, status in facts.replaced_statuses.items() if end <= known_on)
        return any(
            0 < len(self._select_taxed(period, status)) < len(self.list_billed(period))
            for status in (*earlier, facts.get_own_status(known_on))
        )

    def _select_taxed(self, period: str, status: Status) -> frozenset[date]:
        rules = self._settings.general_profile.vat
        taxed = {name for name, rule in rules.items() if rule.category in TAXED}
        days = self.list_billed(period)
        return frozenset(day for day in days if get_status_on(status, day) in taxed)

    def _trace(self, invoices: list[MemberDocument]) -> None:
        """Record each period's first status, and each day on which a member's VAT was corrected."""
        net_cents: Counter[tuple[str, str, bool]] = Counter()
        was_taxed: dict[tuple[str, str], bool] = {}
        for day, issued in groupby(invoices, lambda item: item.document.issued):
            billed: dict[str, set[str]] = defaultdict(set)
            for _, member, document in issued:
                for line in document.lines:
                    if line.is_untaxed:
                        continue
                    owner = self.find_period(document, line)
                    is_taxed = line.vat.category in TAXED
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
