"""Pages that preview, create, list, download and withdraw SEPA files."""

from typing import TYPE_CHECKING, Any, NamedTuple

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath, FromQuery

from gridpact.apps.web.framework.actions import perform, start
from gridpact.apps.web.framework.addresses import own_path
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import download, redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, get_finances
from gridpact.apps.web.office.payments.amount_links import PATH
from gridpact.apps.web.office.payments.listing import build_listing
from gridpact.apps.web.office.run_link import locate_run
from gridpact.community.actions.monthly_run.approval import hash_file_findings
from gridpact.community.actions.payments.bank_files import (
    CreateBankFiles,
    WithdrawBankFile,
    check_payment_questions,
    check_unmatched_entries,
    list_left_out,
)
from gridpact.community.actions.types import compute_digest
from gridpact.community.backups.restore import require_confirmed_restore
from gridpact.community.billing.run_log import read_runs
from gridpact.community.payments.balances import FOLDER, batches_of
from gridpact.community.payments.batches import find_batches
from gridpact.community.payments.debit_history import UNKNOWN_REASON
from gridpact.community.payments.held_files import list_bank_files, locate_file
from gridpact.community.payments.unexecuted import count_unexecuted
from gridpact.community.views.backups.office_copy import list_held_back, require_copied
from gridpact.community.views.billing.checks import check_batches
from gridpact.community.views.billing.monthly_run import check_bank_records, is_backup
from gridpact.community.views.payments.bank_files import (
    FILE_RESTORED,
    check_files,
    list_undownloaded,
)
from gridpact.community.views.payments.finances import Finances
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import date

    from gridpact.community.banking import Batch
    from gridpact.community.findings import Finding

FILES = f"{PATH}/files"


class BankFile(NamedTuple):
    """A SEPA file that was created."""

    name: str
    batches: list[Batch]
    """The file's batches; empty if the file was withdrawn."""
    exists: bool
    unbooked_count: int
    unexecuted_count: int
    findings: list[Finding]
    """The reasons for which it must not simply be uploaded."""
    is_available: bool
    """Whether it exists and may be downloaded, which an unconfirmed restore rules out."""
    is_held: bool
    """Whether it waits for the copy, and so is not available either."""
    awaits_download: bool
    """Whether the records show that nobody has fetched it."""

    @property
    def is_outdated(self) -> bool:
        """Whether some of its payments no longer match the records."""
        return any(finding.code != FILE_RESTORED for finding in self.findings)

    @property
    def digest(self) -> str:
        """The digest with which a download confirms the findings."""
        return hash_file_findings(self.findings)

    @property
    def size(self) -> int:
        """The number of payments."""
        return sum(len(batch.items) for batch in self.batches)

    @property
    def cents(self) -> int:
        """The total, which is negative for payouts."""
        return sum(batch.cents for batch in self.batches)

    @property
    def day(self) -> date:
        """The first date of execution."""
        return min(batch.day for batch in self.batches)


@get("/payments/files", sync_to_thread=True)
def show_files(request: WebRequest) -> Response[str]:
    """Show the payments of the next files, and the earlier files."""
    finances = get_finances(request)
    settings = finances.office.settings
    if not settings.writes_bank_files:
        left_out = finances.next_files.left_out
        return render(request, "office/payments/by_hand.html", finances=finances, payouts=left_out)
    batches, records = finances.next_files.batches, finances.records
    payments = [
        (records.parties[subject.member], subject, batch.day, item)
        for batch in batches
        for item in batch.items
        for subject in (finances.subjects[item.reference],)
    ]
    filters: dict[str, tuple[Message, Callable[[Any], bool]]] = {
        "debits": (Message("Direct debits"), lambda row: row[3].cents > 0),
        "payouts": (Message("Payouts"), lambda row: row[3].cents < 0),
    }
    listing = build_listing(
        request,
        payments,
        lambda row: (row[0].name, str(row[1].number), row[3].iban),
        filters if settings.general_profile.sepa else {},
    )
    left_out = finances.next_files.left_out
    # A run keeps the record of downloads. A cash auditor or a locked server cannot write it.
    context, periods = get_context(request), list(read_runs(finances.office.folder))
    is_recorded = periods and context.role == "operator" and context.community.jobs.can_write
    return render(
        request,
        "office/payments/files.html",
        fetch_path=f"{locate_run(periods[-1])}/download" if is_recorded else "",
        finances=finances,
        listing=listing,
        debits=[item.cents for *_, item in payments if item.cents > 0],
        payouts=[-item.cents for *_, item in payments if item.cents < 0],
        files=list_files(finances),
        preview=compute_digest(batches),
        left_out=[problem for problem in left_out if problem.code != UNKNOWN_REASON],
        questions=list_left_out(problem for problem in left_out if problem.code == UNKNOWN_REASON),
        unmatched=check_unmatched_entries(finances.office),
        findings=[
            *check_payment_questions(finances.office, batches),
            *check_batches(finances.office, batches, finances.today),
            *(check_bank_records(finances.office, finances.today) if batches else ()),
        ],
    )


