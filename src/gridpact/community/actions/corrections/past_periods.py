"""Actions on the past: correcting an invoiced period's facts, and locking a finished year."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Any

from gridpact.community.actions.billing.accepted_timeline import accept_corrected_values
from gridpact.community.actions.billing.issuance.period_facts import store_inferred_facts
from gridpact.community.actions.corrections.differences import (
    apply_correction,
    check_plan,
    hash_differences,
)
from gridpact.community.actions.payments.bookings import list_unmatched
from gridpact.community.actions.payments.reminders import describe_extent
from gridpact.community.actions.settings.settings_file import settle_outdated_days
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.backups.restore import require_confirmed_restore
from gridpact.community.billing.issue_log import read_closed_bills, require_issued
from gridpact.community.database.connection import write_database
from gridpact.community.database.journal import Account
from gridpact.community.database.year_lock import read_locked_year, save_locked_year
from gridpact.community.facts.base import Difference
from gridpact.community.facts.differences import list_differences
from gridpact.community.facts.kinds import require_agreed_settings
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office, command_line
from gridpact.community.payments.statement_balances import read_coverage
from gridpact.community.views.books.cash_report import compute_cash_report
from gridpact.community.views.books.cash_tables import describe_comparison
from gridpact.community.views.books.entry_checks import check_entry_vat
from gridpact.community.views.books.records import read_records
from gridpact.community.views.corrections.plan import CorrectionPlan, plan_correction
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, verbatim
from gridpact.energy.tables.calendar import FIRST_DATE


@dataclass(frozen=True)
class CorrectPeriod(Action[CorrectionPlan, list[Difference[Any]]]):
    """Bill a settled or invoiced period by the present prices, fees or VAT statuses."""

    period: str
    facts: Sequence[str]
    """Any of `prices`, `tariff:NAME`, `fees`, `vat` for the community's status, `vat:ID` for a
    member's, `group:ID` for its fee group, and `member:ID` for its points on ended days."""
    name = "correct"
    finishes_first = True

    @property
    def title(self) -> Message:
        return Message("Correcting {period}", period=self.period)

    def plan(self, office: Office, today: date) -> Plan[CorrectionPlan]:
        """List the amount that changes for each member."""
        require_confirmed_restore(office)
        require_issued(office)
        office.settings.days_of(self.period)  # This rejects an invalid name.
        require_agreed_settings(office, self.period, self.facts)
        chosen = self._choose(list_differences(get_mode(office).read_facts(), self.period))
        plan = plan_correction(office, {self.period: chosen}, today)
        findings = check_plan(office, plan)
        if plan.missing:
            command = command_line("row add", office.folder, "MEMBER", "TEXT")
            text = verbatim(
                f"Some amounts for ended days are left out. Bill them with `{command}`."
            ).in_browser(
                Message("Some amounts for ended days are left out. Bill them with manual rows.")
            )
            missing = (item.describe() for item in plan.missing)
            findings.append(Finding("days_ended", Level.CONFIRM, text))
            findings += list_findings("manual_row_needed", Level.NOTE, missing)
        digest = compute_digest([hash_differences(plan), *map(str, findings)])
        return Plan(plan, findings, digest, needs_key=bool(plan.enrolment or plan.settlement))

    def apply(
        self, session: Session, preview: CorrectionPlan
    ) -> ActionOutcome[list[Difference[Any]]]:
        """Store the facts, and settle the days again."""
        office = session.office
        apply_correction(session, preview)
        accept_corrected_values(office, self.period, self.facts, session.author, session.today)
        if preview.tariffs:  # An undated tariff now holds for unbilled days too.
            settle_outdated_days(office, session.key, session.progress)
        summary = Message(
            "{period} is corrected: {facts}. The next documents bill the difference.",
            period=self.period,
            facts=", ".join(self.facts),
        )
        if not office.settings.bills_period(self.period):
            summary = Message(
                "{period} is corrected. It is before the first billed day, so nothing is billed.",
                period=self.period,
            )
        return ActionOutcome(list(preview.differences[self.period]), summary)

    def _choose(self, differences: list[Difference[Any]]) -> list[Difference[Any]]:
        known = [item.fact for item in differences]
        if self.facts and set(self.facts) <= set(known):
            return [item for item in differences if item.fact in self.facts]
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
            findings += self._check_bank(office)
            findings += check_entry_vat(office, self.year)
        return Plan(None, findings, needs_key=False)

    def _check_bank(self, office: Office) -> Iterator[Finding]:
        records = read_records(office)
        accounts = compute_cash_report(office, records, self.year).accounts
        for check in accounts:
            if check.difference_cents:
                text = describe_comparison(check, self.year, office.settings.currency)
                yield Finding("balance_differs", Level.WARNING, text)
        last_day = read_coverage(office).last_day
        if last_day is None:  # Before the first document, no payment can be missing.
            is_covered = all(
                item.document.issued.year > self.year for item in records.documents.values()
            )
        else:
            is_covered = last_day >= date(self.year, 12, 31)
        # An entered balance does as well, because the table of a quiet account ends early.
        checked = [item.is_closing_checked for item in accounts if item.account is Account.BANK]
        if not (is_covered or (checked and all(checked))):
            text = Message(
                "{extent} A locked year takes no more entries, so import the statements up to the "
                "end of {year} first.",
                extent=describe_extent(last_day),
                year=str(self.year),
            )
            yield Finding("statement_needed", Level.CONFIRM, text)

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
