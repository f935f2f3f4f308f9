"""Issue of numbered documents: render them, store them, put them on the ledger, publish the files.

Nothing changes until every PDF exists. After that, a command that was killed is completed by
running it again, so no number is issued twice or left out.
"""

import os
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.actions.billing.issuance.receivables import changes_earlier_entries
from gridpact.community.billing.issue_log import (
    DOCUMENTS,
    PLAN,
    exclude_forgotten,
    read_bills,
    read_closed_bills,
)
from gridpact.community.billing.pdf_files import stage_pdfs
from gridpact.community.database.connection import write_database
from gridpact.community.database.invoices import insert_bill
from gridpact.community.database.ledger_bills import LedgerBills
from gridpact.community.database.period_facts import PeriodFacts, save_period_facts
from gridpact.community.findings import build_stop
from gridpact.community.json_lists import write_list
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import MARKET, Task, command_line
from gridpact.community.payments.approvals import has_limit, require_approval, withdraw_requests
from gridpact.community.payments.ledger_balances import begin_tracking, update_ledger_balances
from gridpact.core.codec import sha256
from gridpact.core.errors import Problem
from gridpact.core.model import Bill
from gridpact.core.text.translation import Message
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.days.types import (
    Charge,
    DocumentCount,
    Issued,
    IssuedDocument,
    IssueDocuments,
    count_key,
)
from gridpact.ledger.limits.types import Purpose
from gridpact.ledger.rules.keys import bill_key
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


def issue_bills(
    office: Office,
    period: str,
    new_bills: Sequence[ClosedBill],
    key: SigningKey,
    progress: Callable[[int, int], None] | None = None,
    facts: Mapping[str, PeriodFacts] | None = None,
) -> list[Path]:
    """Issue a period's new bills, finish any that an interrupted run left, and write the PDFs.

    Args:
        facts: the facts of periods, which are stored in one transaction with the bills.
    Returns:
        the PDFs of all documents of the period.
    Raises:
        InputError: a document cannot be rendered, its number was used before, a charge waits
            for an approval, or the office's validator cannot commit.
    """
    require_unused_numbers(office, new_bills)
    if new_bills:  # They are stored before the ledger gets them. Missing PDFs need no node.
        office.require_node()
    # Numbers have no gaps, so one bill that waits holds up all, before any number is taken.
    if has_limit(office):
        require_approval(office, key, plan_issue(office, period, new_bills))
    all_bills = [*read_bills(office, period), *new_bills]
    bills, folder = exclude_forgotten(office, all_bills), office.folder / DOCUMENTS / period
    with stage_pdfs(office, period, bills, progress):
        record_bills(office, period, new_bills, key, facts)
        # Other programs read this file; gridpact itself reads only the database.
        write_list(folder / PLAN, all_bills)
    return [folder / f"{document.number}.pdf" for bill in bills for document in bill.documents]


def record_bills(
    office: Office,
    period: str,
    new_bills: Sequence[ClosedBill],
    key: SigningKey,
    facts: Mapping[str, PeriodFacts] | None = None,
) -> None:
    """Store new bills, and put all of a period's bills on the ledger that are not there yet."""
    begin_tracking(office)
    with write_database(office.folder) as db:
        for bill in new_bills:
            insert_bill(db, period, bill)
        if facts:
            save_period_facts(db, facts)
    office.write(plan_issue(office, period, ()), key)
    billed = {bill.member for bill in new_bills for item in bill.documents if not item.cancels}
    withdraw_requests(office, key, Purpose.DOCUMENT, sorted(billed))
    issued = (item for bill in read_closed_bills(office).get(period, ()) for item in bill.documents)
    # No payment is ever booked for a direct invoice, and none may follow a changed entry.
    if get_mode(office).issuer == "seller" or any(map(changes_earlier_entries, issued)):
        update_ledger_balances(office, key)


def plan_issue(office: Office, period: str, new_bills: Sequence[ClosedBill]) -> list[Task]:
    """Return the tasks for a period's new bills, and for its stored ones that the ledger lacks."""
    bills = exclude_forgotten(office, [*read_bills(office, period), *new_bills])
    ledger, has_sellers = (
        LedgerBills(office.folder, office.entries),
        get_mode(office).issuer == "seller",
    )
    tasks, counts = [], dict[str, int]()
    for bill in bills:
        if office.entries.is_issued(key := ledger.locate(bill.member, bill.bill or period)):
            continue
        # Somebody else may have taken the bill's positions since its documents were numbered.
        seller = bill.seller if has_sellers else ""
        stored = office.value(count_key(MARKET, seller), DocumentCount) or DocumentCount(0)
        first_number = max(bill.first_number, counts.get(seller, stored.issued) + 1)
        counts[seller] = first_number + len(bill.documents) - 1
        tasks.append(_make_task(office, key.name, bill, first_number))
    return tasks


def total_nano(document: Document) -> int:
    """Return a document's total as the ledger stores it, positive in the member's favour."""
    sign = -1 if document.kind == "invoice" else 1
    return sign * document.owed_cents * NANO_PER_CENT


def require_unused_numbers(office: Office, bills: Sequence[ClosedBill]) -> None:
    """Reject a number that has a PDF already, as when a backup was copied over a newer folder."""
    names = {f"{document.number}.pdf" for bill in bills for document in bill.documents}
    for folder in sorted(filter(Path.is_dir, (office.folder / DOCUMENTS).glob("[!.]*"))):
        if used := names.intersection(os.listdir(folder)):  # noqa: PTH208 - much faster
            text = Message(
                "The office's database lacks this document, and its number would be issued again. "
                "If members have received it, state the last number that was issued with "
                "`{command}`. Otherwise move such files out of the folder.",
                command=command_line("confirm-restore", office.folder, "--last-number", "NUMBER"),
            )
            raise build_stop("number_in_use", [Problem(str(folder / min(used)), text)])


def _make_task(office: Office, name: str, bill: ClosedBill, first_number: int) -> Task:
    on_ledger = office.value(bill_key(bill.member, name), Bill)
    documents = [
        IssuedDocument(sha256(msgspec.json.encode(document)), total_nano(document))
        for document in bill.documents
    ]
    # `require_explained_totals` has proved that the rest consists of nothing else.
    rest_nano = sum(map(total_nano, bill.documents)) - (on_ledger.total_nano if on_ledger else 0)
    # Without documents it takes the whole bill back, so that nobody owes anything for it.
    text = "fees, taxes and rounding" if documents else "closed without a document"
    charges = [Charge(text, rest_nano)] if rest_nano else []
    return Task(
        Kind.ISSUE_DOCUMENTS,
        IssueDocuments(MARKET, bill.member, name, first_number, 0),
        Issued(first_number, charges, documents),
        f"documents of {bill.member}, {name}",
    )
