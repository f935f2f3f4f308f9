"""Checks of written SEPA files: whether they may still go to the bank, and what it left out."""

from collections import Counter, defaultdict
from typing import TYPE_CHECKING

from stdnum import iban

from gridpact.community.banking.mentions import BATCH_DELAY_MAX
from gridpact.community.billing.run_log import read_runs
from gridpact.community.database.bank import PENDING
from gridpact.community.findings import Finding, Level
from gridpact.community.members.change_requests import list_pending_requests
from gridpact.community.members.directory import read_people
from gridpact.community.payments.balances import (
    FOLDER,
    Due,
    batches_of,
    dues,
    entries_of,
    read_owners,
)
from gridpact.community.payments.batches import list_restored_files
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.statement_balances import covers_days
from gridpact.community.views.backups.office_copy import list_held_back, read_status
from gridpact.core.text.translation import Message, Money, join_messages, verbatim
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Container, Iterator
    from datetime import date
    from pathlib import Path

    from gridpact.community.banking.items import BatchItem
    from gridpact.community.member_types import Member
    from gridpact.community.office import Office


FILE_RESTORED = "file_restored"
_RESTORED = Message(
    "This file is older than the restore or takeover, so the bank may have it already, or it "
    "may have been withdrawn. Check your online banking first, and book its statements."
)


def check_files(office: Office) -> dict[str, list[Finding]]:
    """Return by name the files without a booked payment that must not simply be uploaded."""
    if not (files := _find_unbooked_files(office)):
        return {}
    sent, rest_cents = {}, Counter[str]()
    for due in dues(office):
        if due.sent:
            sent[due.file, due.item.reference] = due
        else:
            rest_cents[due.item.reference] = due.cents
    members = {person.id: person.member for person in read_people(office.folder)}
    asking = {r.member_id for r in list_pending_requests(office.folder) if r.kind == "bank"}
    cancelled = {due.item.reference for due in dues(office) if due.waits_for}
    owners, restored = read_owners(office), list_restored_files(office)
    findings = defaultdict(list)
    for name, items in files.items():
        if name in restored:
            findings[name].append(Finding(FILE_RESTORED, Level.CONFIRM, _RESTORED))
        for item in items:
            owner, reasons = owners[item.reference], []
            if item.reference in cancelled:
                reasons.append(("payment_cancelled", Message("The document was cancelled.")))
            elif rest_cents[item.reference] * item.cents < 0:
                text = Message("Less is open now, because of a payment or a replacement.")
                reasons.append(("payment_settled", text))
            reasons += _compare_account(item, members[owner])
            if owner in asking:
                text = Message("A request to change the bank account or mandate is waiting.")
                reasons.append(("change_request_pending", text))
            findings[name] += [
                Finding(code, Level.CONFIRM, _describe(office, sent[name, item.reference], reason))
                for code, reason in reasons
            ]
    return {name: own for name, own in findings.items() if own}


def list_undownloaded(office: Office) -> set[str]:
    """Return the names of the files that nobody has downloaded, and of which nothing is booked.

    Runs record the downloads, so nothing is known about a file that is older than the first run.
    """
    if not (runs := read_runs(office.folder).values()):
        return set()
    fetched = {name for run in runs for name in run.downloaded}
    names = _find_unbooked_files(office).keys() - fetched
    return {name for name in names if not all(run.is_after(name) for run in runs)}


def list_earlier_files(office: Office, written: Container[Path]) -> list[Finding]:
    """Name the released files without a booked payment, apart from those just `written`.

    Only an office with partners or a target gets this list. Its files may have been held back when
    they were written, and any later action releases them, so their names may never have been shown.
    """
    if read_status(office.folder) is None:
        return []
    unbooked, warnings, findings = _find_unbooked_files(office), check_files(office), []
    paths = [office.folder / FOLDER / name for name in unbooked]
    paths = [path for path in paths if path not in written and path.exists()]
    for path in sorted(set(paths).difference(list_held_back(office.folder, paths))):
        text = _describe_earlier_file(str(path)).in_browser(_describe_earlier_file(path.name))
        findings.append(Finding("file_not_booked", Level.NOTE, text))
        # Without the name, a warning could be read as one about the files that are written now.
        findings += (
            Finding(item.code, item.level, join_messages(": ", verbatim(path.name), item.message))
            for item in warnings.get(path.name, ())
        )
    return findings


def _describe_earlier_file(file: str) -> Message:
    return Message(
        "{file} was written earlier, and is on no statement yet. Send it to the bank only if "
        "the bank does not have it already.",
        file=file,
    )


def _find_unbooked_files(office: Office) -> dict[str, list[BatchItem]]:
    """Return the payments of each file of which nothing is booked, by the file's name."""
    sent = {(due.file, due.item.reference) for due in dues(office) if due.sent}
    files: dict[str, list[BatchItem]] = defaultdict(list)
    names = {name for name, _ in sent if name}
    for batch in batches_of(office):
        if batch.file in names:
            files[batch.file] += batch.items
    return {
        name: items
        for name, items in files.items()
        if all((name, item.reference) in sent for item in items)
    }


def list_missed_payments(office: Office, today: date) -> list[Due]:
    """Return the unbooked payments that the imported statements should have had."""
    late = [due for due in dues(office) if due.sent and due.sent < today]
    if not late:
        return []
    unbooked = {(due.file, due.item.reference) for due in dues(office) if due.sent}
    booked: dict[str, date] = {}
    for batch in batches_of(office):
        references = {item.reference for item in batch.items}.difference(batch.unexecuted)
        if batch.file and any((batch.file, name) not in unbooked for name in references):
            booked[batch.file] = max(batch.day, booked.get(batch.file, batch.day))
    # Nothing else of a file is booked if it has one payment, or if its total is unmatched.
    days = {due.sent for due in late if due.sent}
    covered = {day for day in days if covers_days(office, day, day + BATCH_DELAY_MAX)}
    missed = [
        due
        for due in late
        if due.sent in covered or (due.sent and due.file in booked and due.sent <= booked[due.file])
    ]
    executed = _list_in_short_sums(office) if missed else set()
    return [due for due in missed if (due.file, due.item.reference) not in executed]


def _list_in_short_sums(office: Office) -> set[tuple[str, str]]:
    """Return file and reference of the payments in unmatched totals that lack one other payment."""
    rows = [entry.row for entry in entries_of(office).values() if entry.state in PENDING]
    missing = list(map(Reconciliation(office).matcher.sums.find_missing, rows)) if rows else []
    return {
        (batch.file, item.reference)
        for batch in batches_of(office)
        if any(item in missing for item in batch.items)
        for item in batch.items
        if item not in missing
    }


def _compare_account(item: BatchItem, member: Member) -> Iterator[tuple[str, Message]]:
    mandate = member.mandate
    if item.cents > 0 and (mandate is None or item.signed not in {None, mandate.signed}):
        yield "mandate_ended", Message("The mandate has ended or was replaced.")
    elif item.iban not in {"", iban.compact(member.party.iban)}:
        yield "account_changed", Message("The member has another bank account now.")


def _describe(office: Office, due: Due, reason: Message) -> Message:
    return Message(
        "{name}, {amount}: {reason}",
        name=due.item.member.name,
        amount=Money(abs(due.cents) * NANO_PER_CENT, office.settings.currency),
        reason=reason,
    )
