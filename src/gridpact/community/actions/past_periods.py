"""Actions on the past: correcting an invoiced period's facts, and locking a finished year."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.actions.bookings import list_unmatched
from gridpact.community.actions.correction_checks import check_correction
from gridpact.community.actions.corrections import corrections
from gridpact.community.actions.issuance.period_facts import (
    describe_unsplittable,
    store_inferred_facts,
)
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.database.connection import write_database
from gridpact.community.database.period_facts import FEES, PRICES, PeriodFacts, save_period_facts
from gridpact.community.database.year_lock import read_locked_year, save_locked_year
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.governance.fee_checks import require_agreed_fees
from gridpact.community.membership.directory import read_people
from gridpact.community.modes.lookup import get_mode
from gridpact.community.periods.differences import (
    Difference,
    adopt_settings,
    list_days_to_reprice,
    list_differences,
    name_vat_fact,
)
from gridpact.community.periods.issue_log import read_closed_bills, require_issued
from gridpact.community.periods.office_rows import OfficeRows
from gridpact.community.readings.day_prices import PriceRule
from gridpact.community.readings.settlement import plan_settlement
from gridpact.community.readings.staleness import describe_waiting_days
from gridpact.community.restore import require_confirmed_restore
from gridpact.community.views.books.cash_report import compute_cash_report
from gridpact.community.views.books.cash_tables import describe_comparison
from gridpact.community.views.books.records import read_records
from gridpact.community.views.corrections import compare_ended_prices, iterate_adjustments
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT, floor_divide
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import date

    from gridpact.community.office import Office, Task
    from gridpact.community.periods.facts import BillingFacts


class PeriodCorrection(NamedTuple):
    """The changes that correcting a period makes."""

    differences: list[Difference]
    facts: PeriodFacts | None
    """The period's new facts; None if it is not closed."""
    tasks: list[Task]


@dataclass(frozen=True)
class CorrectPeriod(Action[PeriodCorrection, list[Difference]]):
    """Bill a settled or invoiced period by the present prices, fees or VAT statuses."""

    period: str
    facts: Sequence[str]
    """Any of `prices`, `fees`, `vat` for the community's status, and `vat:ID` for a member's."""
    name = "correct"
    finishes_first = True

    @property
    def title(self) -> Message:
        return Message("Correcting {period}", period=self.period)

    def plan(self, office: Office, today: date) -> Plan[PeriodCorrection]:
        """List the amount that changes for each member."""
        require_confirmed_restore(office)
        require_issued(office)
        office.settings.days_of(self.period)  # This rejects an invalid name.
        if FEES in self.facts:
            require_agreed_fees(office, self.period)
        facts = get_mode(office).read_facts()
        chosen = self._choose(office, list_differences(facts, self.period))
        tasks, findings = self._plan_prices(office) if PRICES in self.facts else ([], [])
        corrected = None
        if self.period in facts.closed:
            corrected = adopt_settings(facts, self.period, self.facts, today)
            after = get_mode(office).read_facts()
            after.changed[self.period] = corrected
            findings += [*_compare_amounts(facts, after), *self._check_rows(after)]
            findings += check_correction(facts, self.period, self.facts)
        digest = compute_digest(
            [[item.fact, item.present] for item in chosen] + [list(map(str, findings))]
        )
        return Plan(
            PeriodCorrection(chosen, corrected, tasks), findings, digest, needs_key=bool(tasks)
        )

    def apply(self, session: Session, preview: PeriodCorrection) -> ActionOutcome[list[Difference]]:
        """Store the facts, and settle the days again."""
        office = session.office
        if preview.facts is not None:
            with write_database(office.folder) as db:
                save_period_facts(db, {self.period: preview.facts})
        if preview.tasks:
            office.write(preview.tasks, session.key, session.progress)
        summary = Message(
            "{period} is corrected: {facts}. The next documents bill the difference.",
            period=self.period,
            facts=", ".join(self.facts),
        )
        return ActionOutcome(preview.differences, summary)

    def _choose(self, office: Office, differences: list[Difference]) -> list[Difference]:
        known = [item.fact for item in differences]
        if self.facts and set(self.facts) <= set(known):
            return [item for item in differences if item.fact in self.facts]
        if PRICES in set(self.facts) - set(known) and (
            findings := compare_ended_prices(office, self.period).list_findings()
        ):
            raise InputError([Problem(self.period, item.message, item.code) for item in findings])
        unknown = ", ".join(name for name in self.facts if name not in known) or "''"
        text = (
            Message(
                "{facts} is not among the differences of this period. Choose from: {known}.",
                facts=unknown,
                known=", ".join(known),
            )
            if known
            else Message(
                "No setting differs from those of this period. First enter the right value in the "
                "settings or the member table."
            )
        )
        raise InputError([Problem(self.period, text)])

    def _plan_prices(self, office: Office) -> tuple[list[Task], list[Finding]]:
        people, days = read_people(office.folder), list_days_to_reprice(office, self.period)
        tasks, waiting = plan_settlement(office, people, days, {}, PriceRule(office, [self.period]))
        amounts = (item.describe() for item in corrections(office, people, tasks))
        findings = [
            *list_findings("correction", Level.NOTE, amounts),
            *list_findings("waiting_days", Level.CONFIRM, describe_waiting_days(waiting)),
            *compare_ended_prices(office, self.period).list_findings(),
        ]
        return tasks, findings

    def _check_rows(self, facts: BillingFacts) -> Iterator[Finding]:
        rows = OfficeRows(facts)
        numbers = {
            item.document.number
            for series in facts.lines
            if name_vat_fact(series.parties[0]) in self.facts and facts.has_parties(series)
            for item in rows.list_unsplittable(series, self.period)
        }
        if numbers:
            yield Finding("replacement_needed", Level.CONFIRM, describe_unsplittable(numbers))


