"""The office's tasks about money."""

from typing import TYPE_CHECKING

from gridpact.apps.web.office.payments.amount_links import PATH, locate_amount
from gridpact.apps.web.office.run_link import locate_run
from gridpact.apps.web.office.tasks import Task
from gridpact.community.actions.payments.reminders import describe_extent
from gridpact.community.billing.run_log import Run, read_runs
from gridpact.community.payments.debit_history import UNKNOWN_REASON
from gridpact.community.views.payments.bank_files import (
    check_files,
    list_missed_payments,
    list_undownloaded,
)
from gridpact.community.views.payments.finances import Finances, read_finances
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping
    from datetime import datetime

    from gridpact.community.findings import Finding
    from gridpact.community.views.snapshot import Snapshot

_IMPORT = Message("Import bank statement")


def list_tasks(snapshot: Snapshot, now: datetime) -> list[Task]:
    """Return the tasks for open amounts, SEPA files and bank entries."""
    finances = read_finances(snapshot, now.date())
    runs = read_runs(snapshot.office.folder)
    last = (
        max(snapshot.closed_bills, key=snapshot.office.settings.days_of)
        if runs and snapshot.closed_bills
        else ""
    )
    run_path = locate_run(last) if last in runs else ""
    doubtful, unbooked = check_files(finances.office), list(_list_unbooked(finances, run_path))
    # One task that asks for the statement is enough.
    is_asked = finances.coverage.gap_end or any(task.action == _IMPORT for task in unbooked)
    return [
        *_list_doubtful_files(finances, doubtful),
        *(() if is_asked else _list_uncovered(finances)),
        *_list_amount_tasks(finances),
        *_list_downloads(finances, doubtful, runs.get(last)),
        *_list_bank_tasks(finances, run_path),
        *unbooked,
    ]


def _list_doubtful_files(finances: Finances, files: Mapping[str, list[Finding]]) -> Iterator[Task]:
    """Warn of the files that must not simply be uploaded, until they are due."""
    dues = (amount.due for amount in finances.open_amounts)
    names = {due.file for due in dues if due.sent and due.sent >= finances.today} & files.keys()
    if names:
        title = Message(
            "{count} bank file needs a check before it is uploaded",
            "{count} bank files need a check before they are uploaded",
            count=len(names),
        )
        detail = files[min(names)][0].message
        yield Task(title, detail, Message("Review"), f"{PATH}/files", "alert", "bad")


def _list_downloads(
    finances: Finances, doubtful: Collection[str], run: Run | None
) -> Iterator[Task]:
    """Remind of the files that nobody has fetched. A doubtful one has a task of its own."""
    names = list_undownloaded(finances.office).difference(doubtful)
    dues = (amount.due for amount in finances.open_amounts)
    if days := [due.sent for due in dues if due.sent and due.file in names]:
        title = Message(
            "{count} bank file is not downloaded yet",
            "{count} bank files are not downloaded yet",
            count=len(names),
        )
        detail = Message("Due at the bank on {day}", day=min(days))
        # Only the page of all files is sure to have those of earlier runs.
        if run and not any(map(run.is_after, names)):
            path = locate_run(run.period)
            yield Task(title, detail, Message("Open the monthly run"), path, "bank", "ok")
        else:
            yield Task(title, detail, Message("Download"), f"{PATH}/files", "bank", "ok")


def _list_uncovered(finances: Finances) -> Iterator[Task]:
    """Ask for the statement that shows whether the invoices past their deadline were paid."""
    count = sum(amount.state == "needs_statement" for amount in finances.open_amounts)
    if count:
        last_day = finances.coverage.last_day
        # A table of a quiet account ends with its last row, however new it is.
        hint = Message("If the account has no other entries, you can still send reminders.")
        yield Task(
            Message(
                "{count} due invoice needs a bank statement",
                "{count} due invoices need a bank statement",
                count=count,
            ),
            join_messages(" ", describe_extent(last_day), hint if last_day else ""),
            _IMPORT,
            f"{PATH}/statements",
            "upload",
        )