@post("/payments/files", sync_to_thread=True)
def create_files(request: WebRequest) -> Response[Any]:
    """Write the previewed files."""
    values = get_form(request).values
    back = own_path(values.get("back") or FILES)
    return start(request, CreateBankFiles(), back, values.get("preview", ""))


@get("/payments/files/{name:str}", sync_to_thread=True)
def download_file(request: WebRequest, name: FromPath[str]) -> Response[bytes]:
    """Send a file for the bank."""
    office = get_context(request).community.read().office
    require_confirmed_restore(office)
    for path in list_bank_files(office.folder / FOLDER):
        if path.name == name:
            require_copied(office.folder, [path])
            return download(locate_file(path).read_bytes(), name, "application/xml")
    raise NotFoundException


@get("/payments/files/{name:str}/lost", sync_to_thread=True)
def confirm_withdrawal(
    request: WebRequest, name: FromPath[str], back: FromQuery[str] = ""
) -> Response[str]:
    """Ask whether the bank has really not executed a file."""
    finances = get_finances(request)
    for file in list_files(finances):
        if file.name == name and file.batches:
            back = own_path(back or FILES)
            plan = WithdrawBankFile(name).plan(finances.office, finances.today)
            return render(request, "office/payments/withdraw.html", file=file, plan=plan, back=back)
    raise NotFoundException


@post("/payments/files/{name:str}/lost", sync_to_thread=True)
def withdraw_file(request: WebRequest, name: FromPath[str]) -> Response[Any]:
    """Withdraw a file, so that its payments go into the next one."""
    outcome = perform(request, WithdrawBankFile(name))
    back = own_path(get_form(request).values.get("back") or FILES)
    if outcome.result.outdated:
        return render(
            request,
            "office/payments/outdated.html",
            title=Message("Withdraw a bank file"),
            message=outcome.summary,
            documents=outcome.result.outdated,
            back=back,
        )
    return redirect(request, back, outcome.summary)


def list_files(finances: Finances) -> list[BankFile]:
    """Return the files, the latest first."""
    batches = batches_of(finances.office)
    paths = list_bank_files(finances.office.folder / FOLDER)
    stored = {path.name for path in paths}
    held = {path.name for path in list_held_back(finances.office.folder, paths)}
    unbooked = {(a.due.item.reference, a.due.sent, a.due.file) for a in finances.open_amounts}
    findings, unexecuted = check_files(finances.office), count_unexecuted(finances.office)
    available = () if is_backup(finances.office.folder) else stored - held
    undownloaded, files = list_undownloaded(finances.office), []
    for name in sorted(stored | {batch.file for batch in batches if batch.file}, reverse=True):
        own = find_batches(name, batches)
        count = sum(
            (item.reference, batch.day, batch.file) in unbooked
            for batch in own
            for item in batch.items
        )
        state = unexecuted[name], findings.get(name, []), name in available, name in held
        files.append(BankFile(name, own, name in stored, count, *state, name in undownloaded))
    return files
