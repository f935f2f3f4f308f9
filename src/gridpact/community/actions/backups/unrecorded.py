"""Actions on the ledger's entries that the office's records lack: recovering and reversing them."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date

from gridpact.community.actions.billing.issuance.lost_rows import check_waiting_rows
from gridpact.community.actions.billing.issuance.recovery import Recovery
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.connection import write_database
from gridpact.community.database.decisions import insert_reversed
from gridpact.community.database.ledger_bills import LedgerBills
from gridpact.community.findings import Finding, Level, build_stop, list_findings
from gridpact.community.invoicing.received_pdf import ReceivedPdf, read_pdf
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import MARKET, Office, Task
from gridpact.community.payments.approvals import require_approval
from gridpact.community.payments.ledger_balances import begin_tracking, reverse_foreign_bookings
from gridpact.community.views.backups.unrecorded import (
    REMEDIES,
    UnrecordedEntry,
    check_caught_up,
    check_records,
    list_unrecorded,
)
from gridpact.core.codec import sha256
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, Money
from gridpact.ledger.days.types import (
    Charge,
    DocumentCount,
    Issued,
    IssuedDocument,
    IssueDocuments,
    Membership,
    SetMembership,
    count_key,
)
from gridpact.ledger.kernel.key_parts import BillKey
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.supply.bills import parse_seller
from gridpact.markets.sharing.rules import has_supply_contracts

ALL = "all"
"""Stands for the ids of all entries on which an action can decide."""
_BILLS = ("document", "cancellation")


def _select(office: Office, ids: Sequence[str], kinds: Collection[str]) -> list[UnrecordedEntry]:
    # A later block may cancel an entry, and `all` must not mean a part of them.
    if behind := check_caught_up(office.folder):
        raise build_stop(behind[0].code, [Problem("", behind[0].message)])
    office.read(may_lack_members=True)
    entries = list_unrecorded(office)
    if ALL in ids:
        return [entry for entry in entries if entry.kind in kinds]
    by_id, problems = {entry.id: entry for entry in entries}, []
    for name in ids:
        if name not in by_id:
            problems.append(Problem(name, Message("No unrecorded entry has this id.")))
        elif by_id[name].kind not in kinds:
            problems.append(Problem(name, REMEDIES[by_id[name].kind]))
    if problems:
        raise build_stop("entry_unknown", problems)
    return [entry for entry in entries if entry.id in ids]


@dataclass(frozen=True)
class RecoverDocuments(Action[tuple[list[ReceivedPdf], list[UnrecordedEntry]], list[str]]):
    """Store the lost documents whose hashes are on the ledger. The result has their numbers."""

    pdfs: Mapping[str, bytes] = field(default_factory=dict, repr=False)
    """The contents of PDFs that were sent, by file name."""
    accepted: Sequence[str] = ()
    """The ids of entries that the office has issued, even if nothing has their hash."""
    issue_date: date | None = None
    name = "recover"
    confirmation = "entry_accepted"
    finishes_first = True
    title = Message("Recovering documents")

    def plan(
        self, office: Office, today: date
    ) -> Plan[tuple[list[ReceivedPdf], list[UnrecordedEntry]]]:
        """Read the PDFs, and find the accepted entries."""
        accepted = _select(office, self.accepted, _BILLS)
        texts = (
            Message(
                "{id} over {amount} becomes a valid document, which is collected or paid out.",
                id=entry.id,
                amount=Money(entry.owed_nano, office.settings.currency),
            )
            for entry in accepted
        )
        pdfs = [read_pdf(*item) for item in self.pdfs.items()]
        findings = list_findings("entry_accepted", Level.CONFIRM, texts)
        return Plan((pdfs, accepted), findings, compute_digest(accepted))

    def apply(
        self, session: Session, preview: tuple[list[ReceivedPdf], list[UnrecordedEntry]]
    ) -> ActionOutcome[list[str]]:
        """Store the documents, and write their PDFs."""
        office, (pdfs, accepted) = session.office, preview
        begin_tracking(office)
        keys = {BillKey(entry.member, entry.bill) for entry in accepted}
        recovery = Recovery(office, pdfs, keys, self.issue_date, session.today)
        waiting_rows = get_mode(office).read_facts().manual_rows
        recovery.run(session.key)
        count = len(recovery.numbers)
        summary = Message(
            "{count} document recovered.", "{count} documents recovered.", count=count
        )
        findings = [
            *self._explain_rest(office, pdfs, keys),
            *check_waiting_rows(office, waiting_rows, set(recovery.numbers)),
            *check_records(office),
        ]
        for number, document in recovery.waiting.items():
            text = Message(
                "{number} of {name} takes over an amount that the office's database lacks. Enter "
                "the member's opening balance again, and then repeat the recovery with the PDFs.",
                number=number,
                name=document.member.name,
            )
            findings.insert(0, Finding("earlier_amount_unknown", Level.WARNING, text))
        if count:
            text = Message(
                "Members may have the recovered documents already, so they are sent only on "
                "request. Their manual rows are billed, so do not enter them again. "
                "Book the bank's statements before you write bank files."
            )
            findings.append(Finding("documents_recovered", Level.NOTE, text))
        return ActionOutcome(recovery.numbers, summary, findings)

    def _explain_rest(
        self, office: Office, pdfs: Sequence[ReceivedPdf], accepted: Collection[BillKey]
    ) -> Iterator[Finding]:
        numbers = {document.number for _, _, document in issued_documents(office)}
        for pdf in pdfs:
            if pdf.number not in numbers:
                text = Message(
                    "{file} was not used: no entry has its hash, or an earlier entry of its member "
                    "is undecided. A PDF of an earlier version may need its entry to be accepted.",
                    file=pdf.file,
                )
                yield Finding("pdf_unused", Level.WARNING, text)
        lost = LedgerBills(office.folder, office.entries).unrecorded
        if any(key not in accepted for key in lost):
            text = Message(
                "Some entries were not recovered, because no draft has their hash: an address, a "
                "reading, a manual row or the date has changed, or their days can no longer be "
                "corrected. Attach the PDFs that were sent, state the documents' date, or accept "
                "the entries that you have issued."
            )
            yield Finding("entries_not_recovered", Level.WARNING, text)
        for key in lost:
            if key in accepted:
                text = Message(
                    "{id} was not accepted, because the office's database gives no such "
                    "documents, or their date is unknown. Decide the member's earlier entries, "
                    "repeat the changes and manual rows since the backup, state the date or "
                    "attach the PDFs. Reverse it only if the office did not issue it.",
                    id="/".join(key),
                )
                yield Finding("entry_not_accepted", Level.WARNING, text)


@dataclass(frozen=True)
class ReverseEntries(Action[list[UnrecordedEntry], int]):
    """Take back entries that the office did not make, or complete an interrupted reversal."""

    ids: Sequence[str] = ()
    name = "reverse"
    confirmation = "entry_reversed"
    finishes_first = True
    title = Message("Reversing entries of the ledger")

    def plan(self, office: Office, today: date) -> Plan[list[UnrecordedEntry]]:
        """Find the entries."""
        entries = _select(office, self.ids, (*_BILLS, "booking", "member"))
        texts = (
            Message(
                "{id} gives up its metering points, and cannot be recovered afterwards.",
                id=entry.id,
            )
            if entry.kind == "member"
            else Message(
                "{id} over {amount} is taken back for good.",
                id=entry.id,
                amount=Money(entry.owed_nano, office.settings.currency),
            )
            for entry in entries
        )
        findings = list_findings("entry_reversed", Level.CONFIRM, texts)
        if any(entry.kind in _BILLS for entry in entries):
            text = Message(
                "The energy and fees of a reversed document are billed again under a new number. "
                "If a member has received it, recover it instead."
            )
            findings.append(Finding("billed_again", Level.WARNING, text))
        return Plan(entries, findings, compute_digest(entries))

    def apply(self, session: Session, preview: list[UnrecordedEntry]) -> ActionOutcome[int]:
        """Record the decision, and take the amounts back on the ledger."""
        office, key = session.office, session.key
        begin_tracking(office)
        members = [entry.member for entry in preview if entry.kind == "member"]
        releases = [
            Task(Kind.MEMBERSHIP, SetMembership(MARKET, member, 0), Membership([], [], []), member)
            for member in members
        ]
        office.write(releases, key)
        # The decision comes first, so the office can work even if the ledger's part has to wait.
        with write_database(office.folder) as db:
            insert_reversed(db, (BillKey(e.member, e.bill) for e in preview if e.kind != "booking"))
        office.has_only_own_bills = False
        reversals = list(_plan_reversals(office))
        require_approval(office, key, reversals)
        office.write(reversals, key)
        reverse_foreign_bookings(office, {e.member for e in preview if e.kind == "booking"}, key)
        count = len(preview)
        summary = Message("{count} entry reversed.", "{count} entries reversed.", count=count)
        return ActionOutcome(count, summary, list(check_records(office)))


def _plan_reversals(office: Office) -> Iterator[Task]:
    """Yield a document with the opposite amount for each reversed entry that has none yet."""
    ledger, counts = LedgerBills(office.folder, office.entries), dict[str, int]()
    for key in ledger.list_pending_reversals():
        member, name = ledger.locate_reversal(key)
        seller = parse_seller(name) if has_supply_contracts(office.market) else ""
        stored = office.value(count_key(MARKET, seller), DocumentCount) or DocumentCount(0)
        number = counts[seller] = counts.get(seller, stored.issued) + 1
        nano, text = -ledger.sum_posted(key), f"reversal of {key.name}"
        payload = Issued(
            number, [Charge(text, nano)], [IssuedDocument(sha256(text.encode()), nano)]
        )
        body = IssueDocuments(MARKET, member, name, number, 0)
        yield Task(Kind.ISSUE_DOCUMENTS, body, payload, f"{member}, {text}")