def _list_amount_tasks(finances: Finances) -> Iterator[Task]:
    amounts = finances.open_amounts
    overdue = [amount for amount in amounts if amount.state == "overdue"]
    # Nothing is to be done while a reminder's deadline runs, or if the next SEPA file collects it.
    if any(
        not amount.is_planned and (amount.reminder is None or amount.reminder.due < finances.today)
        for amount in overdue
    ):
        can_remind = any(amount.can_remind for amount in overdue)
        yield Task(
            Message(
                "{count} invoice is overdue", "{count} invoices are overdue", count=len(overdue)
            ),
            Message(
                "{amount} in total, due since {day}",
                amount=finances.as_money(sum(amount.due.cents for amount in overdue)),
                day=min(amount.due.item.due for amount in overdue),
            ),
            Message("Send reminders") if can_remind else Message("Review"),
            f"{PATH}/reminders" if can_remind else f"{PATH}?filter=overdue",
            "clock",
            "bad",
        )
    if overpaid := [amount.due.cents for amount in amounts if amount.state == "overpaid"]:
        count = len(overpaid)
        yield Task(
            Message("{count} invoice is overpaid", "{count} invoices are overpaid", count=count),
            Message(
                "{amount} waits for your confirmation", amount=finances.as_money(-sum(overpaid))
            ),
            Message("Review refunds"),
            f"{PATH}?filter=payouts",
            "exchange",
        )
    if stuck := [amount for amount in amounts if amount.state == "to_pay" and amount.lacks_iban]:
        yield Task(
            Message(
                "{count} payout waits for an IBAN",
                "{count} payouts wait for an IBAN",
                count=len(stuck),
            ),
            Message(
                "Ask for the bank account, or pay {amount} in cash.",
                amount=finances.as_money(-sum(amount.due.cents for amount in stuck)),
            ),
            Message("Review"),
            f"{PATH}?filter=payouts" if stuck[1:] else locate_amount(stuck[0]),
            "bank",
        )


def _list_bank_tasks(finances: Finances, run_path: str) -> Iterator[Task]:
    """List the work with the bank. The month's usual steps lead to its run, if it has one."""
    for finding in finances.statement_findings:
        is_gap = finding.code == "statement_gap"
        yield Task(
            Message("The books differ from the bank account"),
            finding.message,
            _IMPORT if is_gap else Message("Review"),
            f"{PATH}/statements" if is_gap else f"{PATH}/entries",
            "bank",
            "bad",
        )
    if unmatched := finances.unmatched:
        yield Task(
            Message(
                "{count} payment matches no invoice",
                "{count} payments match no invoice",
                count=len(unmatched),
            ),
            Message(
                "{amount} in total, the latest on {day}",
                amount=finances.as_money(sum(entry.row.cents for entry in unmatched)),
                day=max(entry.row.day for entry in unmatched),
            ),
            Message("Match payments"),
            f"{PATH}/unmatched",
            "bank",
        )
    if count := sum(problem.code == UNKNOWN_REASON for problem in finances.next_files.left_out):
        yield Task(
            Message(
                "{count} direct debit was returned for an unknown reason",
                "{count} direct debits were returned for an unknown reason",
                count=count,
            ),
            Message("These members are not debited until you enter the reason."),
            Message("Enter the reason"),
            f"{PATH}/files",
            "bank",
        )
    if batches := finances.next_files.batches:
        has_sepa = finances.office.settings.general_profile.sepa
        yield Task(
            Message("Payments are ready for the bank"),
            Message(
                "{debits} to collect and {payouts} to pay out. You see a preview first.",
                debits=finances.as_money(sum(max(0, batch.cents) for batch in batches)),
                payouts=finances.as_money(sum(max(0, -batch.cents) for batch in batches)),
            ),
            Message("Create SEPA files") if has_sepa else Message("Create payout file"),
            run_path or f"{PATH}/files",
            "bank",
            "ok",
        )


def _list_unbooked(finances: Finances, run_path: str) -> Iterator[Task]:
    """List the payments past their date: those that a statement lacks, and those that need one."""
    missing = {
        (d.file, d.item.reference) for d in list_missed_payments(finances.office, finances.today)
    }
    missed, days = [], []
    for amount in finances.open_amounts:
        due = amount.due
        if due.sent and (due.file, due.item.reference) in missing:
            missed.append(amount)
        elif due.sent and due.sent < finances.today:
            days.append(due.sent)
    if missed:
        yield Task(
            Message(
                "{count} ordered payment is missing from the statements",
                "{count} ordered payments are missing from the statements",
                count=len(missed),
            ),
            Message("Ask the bank. A payment that it did not execute must be marked."),
            Message("Review"),
            f"{PATH}?filter=bank" if missed[1:] else locate_amount(missed[0]),
            "alert",
            "bad",
        )
    if days:
        yield Task(
            Message(
                "{count} ordered payment is on no statement yet",
                "{count} ordered payments are on no statement yet",
                count=len(days),
            ),
            Message("Due at the bank on {day}", day=min(days)),
            _IMPORT,
            run_path or f"{PATH}/statements",
            "upload",
        )
