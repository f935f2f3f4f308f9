"""Actions that write and send reminders for overdue invoices."""

from collections.abc import Collection
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.actions.payments.bank import OUTDATED
from gridpact.community.actions.payments.reminder_letters import issue_reminders, send_reminders
from gridpact.community.actions.types import (
    Action,
    ActionOutcome,
    DirectAction,
    Plan,
    Session,
    compute_digest,
)
from gridpact.community.billing.issue_log import require_payable
from gridpact.community.database.reminders import Reminder
from gridpact.community.findings import Finding, Level
from gridpact.community.mail.server.failures import MailFailure
from gridpact.community.payments.diverted_transfers import ask_about_transfers, find_diverted_payers
from gridpact.community.payments.holds import find_suggested_members
from gridpact.community.payments.ledger_balances import sum_foreign_bookings
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.statement_balances import read_coverage
from gridpact.community.views.backups.office_copy import REMINDERS, is_copy_required, require_copied
from gridpact.community.views.billing.checks import check_statements
from gridpact.community.views.books.records import Records, read_records
from gridpact.community.views.payments.reminders import (
    DAYS,
    DAYS_MAX,
    Reason,
    list_overdue,
    plan_reminders,
)
from gridpact.community.views.questions import select_open
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office
    from gridpact.community.views.books.invoice_list import InvoiceRow

SkipReason = Reason | Literal["may_have_paid", "missing_statement"]
REASONS: dict[SkipReason, Message] = {
    "direct_debit": Message("The next SEPA file collects it or sets it off."),
    "unassigned_payment": Message(
        "An unmatched payment names this invoice or has its amount. Match it first."
    ),
    "paid_on_account": Message(
        "The member has paid on account, which settles no seller's invoice by itself. Assign that "
        "bank entry again, to the member and to every invoice that it should pay."
    ),
    "may_have_paid": Message("A bank entry seems to be this member's payment. Check it first."),
    "missing_statement": Message("Its payment may be in a missing bank statement."),
    "deadline_running": Message("The deadline of its last reminder has not passed."),
    "last_level": Message("It has had its final reminder."),
}


class Reminders(NamedTuple):
    """The reminders to write, and the overdue invoices that get none."""

    records: Records
    letters: list[Reminder]
    skipped: list[tuple[InvoiceRow, SkipReason]]


def identify_reminder(reminder: Reminder) -> str:
    """Return a digest of a reminder's invoices, levels and amounts, by which it is selected."""
    return compute_digest((reminder.member, reminder.items))


def describe_uncovered(office: Office, count: int) -> Message:
    """Say that some members may have paid, because no statement covers their deadline."""
    last_day = read_coverage(office).last_day
    return Message(
        "{count} member may have paid, because no bank statement covers the due date. {extent} "
        "Import the missing statements before you send the reminder.",
        "{count} members may have paid, because no bank statement covers the due date. {extent} "
        "Import the missing statements before you send the reminders.",
        count=count,
        extent=describe_extent(last_day),
    )


def describe_extent(last_day: date | None) -> Message:
    """Say how far the imported statements reach."""
    if last_day is None:
        return Message("No statement is imported yet.")
    return Message("The imported statements end on {day}.", day=last_day)


