"""Actions that write and withdraw SEPA files, and the checks before a file goes to the bank."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import date, datetime, time
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.actions.payments.bank import OUTDATED
from gridpact.community.actions.types import (
    Action,
    ActionOutcome,
    Plan,
    Session,
    compute_digest,
)
from gridpact.community.backups.restore import (
    ask_about_latest_state,
    require_confirmed_restore,
    require_matched_entries,
)
from gridpact.community.banking import SepaFiles
from gridpact.community.database.bank import PENDING
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.member_types import key_of
from gridpact.community.members.directory import read_people
from gridpact.community.office import command_line
from gridpact.community.payments.balances import batches_of, entries_of
from gridpact.community.payments.batches import (
    files_for_bank,
    prepare,
    require_issued_items,
    require_withdrawable,
    take_back,
)
from gridpact.community.payments.diverted_transfers import ask_about_transfers
from gridpact.community.payments.holds import has_unknown_payer
from gridpact.community.payments.orders import PAYOUT_ORDER
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.views.backups.office_copy import is_copy_required, require_latest_records
from gridpact.community.views.billing.checks import check_batches
from gridpact.community.views.billing.monthly_run import check_bank_records
from gridpact.community.views.members.shared_ibans import ask_about_shared_ibans
from gridpact.community.views.members.table_questions import check_restored_accounts
from gridpact.community.views.payments.bank_files import list_earlier_files
from gridpact.community.views.questions import select_open
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from gridpact.community.banking.items import BankRow, Batch, BatchItem
    from gridpact.community.office import Office


class BankFiles(NamedTuple):
    """The SEPA files that were written."""

    summaries: dict[Path, str]
    left_out: list[Problem]
    """The reasons for the payments that are in no file."""


@dataclass(frozen=True)
class CreateBankFiles(Action[SepaFiles, BankFiles]):
    """Write the SEPA files with the direct debits and payouts for the open amounts."""

    name = "bank-files"
    hands_out_files = True
    waits_for_copy = True
    title = Message("Create bank files")
    outdated = OUTDATED

    def plan(self, office: Office, today: date) -> Plan[SepaFiles]:
        """List the payments."""
        require_confirmed_restore(office)
        require_latest_records(office.folder)  # The partners' may have these debits already.
        require_matched_entries(office)
        files = files_for_bank(office, datetime.combine(today, time()))
        require_issued_items(office, files)
        doubts = (
            [*ask_about_latest_state(office), *check_bank_records(office, today)]
            if files.batches
            else []
        )
        findings = [
            *list_left_out(files.left_out),
            *check_payment_questions(office, files.batches),
            *check_unmatched_entries(office, [i for batch in files.batches for i in batch.items]),
            *check_batches(office, files.batches, today),
        ]
        digest = compute_digest(files.batches)
        return Plan(files, findings + doubts, digest, needs_key=False)

    def apply(self, session: Session, preview: SepaFiles) -> ActionOutcome[BankFiles]:
        """Write the files."""
        is_held = is_copy_required(session.office.folder)
        written, left_out = prepare(session.office, session.now, is_held=is_held)
        summary = Message(
            "{count} bank file was created. Download and upload it in your online banking.",
            "{count} bank files were created. Download and upload them in your online banking.",
            count=len(written),
        )
        others = (problem for problem in left_out if problem not in preview.left_out)
        return ActionOutcome(
            BankFiles(written, left_out),
            summary if written else Message("Nothing to collect or pay out"),
            list_left_out(others),
        )

    def check_released_files(self, office: Office, result: BankFiles) -> list[Finding]:
        """Name the earlier files that the bank may still lack."""
        return list_earlier_files(office, result.summaries)


def list_left_out(problems: Iterable[Problem]) -> list[Finding]:
    """Return a finding for each reason why a payment is in no file."""
    findings = []
    for problem in problems:
        # Payouts wait for the debits every month, because the settings ask for that.
        if problem.where_source == PAYOUT_ORDER:
            findings += list_findings("payment_left_out", Level.NOTE, [problem])
        else:
            findings += list_findings(problem.code or "payment_left_out", Level.WARNING, [problem])
    return findings


def check_payment_questions(office: Office, batches: Sequence[Batch]) -> list[Finding]:
    """Return the open questions about the accounts and the invoices of these payments."""
    if not (items := [item for batch in batches for item in batch.items]):
        return []
    ibans = {key_of(item.iban) for item in items}
    people = read_people(office.folder)
    holders = [person for person in people if key_of(person.member.party.iban) in ibans]
    questions = (
        *ask_about_shared_ibans(office, holders),
        *ask_about_transfers(office, {item.reference for item in items}),
    )
    findings = [question.finding for question in select_open(office, questions)]
    return [*findings, *check_restored_accounts(office)]


def check_unmatched_entries(office: Office, payments: Sequence[BatchItem] = ()) -> list[Finding]:
    """Warn of unmatched bank entries, and ask if one of these payments may repeat one of them."""
    rows = [entry.row for entry in entries_of(office).values() if entry.state in PENDING]
    if not (count := len(rows)):
        return []
    if _are_costs(office, rows):
        text = Message(
            "{count} payment matches no invoice", "{count} payments match no invoice", count=count
        )
        return [Finding("unmatched_entries", Level.NOTE, text)]
    text = Message(
        "Members may have paid with {count} unmatched bank row. See `{command} --unmatched`.",
        "Members may have paid with {count} unmatched bank rows. See `{command} --unmatched`.",
        count=count,
        command=command_line("bank list", office.folder),
    ).in_browser(Message("Some bank entries are unmatched, so members may have paid already."))
    is_doubtful = has_unknown_payer(office, {item.cents for item in payments})
    return [Finding("unmatched_entries", Level.CONFIRM if is_doubtful else Level.WARNING, text)]


def _are_costs(office: Office, rows: Sequence[BankRow]) -> bool:
    """Return whether all rows are outgoing money that can be neither a return nor a payout."""
    if any(row.cents > 0 or row.reason or row.iban for row in rows):
        return False
    matcher = Reconciliation(office).matcher
    if any(any(matcher.scanner.scan(row)) or matcher.suggest(row) for row in rows):
        return False
    # A table may show only the amount of a return, which is at least that of its debit.
    amounts = (abs(item.cents) for batch in batches_of(office) for item in batch.items)
    largest_cents = max(-row.cents for row in rows)
    return all(cents > largest_cents for cents in amounts)


class Withdrawal(NamedTuple):
    """A summary of a withdrawn file, and the documents that still announce its payments."""

    summary: str
    outdated: list[tuple[str, str]]
    """The number and the period of each such document."""


@dataclass(frozen=True)
class WithdrawBankFile(Action[None, Withdrawal]):
    """Withdraw a SEPA file that the bank did not execute, so that its payments are made again."""

    file: str
    name = "withdraw-file"
    confirmation = "file_maybe_sent"
    needs_key = False
    title = Message("Withdrawing a bank file")

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Find the file, and ask whether the bank really lacks it."""
        batches = require_withdrawable(office, self.file)
        text = Message(
            "If the bank has the file, or rejected it as a duplicate, its payments would be made "
            "twice. Import the statement instead."
        )
        total_cents = abs(sum(batch.cents for batch in batches))
        size = Message(
            "The file has {count} payment of {amount}.",
            "The file has {count} payments of {amount} in total.",
            count=sum(len(batch.items) for batch in batches),
            amount=Money(total_cents * NANO_PER_CENT, office.settings.currency),
        )
        finding = Finding("file_maybe_sent", Level.CONFIRM, join_messages(" ", size, text))
        return Plan(None, [finding], needs_key=self.needs_key)

    def apply(self, session: Session, preview: None) -> ActionOutcome[Withdrawal]:
        """Withdraw the file."""
        summary = Message("{file} was withdrawn. Do not send it to the bank.", file=self.file)
        return ActionOutcome(Withdrawal(*take_back(session.office, self.file)), summary)
