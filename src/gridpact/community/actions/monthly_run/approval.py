"""The actions of the monthly run: approving a period, continuing it, and fetching its files."""

from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.monthly_run.steps import Report, hash_finding, take_steps
from gridpact.community.actions.payments.bank_files import check_unmatched_entries
from gridpact.community.actions.readings.imports.checks import recall_doubts
from gridpact.community.actions.types import (
    Action,
    ActionOutcome,
    Plan,
    Session,
    compute_digest,
)
from gridpact.community.backups.restore import is_restored, require_confirmed_restore
from gridpact.community.billing.issue_log import read_closed_bills
from gridpact.community.billing.run_log import Run, read_runs, save_run
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.demo_guard import is_demo
from gridpact.community.findings import Finding, Level, build_stop
from gridpact.community.payments.balances import FOLDER, batches_of
from gridpact.community.payments.batches import list_next_payments
from gridpact.community.payments.diverted_transfers import ask_about_transfers
from gridpact.community.payments.held_files import locate_file
from gridpact.community.payments.manual_payouts import check_manual_payouts
from gridpact.community.views.backups.office_copy import require_copied
from gridpact.community.views.billing.monthly_run import (
    BANK_CODES,
    check_balance,
    check_bank_records,
)
from gridpact.community.views.billing.periods import State
from gridpact.community.views.members.table_questions import check_restored_accounts
from gridpact.community.views.payments.bank_files import check_files
from gridpact.community.views.questions import check_questions, select_open
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gridpact.community.banking.items import BatchItem
    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office


class Proposal(NamedTuple):
    """The documents and payments that an approval covers."""

    closing: Plan[list[ClosedBill]]
    earlier: list[BatchItem]
    """Payments of earlier periods that are due, and so go into the same SEPA files."""
    questions: list[Finding]
    """The open questions whose answers can change the documents."""

    @property
    def documents(self) -> list[Document]:
        """The drafts."""
        return [document for bill in self.closing.preview for document in bill.documents]


@dataclass(frozen=True)
class ApproveRun(Action[Proposal, Report]):
    """Approve a period: issue and send its documents, write the SEPA files and make a backup."""

    period: str
    is_automatic: bool = False
    """Whether the server approves it, after `may_close_automatically`."""
    name = "run"
    finishes_first = True
    outdated = Message(
        "The documents, payments or findings have changed since you saw them. Nothing was "
        "issued. Look at them again."
    )

    @property
    def title(self) -> Message:
        return Message("Monthly run for {period}", period=self.period)

    def plan(self, office: Office, today: date) -> Plan[Proposal]:
        """Draft the documents, and run the checks of closing and of paying."""
        if self.period in read_closed_bills(office):
            text = Message("This period is billed already. Nothing was issued a second time.")
            raise build_stop("period_billed", [Problem(self.period, text)])
        closing = ClosePeriod(self.period, today).plan(office, today)
        earlier = list_next_payments(office, datetime.combine(today, time()))
        # Without SEPA files the mark of a restore stays for ever, so one approval settles it.
        is_checked = any(run.follows_restore for run in read_runs(office.folder).values())
        bank = check_bank_records(office, today)
        questions = check_questions(office, self.period)
        transfers = ask_about_transfers(office, {item.reference for item in earlier})
        about_bank = [
            *(item for item in bank if not (is_checked and item.code == "restored")),
            *check_unmatched_entries(office, earlier),
            *(question.finding for question in select_open(office, transfers)),
            *_describe_earlier(office, earlier),
            *check_manual_payouts(office, earlier),
        ]
        balance = check_balance(office, self.period, closing.preview)
        findings = [*closing.findings, *balance, *about_bank, *recall_doubts(office, self.period)]
        # After a restore, the members may have the documents too.
        deferred = [*closing.deferred, *(item for item in about_bank if item.code != "restored")]
        digest = compute_digest([closing.digest, earlier, [*map(hash_finding, findings)]])
        return Plan(Proposal(closing, earlier, questions), findings, digest, deferred=deferred)

    def apply(self, session: Session, preview: Proposal) -> ActionOutcome[Report]:
        """Store the approval, and take its steps."""
        folder, closing = session.office.folder, preview.closing
        # The bank's step words the questions about accounts differently from the close.
        shown = [*closing.findings, *check_restored_accounts(session.office)]
        run = Run(
            period=self.period,
            approved=session.now,
            issue_date=session.today,
            numbers=tuple(document.number for document in preview.documents),
            digest=closing.digest,
            references=tuple(item.reference for item in preview.earlier),
            confirmed=tuple(hash_finding(item) for item in shown if item.code not in BANK_CODES),
            is_automatic=self.is_automatic,
            follows_restore=is_restored(folder),
        )
        return take_steps(session, save_run(folder, run), closing)


