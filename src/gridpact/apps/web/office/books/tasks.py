"""The office's task that leads through the end of a year, one step at a time."""

from typing import TYPE_CHECKING

from gridpact.apps.web.office.payments.amount_links import PATH
from gridpact.apps.web.office.tasks import Task
from gridpact.community.database.year_lock import read_locked_year
from gridpact.community.views.books.cash_tables import describe_comparison
from gridpact.community.views.books.labels import ACCOUNTS
from gridpact.community.views.payments.finances import Finances, read_finances
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from datetime import datetime

    from gridpact.community.views.snapshot import Snapshot

_LAST_MONTH = 3
"""The task ends with March, since a community need not lock its years."""


def list_tasks(snapshot: Snapshot, now: datetime) -> list[Task]:
    """Return the next step of last year's end, until that year is locked."""
    year = now.year - 1
    if now.month > _LAST_MONTH or year <= read_locked_year(snapshot.office.folder):
        return []
    finances = read_finances(snapshot, now.date())
    journal = finances.records.journal
    if not journal or journal[0].day.year > year:
        return []
    step, detail, action, path = _find_step(finances, year)
    title = Message("Close the year {year}: step {step} of 4", year=str(year), step=step)
    return [Task(title, detail, action, path, "chart")]


def _find_step(finances: Finances, year: int) -> tuple[int, Message, Message, str]:
    report, page = finances.last_cash_report, f"/office/reports?year={year}"
    enter = Message("Enter a balance"), f"{PATH}/opening#accounts"
    for bank in report.banks:
        if not bank.is_opening_known or (bank.calculated_from and not bank.checked_on):
            text = Message("Enter the bank's balance on the day before the first entry.")
            return 1, text, *enter
    if not report.banks or any(not bank.is_closing_checked for bank in report.banks):
        text = Message(
            "Book the bank statements up to 31 December. If they do not give that day's balance, "
            "enter it under Reports."
        )
        return 1, text, Message("Import bank statement"), f"{PATH}/statements"
    if any(entry.row.day.year <= year for entry in finances.unmatched):
        text = Message("Match the year's bank entries, or give them a category.")
        return 2, text, Message("Match payments"), f"{PATH}/unmatched"
    for check in report.accounts:
        if check.difference_cents:
            text = describe_comparison(check, year, finances.office.settings.currency)
            return 3, join_messages(": ", ACCOUNTS[check.account], text), Message("Review"), page
        if not check.is_closing_checked and check.closing_cents:
            return 3, Message("Count the cash, and enter its balance on 31 December."), *enter
    text = Message(
        "The books equal the bank's balance. Give them to the cash auditor, then lock the year."
    )
    return 4, text, Message("Open the report"), page
