"""Select overdue invoices, and write, record and send their reminders."""

from collections import defaultdict
from dataclasses import dataclass
from datetime import datetime, time, timedelta
from typing import TYPE_CHECKING, Literal

from gridpact.community.database.connection import read_database
from gridpact.community.database.reminders import (
    Reminder,
    ReminderItem,
    select_reminders,
)
from gridpact.community.payments.balances import account_items, dues
from gridpact.community.payments.batches import files_for_bank
from gridpact.community.payments.holds import find_named_references
from gridpact.community.payments.statement_balances import read_coverage
from gridpact.community.views.books.entries import list_entries
from gridpact.community.views.books.invoice_list import InvoiceRow, list_invoices

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import date
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.community.views.books.records import Records

FOLDER = "reminders"
LEVEL_MAX = 3
DAYS, DAYS_MAX = 14, 90
"""The usual and the longest time until a reminder's deadline."""
Reason = Literal[
    "direct_debit", "unassigned_payment", "paid_on_account", "deadline_running", "last_level"
]


@dataclass(frozen=True, slots=True)
class ReminderPlan:
    """The reminders that are due on a day."""

    reminders: list[Reminder]
    skipped: list[tuple[InvoiceRow, Reason]]
    """Overdue invoices that get no reminder now."""
    uncovered: set[str]
    """The members with a reminder for an invoice whose last deadline no statement covers."""
    in_gap: set[str]
    """Those of them whose payment may be in a gap between two statements."""


def plan_reminders(office: Office, records: Records, today: date, days: int) -> ReminderPlan:
    """Return one reminder for each member with overdue invoices, payable within `days`."""
    with read_database(office.folder) as db:
        earlier = select_reminders(db)
    last = {item.number: (item.level, letter.due) for letter in earlier for item in letter.items}
    items, skipped = defaultdict(list), []
    coverage, uncovered, in_gap = read_coverage(office), set(), set()
    for row, reason in list_overdue(office, records, today):
        level, due = last.get(row.number, (0, row.due))
        if reason:
            skipped.append((row, reason))
        elif today <= due:
            skipped.append((row, "deadline_running"))
        elif level >= LEVEL_MAX:
            skipped.append((row, "last_level"))
        else:
            items[row.member].append(ReminderItem(row.number, level + 1, row.open_cents))
            if not coverage.covers(row.day, due):
                uncovered.add(row.member)
            if coverage.has_gap_since(row.day):
                in_gap.add(row.member)
    reminders = [
        Reminder(number, member, today, today + timedelta(days), items[member])
        for number, member in enumerate(items, len(earlier) + 1)
    ]
    return ReminderPlan(reminders, skipped, uncovered, in_gap)


def list_overdue(
    office: Office, records: Records, today: date
) -> Iterator[tuple[InvoiceRow, Reason | None]]:
    """Yield each overdue invoice with the reason to withhold its reminder, or with None."""
    overdue = [
        row
        for row in (*list_invoices(office, records, today), *_list_balances(office, records, today))
        if row.state == "overdue" and row.open_cents > 0
    ]
    totals: dict[str, int] = defaultdict(int)
    for row in overdue:
        totals[row.member] += row.open_cents
    unassigned = {
        entry.cents
        for entry in list_entries(records)
        if entry.state in {"unassigned", "possible_duplicate"}
    }
    named = find_named_references(office) if overdue else set()
    # A member who transfers what the next SEPA file collects or sets off would pay twice.
    planned = set()
    if overdue and office.settings.general_profile.sepa and office.settings.sender.iban:
        batches = files_for_bank(office, datetime.combine(today, time())).batches
        planned = {item.reference for batch in batches for item in batch.items}
    # Such money is left beside an overdue invoice only if that is in a seller's name.
    advanced = {
        records.owners[item.reference]
        for item in (account_items(office) if overdue else ())
        if item.balance_type == "payment_on_account" and item.open_cents < 0
    }
    for row in overdue:
        if row.reference in planned:
            yield row, "direct_debit"
        elif row.reference in named or {row.open_cents, totals[row.member]} & unassigned:
            yield row, "unassigned_payment"
        elif row.member in advanced:
            yield row, "paid_on_account"
        else:
            yield row, None


def _list_balances(office: Office, records: Records, today: date) -> Iterator[InvoiceRow]:
    """Yield the overdue shares and opening balances that no invoice will collect, like invoices."""
    for due in dues(office):
        item, cents = due.item, due.cents
        if item.balance_type and due.was_carried and item.due < today:
            member = records.owners[item.reference]
            yield InvoiceRow(
                item.documents[0],
                "invoice",
                *(member, item.member.name, "", item.due, item.due, item.reference),
                *(cents, 0, cents, cents),
                state="overdue",
            )


def path_of(office: Office, reminder: Reminder) -> Path:
    """Return the file of a reminder's letter."""
    return office.folder / name_letter(reminder)


def name_letter(reminder: Reminder) -> str:
    """Return the path of a reminder's letter within the community's folder."""
    return f"{FOLDER}/reminder-{reminder.id:04}.pdf"