@dataclass(frozen=True)
class ContinueRun(Action[Run, Report]):
    """Take the steps that a crash or a temporary error has left of an approved run."""

    period: str
    name = "continue-run"

    @property
    def title(self) -> Message:
        return Message("Continuing the monthly run for {period}", period=self.period)

    def plan(self, office: Office, today: date) -> Plan[Run]:
        """Find the approval."""
        run = read_runs(office.folder).get(self.period)
        if run is None or not run.pending:
            text = Message("The monthly run of this period has no step left to take.")
            raise build_stop("run_finished", [Problem(self.period, text)])
        return Plan(run)

    def apply(self, session: Session, preview: Run) -> ActionOutcome[Report]:
        """Take the remaining steps."""
        return take_steps(session, preview)


@dataclass(frozen=True)
class FetchBankFile(Action[Path, Path]):
    """Find the SEPA file with a batch, and note in a period's run that the office has it."""

    period: str
    batch: str
    name = "fetch-file"
    title = Message("Downloading a bank file")
    outdated = Message(
        "The data has changed since this page was shown. Open it again, and check whether the "
        "file is still right."
    )

    def plan(self, office: Office, today: date) -> Plan[Path]:
        """Find the file, unless it was withdrawn, and the reasons not to upload it."""
        require_confirmed_restore(office)
        if (path := find_bank_file(office, self.batch)) is None:
            text = Message("This file was withdrawn, or is missing. Look under Payments.")
            raise build_stop("file_unknown", [Problem("", text)])
        require_copied(office.folder, [path])
        findings = check_files(office).get(path.name, [])
        return Plan(path, findings, hash_file_findings(findings), needs_key=False)

    def apply(self, session: Session, preview: Path) -> ActionOutcome[Path]:
        """Note the download, and return the file's path."""
        folder, path = session.office.folder, preview
        runs = read_runs(folder)
        # A period that a command has closed has no run, and any other can keep the record.
        run = runs.get(self.period) or next(reversed(runs.values()), None)
        if run and path.name not in run.downloaded:
            save_run(folder, replace(run, downloaded=(*run.downloaded, path.name)))
        return ActionOutcome(path, Message("{file} was downloaded.", file=path.name))


def hash_file_findings(findings: Iterable[Finding]) -> str:
    """Return the digest of a plan that fetches a file with these findings."""
    return compute_digest([*map(hash_finding, findings)])


def find_bank_file(office: Office, batch: str) -> Path | None:
    """Return the file that has a batch. A batch has its id before it is written, and keeps it."""
    paths = (office.folder / FOLDER / item.file for item in batches_of(office) if item.id == batch)
    return next((path for path in paths if locate_file(path).is_file()), None)


def may_close_automatically(
    office: Office, states: Mapping[str, State], period: str, plan: Plan[Proposal], today: date
) -> bool:
    """Return whether the server may approve a ready period without a person.

    Args:
        states: the open periods, as `list_open_periods` returns them.
    """
    ready = [name for name, state in states.items() if state is State.READY]
    return (
        office.settings.close_automatically
        and not is_demo(office.folder)
        # A backlog would debit members for several periods at once, which a person decides.
        and ready == [period] == [*states][:1]
        and is_recent(office, period, today)
        # An approval that has lapsed would only fail again.
        and period not in read_runs(office.folder)
        and all(finding.level is Level.NOTE for finding in plan.findings)
    )


def is_recent(office: Office, period: str, today: date) -> bool:
    """Return whether a period is one of the last two that have ended."""
    settings = office.settings
    first_day = settings.days_of(settings.period(today))[0]
    for _ in range(2):
        first_day = settings.days_of(settings.period(first_day - timedelta(1)))[0]
    return settings.days_of(period)[0] >= first_day


def _describe_earlier(office: Office, items: list[BatchItem]) -> list[Finding]:
    sums = (sum(max(0, sign * item.cents) for item in items) for sign in (1, -1))
    debits, payouts = (Money(cents * NANO_PER_CENT, office.settings.currency) for cents in sums)
    text = Message(
        "The bank files will also have amounts of earlier periods: {debits} to collect and "
        "{payouts} to pay out.",
        debits=debits,
        payouts=payouts,
    )
    return [Finding("earlier_payments", Level.WARNING, text)] if items else []
