"""The writing, recording and sending of reminders."""

from collections.abc import Container, Iterator
from dataclasses import replace
from datetime import date, datetime

from gridpact.community.backups.restore import require_confirmed_restore
from gridpact.community.billing.issue_log import require_payable
from gridpact.community.billing.mail import list_paper_members
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.reminders import (
    MailState,
    Reminder,
    insert_reminder,
    select_reminders,
    update_mail_state,
)
from gridpact.community.mail.server import Mailer, address_of
from gridpact.community.mail.server.failures import MailFailure
from gridpact.community.office import Office
from gridpact.community.payments.balances import booked_until
from gridpact.community.payments.diverted_transfers import find_diverted_payers
from gridpact.community.payments.holds import find_suggested_members
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.views.books.letters import compose_reminder, name_reminder
from gridpact.community.views.books.pdf import write_pdf
from gridpact.community.views.books.records import Records
from gridpact.community.views.payments.reminders import FOLDER, list_overdue, path_of
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically
from gridpact.core.text.translation import Translator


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
) -> Iterator[tuple[Reminder, MailFailure | None]]:
    """E-mail each unsent reminder that is still accurate, and yield it with any failure.

    Args:
        ids: the reminders to consider, if not all.
    Raises:
        InputError: the mail server cannot be used. The remaining reminders stay unsent.
    """
    require_confirmed_restore(office)
    with read_database(office.folder) as db:
        reminders = [item for item in select_reminders(db) if ids is None or item.id in ids]
    if ids is None:  # A statement may have been read since the letters were written.
        payers = find_suggested_members(Reconciliation(office)) | find_diverted_payers(office)
        reminders = [item for item in reminders if item.member not in payers]
    overdue = list_overdue(office, records, today)
    open_cents = {row.number: row.open_cents for row, reason in overdue if not reason}
    on_paper = list_paper_members(office)
    pending = [
        reminder
        for reminder in reminders
        if reminder.mail == "unsent"
        and today < reminder.due
        and all(open_cents.get(item.number) == item.cents for item in reminder.items)
        and reminder.member not in on_paper
        and address_of(records.parties[reminder.member])
    ]
    require_payable(office, (item.number for reminder in pending for item in reminder.items))
    if pending:
        with Mailer(office, password, datetime.now(office.settings.zone)) as mailer:
            for reminder in pending:
                yield _send(office, records, reminder, mailer)


def _send(
    office: Office, records: Records, reminder: Reminder, mailer: Mailer
) -> tuple[Reminder, MailFailure | None]:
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
    failure = mailer.send(
        *(member, subject, text),
        attachments=[path_of(office, reminder)],
        # Marked beforehand, so that a lost answer or a crash never sends a letter twice.
        before_data=lambda: record("unconfirmed"),
    )
    if failure is None:
        record("sent")
    elif failure.status != "unconfirmed" and reminder.mail != "unsent":
        record("unsent")
    return reminder, failure
