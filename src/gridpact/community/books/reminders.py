"""Select overdue invoices, and write, record and send their reminders."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, replace
from datetime import datetime, time, timedelta
from typing import TYPE_CHECKING, Literal

from gridpact.community.books.entries import list_entries
from gridpact.community.books.invoice_list import list_invoices
from gridpact.community.books.letters import compose_reminder, name_reminder
from gridpact.community.books.pdf import write_pdf
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.reminders import (
    Reminder,
    ReminderItem,
    insert_reminder,
    select_reminders,
    update_mail_state,
)
from gridpact.community.payments.balances import booked_until
from gridpact.community.payments.batches import files_for_bank
from gridpact.community.periods.mail import address_of, send_text
from gridpact.community.restore import require_confirmed_restore
from gridpact.core.errors import InputError
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically
from gridpact.core.text.translation import Translator

if TYPE_CHECKING:
    from collections.abc import Container, Iterator
    from datetime import date
    from pathlib import Path

    from gridpact.community.books.invoice_list import InvoiceRow
    from gridpact.community.books.records import Records
    from gridpact.community.database.reminders import MailState
    from gridpact.community.office import Office

FOLDER = "reminders"
LEVEL_MAX = 3
DAYS, DAYS_MAX = 14, 90
"""The usual and the longest time until a reminder's deadline."""
Reason = Literal["direct_debit", "unassigned_payment", "deadline_running", "last_level"]


@dataclass(frozen=True, slots=True)
class ReminderPlan:
    """The reminders that are due on a day."""

    reminders: list[Reminder]
    skipped: list[tuple[InvoiceRow, Reason]]
    """Overdue invoices that get no reminder now."""


def plan_reminders(office: Office, records: Records, today: date, days: int) -> ReminderPlan:
    """Return one reminder for each member with overdue invoices, payable within `days`."""
    with read_database(office.folder) as db:
        earlier = select_reminders(db)
    last = {item.number: (item.level, letter.due) for letter in earlier for item in letter.items}
    items, skipped = defaultdict(list), []
    for row, reason in _list_overdue(office, records, today):
        level, due = last.get(row.number, (0, row.due))
        if reason:
            skipped.append((row, reason))
        elif today <= due:
            skipped.append((row, "deadline_running"))
        elif level >= LEVEL_MAX:
            skipped.append((row, "last_level"))
        else:
            items[row.member].append(ReminderItem(row.number, level + 1, row.open_cents))
    reminders = [
        Reminder(number, member, today, today + timedelta(days), items[member])
        for number, member in enumerate(items, len(earlier) + 1)
    ]
    return ReminderPlan(reminders, skipped)


def _list_overdue(
    office: Office, records: Records, today: date
) -> Iterator[tuple[InvoiceRow, Reason | None]]:
    """Yield each overdue invoice with the reason to withhold its reminder, or with None."""
    overdue = [
        row
        for row in list_invoices(office, records, today)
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
    # A member who transfers what the next SEPA file collects or sets off would pay twice.
    planned = set()
    if overdue and office.settings.general_profile.sepa:
        batches = files_for_bank(office, datetime.combine(today, time())).batches
        planned = {item.reference for batch in batches for item in batch.items}
    for row in overdue:
        if row.reference in planned:
            yield row, "direct_debit"
        elif {row.open_cents, totals[row.member]} & unassigned:
            yield row, "unassigned_payment"
        else:
            yield row, None


def path_of(office: Office, reminder: Reminder) -> Path:
    """Return the file of a reminder's letter."""
    return office.folder / FOLDER / f"reminder-{reminder.id:04}.pdf"


def issue_reminders(office: Office, records: Records, reminders: list[Reminder]) -> None:
    """Write the letters and record them.

    Raises:
        InputError: a letter cannot be rendered, or the folder is an unconfirmed backup.
    """
    if not reminders:
        return
    require_confirmed_restore(office)  # a backup lacks later payments and reminders
    known_until = booked_until(office)
    letters = [write_pdf(office, compose_reminder(records, r, known_until)) for r in reminders]
    make_folder(office.folder / FOLDER)
    # A recorded reminder always has its file. After a crash, the next run reuses the file names.
    with write_database(office.folder) as db:
        for reminder, letter in zip(reminders, letters, strict=True):
            insert_reminder(db, reminder)
            write_atomically(path_of(office, reminder), letter, OWNER_ONLY)


def send_reminders(
    office: Office, records: Records, password: str, today: date, ids: Container[int] | None = None
) -> Iterator[tuple[Reminder, str]]:
    """E-mail each unsent reminder that is still accurate, and yield it with any error.

    Args:
        ids: the reminders to consider, if not all.
    Raises:
        InputError: the mail server cannot be used. The remaining reminders stay unsent.
    """
    require_confirmed_restore(office)
    with read_database(office.folder) as db:
        reminders = [item for item in select_reminders(db) if ids is None or item.id in ids]
    overdue = _list_overdue(office, records, today)
    open_cents = {row.number: row.open_cents for row, reason in overdue if not reason}
    for reminder in reminders:
        is_accurate = all(open_cents.get(item.number) == item.cents for item in reminder.items)
        is_pending = reminder.mail == "unsent" and today < reminder.due
        if is_accurate and is_pending and address_of(records.parties[reminder.member]):
            yield _send(office, records, reminder, password)


def _send(
    office: Office, records: Records, reminder: Reminder, password: str
) -> tuple[Reminder, str]:
    def record(state: MailState) -> None:
        nonlocal reminder
        with write_database(office.folder) as db:
            update_mail_state(db, reminder.id, state)
        reminder = replace(reminder, mail=state)

    settings, member = office.settings, records.parties[reminder.member]
    translator = Translator(settings.language, settings.country)
    text = translator.gettext(
        "Hello {name},\n\nwe have not yet received {amount} from you. Please transfer it by {day}. "
        "The details are in the attached letter.\n\n{community}\n",
        name=member.name,
        amount=translator.format_cents(reminder.cents, settings.currency),
        day=reminder.due,
        community=settings.name,
    )
    subject = f"{settings.name}: {translator.render(name_reminder(reminder.level))}"
    try:
        # Marked beforehand, so that a lost answer or a crash never sends a letter twice.
        send_text(
            *(office, member, subject, text, password, datetime.now(settings.zone)),
            attachment=path_of(office, reminder),
            on_connected=lambda: record("unconfirmed"),
        )
    except InputError as error:
        if reminder.mail == "unsent":
            raise
        return reminder, str(error)
    record("sent")
    return reminder, ""
