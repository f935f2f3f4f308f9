"""The booking of the bank statements in the inbox, unless they need a person's decision."""

from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING

from gridpact.community.actions.payments.bank import BookPayments
from gridpact.community.actions.readings.imports.holds import Hold
from gridpact.community.backups.restore import require_confirmed_restore
from gridpact.community.banking.recognition import Resemblance, recognize_statement
from gridpact.community.banking.statements import SIZE_MAX_MB
from gridpact.community.findings import Level
from gridpact.community.mail.mailbox.attachments import is_listed
from gridpact.community.mail.mailbox.statements import list_senders
from gridpact.community.payments.statement_balances import (
    continues_statements,
    list_discrepancies,
    predict_discrepancies,
)
from gridpact.community.readings.formats import load_formats
from gridpact.community.readings.inbox import Reason
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.energy.metering.reader import read_with_gaps
from gridpact.energy.metering.types import ReadOptions

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.actions.payments.bookings import Draft
    from gridpact.community.actions.types import Plan
    from gridpact.community.office import Office

__all__ = ["Resemblance", "classify_file", "examine_statement"]


def classify_file(office: Office, path: Path) -> Resemblance:
    """Tell how far a file is a bank statement; `NONE` leaves it to the readers of meter files."""
    try:
        if path.stat().st_size > SIZE_MAX_MB * 1_000_000:
            return Resemblance.NONE
        resemblance = recognize_statement(path.read_bytes())
    except OSError:  # The reader of tables reports why the file cannot be opened.
        return Resemblance.NONE
    is_table = resemblance in {Resemblance.UNKNOWN_TABLE, Resemblance.BANK_TABLE}
    return Resemblance.NONE if is_table and _has_meter_format(office, path) else resemblance


def examine_statement(
    office: Office, path: Path, digest: str, resemblance: Resemblance, today: date
) -> Plan[Draft] | Hold | None:
    """Return the plan that books a statement or the reason to hold it; None if it is known."""
    senders, listed = list_senders(office.folder, digest), office.settings.mailbox.statement_senders
    is_unlisted = bool(senders) and not any(is_listed(sender, listed) for sender in senders)
    unlisted = Hold(
        Reason.STATEMENT_SENDER, [f"It came from {sender}." for sender in senders if sender]
    )
    try:
        plan = BookPayments([path]).plan(office, today)
    except InputError as error:
        return unlisted if is_unlisted else _explain_error(error, resemblance)
    draft = plan.preview
    is_remembered = all(item.mappings for item in draft.statements) and not draft.new_mappings
    if is_unlisted or (resemblance is Resemblance.UNKNOWN_TABLE and not is_remembered):
        if draft.row_ids and not draft.has_news:  # A person has booked its rows.
            return None
        return unlisted if is_unlisted else Hold(Reason.STATEMENT_LAYOUT, [])
    # A plan without news is applied too, since that completes an interrupted booking.
    return (draft.has_news and _find_doubt(office, plan, senders)) or plan


def _find_doubt(office: Office, plan: Plan[Draft], senders: Sequence[str]) -> Hold | None:
    draft = plan.preview
    try:
        require_confirmed_restore(office)
    except InputError:
        return Hold(Reason.STATEMENT_RESTORE, [])
    if details := [str(item) for item in plan.findings if item.level is Level.CONFIRM]:
        return Hold(Reason.STATEMENT_QUESTION, details)
    # Discrepancies that are in the books already are no fault of this statement.
    before = list_discrepancies(office)
    after = predict_discrepancies(office, draft.books.entries.values(), draft.records)
    new = [item for item in after if item not in before]
    if sum(item.is_gap for item in after) > sum(item.is_gap for item in before):
        gaps = [
            f"The gap is between {item.first_day} and {item.last_day}."
            for item in new
            if item.is_gap
        ]
        return Hold(Reason.STATEMENT_GAP, gaps)
    old_cents, new_cents = (
        Counter(item.closing_cents - item.booked_cents for item in items if not item.is_gap)
        for items in (before, after)
    )
    if new_cents - old_cents:
        details = [f"Compare the entries from {item.first_day} to {item.last_day}." for item in new]
        return Hold(Reason.STATEMENT_BALANCE, details)
    # Anybody can forge a sender, but few know the account's balance.
    if senders and not continues_statements(office, draft.statements):
        return Hold(Reason.STATEMENT_UNLINKED, [])
    return None


def _explain_error(error: InputError, resemblance: Resemblance) -> Hold:
    texts = (problem.message_source for problem in error.problems)
    if any(isinstance(text, Message) and "account" in text.parameters for text in texts):
        reason = Reason.STATEMENT_ACCOUNT
    elif resemblance is Resemblance.UNKNOWN_TABLE:
        reason = Reason.STATEMENT_LAYOUT
    else:
        reason = Reason.STATEMENT_QUESTION
    return Hold(reason, str(error).splitlines())


def _has_meter_format(office: Office, path: Path) -> bool:
    """Tell whether a table has a bundled or confirmed format of meter files."""
    with suppress(InputError):
        profiles = list(load_formats(office.folder).values())
        options = ReadOptions(office.settings.time_zone, {}, profiles, asks_about_zones=False)
        data = read_with_gaps([path], options)
        return any(item.basis in {"bundled", "confirmed"} for item in data.formats)
    return False