def _compare_amounts(before: BillingFacts, after: BillingFacts) -> Iterator[Finding]:
    """Yield the change of each member's fees and VAT."""
    owed_nano: Counter[str] = Counter()
    for sign, facts in ((-1, before), (1, after)):
        for series, row in iterate_adjustments(facts):
            gross_nano = floor_divide(row.amount_nano * (1000 + row.vat.rate_permille), 1000)
            owed_nano[series.member] += sign * (
                gross_nano if series.kind == "invoice" else -gross_nano
            )
    for member, nano in owed_nano.items():
        if 2 * abs(nano) >= NANO_PER_CENT:
            name, amount = (
                after.people[member].member.name,
                Money(abs(nano), after.office.settings.currency),
            )
            text = (
                Message(
                    "{name} owes {amount} in fees and VAT on the next document.",
                    name=name,
                    amount=amount,
                )
                if nano > 0
                else Message(
                    "{name} gets {amount} in fees and VAT on the next document.",
                    name=name,
                    amount=amount,
                )
            )
            yield Finding("correction", Level.NOTE, text)


@dataclass(frozen=True)
class LockYear(Action[None, None]):
    """Lock a year and all earlier ones against entries, or unlock it and all later ones."""

    year: int
    is_locked: bool = True
    name = "lock"

    @property
    def title(self) -> Message:
        year = str(self.year)
        return (
            Message("Locking {year}", year=year)
            if self.is_locked
            else Message("Unlocking {year}", year=year)
        )

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Check that the year is over, and that its bank entries are booked."""
        year, text = str(self.year), None
        if not FIRST_DATE.year <= self.year < today.year:
            text = Message("{year} is not a finished year. Choose an earlier one.", year=year)
        elif self.is_locked == (self.year <= read_locked_year(office.folder)):
            text = (
                Message("{year} is locked already.", year=year)
                if self.is_locked
                else Message("{year} is not locked.", year=year)
            )
        if text:
            raise InputError([Problem("year", text)])
        findings = []
        unmatched = [
            item for item in list_unmatched(office) if item.entry.row.day.year <= self.year
        ]
        if self.is_locked and unmatched:
            text = Message(
                "{count} bank entry is unmatched, and cannot be booked in a locked year.",
                "{count} bank entries are unmatched, and cannot be booked in a locked year.",
                count=len(unmatched),
            )
            findings.append(Finding("unmatched_entries", Level.CONFIRM, text))
        if self.is_locked:
            findings += [
                Finding(
                    "balance_differs",
                    Level.WARNING,
                    describe_comparison(check, self.year, office.settings.currency),
                )
                for check in compute_cash_report(office, read_records(office), self.year).accounts
                if check.difference_cents
            ]
        return Plan(None, findings, needs_key=False)

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Store the lock."""
        # Inferred facts follow the settings, which must no longer change this year's books.
        store_inferred_facts(session.office, read_closed_bills(session.office))
        with write_database(session.office.folder) as db:
            save_locked_year(db, self.year if self.is_locked else self.year - 1)
        year = str(self.year)
        if self.is_locked:
            return ActionOutcome(
                None, Message("The books are locked up to the end of {year}.", year=year)
            )
        return ActionOutcome(
            None, Message("The books are open from the start of {year}.", year=year)
        )