@dataclass(frozen=True)
class Remind(Action[Reminders, list[Reminder]]):
    """Write and record a reminder for each member with overdue invoices."""

    days: int = DAYS
    """The number of days until the new deadline."""
    selected: Collection[str] | None = None
    """The `identify_reminder` of each letter. By default, those who may have paid get none."""
    name = "remind"
    hands_out_files = True
    waits_for_copy = True
    title = Message("Writing reminders")
    outdated = OUTDATED

    def plan(self, office: Office, today: date) -> Plan[Reminders]:
        """Select the reminders."""
        if not 1 <= self.days <= DAYS_MAX:
            text = Message("Enter a number from 1 to {limit}.", limit=DAYS_MAX)
            raise InputError([Problem("days", text)])
        records = read_records(office)
        due = plan_reminders(office, records, today, self.days)
        likely = {*find_suggested_members(Reconciliation(office)), *find_diverted_payers(office)}
        payers = likely | due.in_gap | sum_foreign_bookings(office).keys()
        if self.selected is None:
            chosen = [item for item in due.reminders if item.member not in payers]
        else:
            chosen = [item for item in due.reminders if identify_reminder(item) in self.selected]
            if len(chosen) != len(set(self.selected)):
                raise InputError([Problem("", OUTDATED)])
        require_payable(office, (item.number for letter in chosen for item in letter.items))
        withheld = payers - {item.member for item in chosen}
        numbers = {
            item.number
            for letter in due.reminders
            if letter.member in withheld
            for item in letter.items
        }
        skipped: list[tuple[InvoiceRow, SkipReason]] = list(due.skipped)
        rows = [row for row, _ in list_overdue(office, records, today)] if numbers else []
        skipped += [
            (row, "may_have_paid" if row.member in likely else "missing_statement")
            for row in rows
            if row.number in numbers
        ]
        # Reminders are numbered without gaps.
        letters = [replace(item, id=due.reminders[0].id + n) for n, item in enumerate(chosen)]
        findings = [
            Finding(
                reason,
                Level.NOTE,
                Message(
                    "Skipped {number} of {name}: {reason}",
                    number=row.number,
                    name=row.name,
                    reason=REASONS[reason],
                ),
            )
            for row, reason in skipped
        ]
        # The letters that a gap puts in doubt are withheld, so there is nothing to confirm.
        findings += (replace(item, level=Level.WARNING) for item in check_statements(office))
        members = {letter.member for letter in due.reminders}
        references = {name for name, member in records.owners.items() if member in members}
        transfers = select_open(office, ask_about_transfers(office, references))
        findings += (replace(item.finding, level=Level.WARNING) for item in transfers)
        # Scripts have always got these letters, so they are written with a warning.
        if count := sum(letter.member in due.uncovered for letter in letters):
            text = describe_uncovered(office, count)
            findings.append(Finding("statement_needed", Level.WARNING, text))
        preview = Reminders(records, letters, skipped)
        return Plan(preview, findings, compute_digest(letters), needs_key=False)

    def apply(self, session: Session, preview: Reminders) -> ActionOutcome[list[Reminder]]:
        """Write the letters."""
        issue_reminders(session.office, preview.records, preview.letters)
        summary = Message(
            "{count} reminder is ready to print.",
            "{count} reminders are ready to print.",
            count=len(preview.letters),
        )
        return ActionOutcome(preview.letters, summary, is_idle=not preview.letters)


@dataclass(frozen=True)
class SendReminders(DirectAction[list[tuple[Reminder, MailFailure | None]]]):
    """E-mail recorded reminders. The result has each with its failure, if any."""

    ids: Collection[int] | None = None
    """The reminders to send; by default all that are unsent and still accurate."""
    name = "send-reminders"
    hands_out_files = True
    needs_key = False
    title = Message("Send reminders")

    def apply(
        self, session: Session, preview: None
    ) -> ActionOutcome[list[tuple[Reminder, MailFailure | None]]]:
        """Send the letters."""
        office, password = session.office, session.read_mail_password()
        if is_copy_required(office.folder):
            require_copied(office.folder, office.folder.glob(REMINDERS))
        records, results = read_records(office), []
        for result in send_reminders(office, records, password, session.today, self.ids):
            results.append(result)
            session.progress(len(results), len(self.ids or ()))
        findings = [
            failure.to_finding(records.parties[reminder.member].name)
            for reminder, failure in results
            if failure
        ]
        count = len(results) - len(findings)
        summary = Message("{count} reminder was sent.", "{count} reminders were sent.", count=count)
        return ActionOutcome(results, summary, findings, is_idle=not results)
