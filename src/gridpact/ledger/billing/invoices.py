"""Issue invoices and credit notes with gapless numbers and totals that match the bill."""

from gridpact.core.model import Bill, BillLine, LineKind, SlotTariff, Verdict
from gridpact.ledger.days.closure import is_bill_closed
from gridpact.ledger.days.memberships import keeps_days
from gridpact.ledger.days.types import (
    DocumentCount,
    Issued,
    IssueDocuments,
    count_key,
    issued_key,
)
from gridpact.ledger.kernel import account_key
from gridpact.ledger.limits.check import begin_check
from gridpact.ledger.oversight.notices import NoticeBoard, note_manual_rows, note_unreplaced
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.keys import bill_key
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.terms import is_date
from gridpact.ledger.rules.witness import get_witness
from gridpact.ledger.supply.bills import parse_seller


def issue_documents(call: Call, body: IssueDocuments, payload: Issued) -> Verdict:
    """Validate a request to issue documents. Rejections: UNKNOWN_MARKET, NUMBER_WRONG."""
    if not keeps_days(call, body.market):
        return Verdict.UNKNOWN_MARKET
    if payload.first_number != body.first_number:
        return Verdict.NUMBER_WRONG
    return Verdict.ACCEPTED


def apply_documents(claimed: DeferredContext, body: IssueDocuments, payload: Issued) -> Verdict:
    """Post the charges to the bill and close it with its invoices and credit notes.

    A bill from a seller counts in that seller's own sequence of documents.

    Rejections: READINGS_UNCONFIRMED, BILL_ISSUED, NUMBER_WRONG, TOTAL_WRONG, UNKNOWN_PARTY,
    APPROVAL_MISSING, OVERFLOW.
    """
    draft, market = claimed.draft, claimed.rules.markets[body.market]
    # Slots put their amounts on daily bills, whether or not the witness has confirmed them.
    if get_witness(draft) and is_date(body.period):
        return Verdict.READINGS_UNCONFIRMED
    has_sellers = claimed.rules.mechanism(body.market).has_supply_contracts(market)
    seller = parse_seller(body.period) if has_sellers else ""
    key = count_key(body.market, seller)
    if is_bill_closed(draft, body.market, body.participant, body.period):
        return Verdict.BILL_ISSUED
    count = draft.get(key, DocumentCount) or DocumentCount(0)
    if body.first_number != count.issued + 1:
        return Verdict.NUMBER_WRONG
    bill = draft.get(bill_key(body.participant, body.period), Bill)
    charged_nano = sum(charge.amount_nano for charge in payload.charges)
    billed_nano = charged_nano + (bill.total_nano if bill is not None else 0)
    if sum(document.total_nano for document in payload.documents) != billed_nano:
        return Verdict.TOTAL_WRONG
    if any(draft.entry(account_key(name)) is None for name in (body.participant, seller) if name):
        return Verdict.UNKNOWN_PARTY
    if check := begin_check(claimed):
        totals = [document.total_nano for document in payload.documents]
        if check.book_documents(body.participant, seller, bill, totals):
            return Verdict.APPROVAL_MISSING
        check.require_range()
    lines = [
        BillLine(0, LineKind.HANDLING_FEE, 0, charge.text, 0, 0, charge.amount_nano)
        for charge in payload.charges
    ]
    # An overflow is detected only after lines are written, so post to a scratch copy first.
    for into in (draft.fork(), draft):
        postings = SlotPostings(into, SlotTariff(0, 0, 0, body.market, body.period))
        postings.enter(body.participant, 0, lines)
        if seller:  # VAT and rounding on its invoices are the seller's, not the organiser's.
            postings.book_difference(seller, lines, [])
        postings.close()
    if check:
        check.store(draft)
        note_manual_rows(claimed, body.market, check.manual_rows)
        if change_nano := check.unreplaced_nano.get(body.participant):
            note_unreplaced(claimed, body.market, body.participant, change_nano)
        for member, size_nano in check.undocumented_nano.items():
            board = NoticeBoard(claimed, body.market)
            board.add(NoticeKind.UNDOCUMENTED_BILL, member, amount_nano=size_nano)
    draft.put(issued_key(body.participant, body.period), payload)
    draft.put(key, DocumentCount(count.issued + len(payload.documents)))
    return Verdict.ACCEPTED
