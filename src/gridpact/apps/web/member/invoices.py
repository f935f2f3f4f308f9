"""A member's invoices and credit notes: the list, a page for each, and the PDF."""

from base64 import b64encode
from dataclasses import replace
from typing import Any, Literal, NamedTuple

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from msgspec import UNSET
from stdnum import iban
from stdnum.ch import esr

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.data.period_saving import sum_invoiced_penalties
from gridpact.apps.web.framework.rendering import download, render
from gridpact.apps.web.framework.request_context import (
    RequestContext,
    WebRequest,
    get_context,
    only,
)
from gridpact.apps.web.member.access import MEMBERS_ONLY, require_person
from gridpact.apps.web.member.energy_chart import draw_document
from gridpact.apps.web.member.payment_state import (
    PaymentState,
    describe_payment,
    sum_open_amounts,
    sum_payments,
)
from gridpact.community.billing.issue_log import DOCUMENTS, issued_documents
from gridpact.community.billing.pdf_files import repair_bics
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.invoicing import Document
from gridpact.community.invoicing.labels import name_balance, name_kind
from gridpact.community.invoicing.payment_code import draw_payment_code
from gridpact.community.invoicing.pdf import format_address, page_of
from gridpact.community.invoicing.qr_bill import accepts_qr_bills, is_qr_iban, make_qr_bill
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.payments.other_items import read_shares
from gridpact.community.views.backups.office_copy import require_copied
from gridpact.community.views.billing.document_texts import translate_document
from gridpact.community.views.books.labels import KINDS
from gridpact.community.views.books.shares import AMOUNTS, describe_holder
from gridpact.community.views.governance.anchoring import (
    find_anchor_day,
    format_verify_command,
    read_contact,
)
from gridpact.community.views.members.meters import list_meters
from gridpact.community.views.snapshot import Snapshot
from gridpact.community.views.summary.documents import explain_saving
from gridpact.community.views.trading.standing import has_standings, list_periods
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message, join_messages
from gridpact.ledger.kernel.proofs import ProofError

_log = get_logger(__name__)


class InvoiceRow(NamedTuple):
    """An issued document with its payment state."""

    document: Document
    bill: ClosedBill
    kind: Message
    state: PaymentState


class InvoiceDetails(NamedTuple):
    """A document with its lines and the result of its check."""

    row: InvoiceRow
    texts: dict[str, Any]
    """The texts of the PDF, with labels and numbers in the reader's language."""
    check: Literal["complete", "partial", "failed"]


class BalanceRow(NamedTuple):
    """An amount that is open on the member's account."""

    label: Message
    cents: int
    """Positive if the member owes it."""
    number: str = ""
    """The number of its document, if that has another page."""


class Transfer(NamedTuple):
    """The details with which a member pays by bank transfer."""

    payee: str
    """The name, and for a QR-bill also the address, which Swiss banks ask for."""
    iban: str
    reference: str
    code: str
    """The QR code for banking apps, as a data URL; empty without SEPA or a QR-bill."""


@get("/me/invoices", guards=MEMBERS_ONLY, sync_to_thread=True)
def list_invoices(request: WebRequest) -> Response[str]:
    """List the member's documents, below its money summary."""
    context = get_context(request)
    rows, snapshot = list_rows(context), context.community.read()
    person = require_person(context)
    shares, dues = read_shares(context.folder.path).get(person.id), snapshot.list_dues(person.id)
    return render(
        request,
        "member/invoices.html",
        holder=shares and describe_holder(person.id, person.member.party, shares),
        share_amounts=AMOUNTS,
        unpaid_shares=[due for due in dues if due.item.balance_type == "share" and due.cents > 0],
        payee=snapshot.office.settings.account_holder,
        iban=iban.format(snapshot.office.settings.sender.iban),
        rows=rows,
        summary=snapshot.money.summarize(context.member),
        sums=sum_open_amounts(snapshot, context.member),
        penalty_cents=sum_invoiced_penalties(snapshot, context.member),
        accrual=snapshot.money.sum_accrual(context.folder.history.list_days, context.member),
        booked_until=snapshot.booked_until,
    )


@get("/me/invoices/{number:str}", guards=MEMBERS_ONLY, sync_to_thread=True)
def show_invoice(request: WebRequest, number: FromPath[str]) -> Response[str]:
    """Show one of the member's documents."""
    context = get_context(request)
    rows = list_rows(context)
    row = next((row for row in rows if row.document.number == number), None)
    if row is None:
        raise NotFoundException
    snapshot = context.community.read()
    settings = snapshot.office.settings
    document = row.document
    details = _read_details(context, row)
    chart = details.texts["chart"]
    saving = snapshot.money.compare_document(context.member, document)
    return render(
        request,
        "member/invoice.html",
        invoice=details,
        plot=chart and draw_document(context.translator, document, ", ".join(chart["legend"])),
        saving=saving,
        saving_rows=explain_saving(document, saving) if saving else [],
        stated_cents=_get_stated_saving(document),
        standing_path=_locate_penalties(context, document),
        period_saving=snapshot.money.sum_saving(
            context.member, document.first_day, document.last_day
        ),
        paid_cents=sum_payments(snapshot, row.document),
        balance=_list_balance(snapshot, row, rows),
        name_balance=name_balance,
        related=[other for other in rows if _is_related(row.document, other.document)],
        transfer=_describe_transfer(snapshot, row),
        parent_command=format_verify_command(context.folder.path, settings, row.document.number),
        are_anchors_known=bool(read_contact(context.folder.path, settings.parent).answered_s),
        anchor_day=find_anchor_day(context.folder.path, settings, row.document.check_code),
        booked_until=snapshot.booked_until,
    )


@get(
    "/documents/{name:str}",
    guards=[only(Role.MEMBER, Role.OPERATOR)],
    media_type="application/pdf",
    sync_to_thread=True,
)
def send_document(request: WebRequest, name: FromPath[str]) -> Response[bytes]:
    """Send an invoice or a credit note to its member or to the office."""
    context = get_context(request)
    snapshot, number = context.community.read(), name.removesuffix(".pdf")
    is_office = context.role is not Role.MEMBER
    member = "" if is_office else require_person(context).id
    for period, owner, document in issued_documents(snapshot.office):
        if document.number == number and (is_office or owner == member):
            path = context.folder.path / DOCUMENTS / period / f"{number}.pdf"
            if path.is_file():
                require_copied(context.folder.path, [path])
                return download(path.read_bytes(), path.name, "application/pdf", inline=True)
    raise NotFoundException  # also for others' invoices, so that numbers cannot be probed


def list_rows(context: RequestContext) -> list[InvoiceRow]:
    """Return the signed-in member's documents, the latest period and the latest issue first."""
    member, snapshot = require_person(context).id, context.community.read()
    rows = [
        InvoiceRow(
            document, bill, name_kind(document), describe_payment(snapshot, member, document)
        )
        for _, bill in snapshot.list_bills(member)
        for document in bill.documents
    ]
    return sorted(rows, key=lambda row: row.document.last_day)[::-1]


def _get_stated_saving(document: Document) -> int | None:
    """Return the cents that a document's PDF states as the saving after fees, if it has one."""
    if document.network_fee_micro_per_kwh is UNSET or document.elsewhere_cents is None:
        return None
    return document.saved_cents


def _locate_penalties(context: RequestContext, document: Document) -> str:
    """Return the page that explains a statement of penalties, while the ledger has its days."""
    office = context.community.read().office
    if document.purpose != "penalties" or not has_standings(office):
        return ""
    name = office.settings.calendar.name_period(document.first_day)
    with context.folder.read_ledger() as view:
        is_stored = any(period.name == name for period in list_periods(office, view))
    return f"/me/trading?period={name}#standing" if is_stored else ""


def _is_related(document: Document, other: Document) -> bool:
    """Return whether one document cancels, replaces or is set off against the other."""
    return any(
        second.number in (first.cancels, first.replaces, first.set_off and first.set_off.number)
        for first, second in ((document, other), (other, document))
    )


def _list_balance(snapshot: Snapshot, row: InvoiceRow, rows: list[InvoiceRow]) -> list[BalanceRow]:
    """List what is open today on an invoice's account; nothing if that is only the invoice."""
    document = row.document
    if document.kind != "invoice" or document.cancels or document.is_direct or document.rehearsal:
        return []
    kinds = {other.document.number: other.kind for other in rows}
    own, others = [], []
    # An amount that is partly in a SEPA file is due twice, with the same item.
    for item in dict.fromkeys(due.item for due in snapshot.list_dues(row.bill.member)):
        number, cents = item.documents[-1], item.open_cents
        if not cents or item.is_sales_account or parse_issuer(number) != row.bill.seller:
            continue
        if number == document.number:
            own.append(BalanceRow(Message("This invoice"), cents))
        elif item.balance_type == "opening_balance":
            others.append(BalanceRow(Message("Opening balance"), cents))
        elif item.balance_type in ("share", "repayment"):
            others.append(BalanceRow(KINDS[item.balance_type], cents))
        elif item.balance_type:
            others.append(BalanceRow(Message("Payment on account"), cents))
        else:
            others.append(BalanceRow(join_messages(" ", kinds[number], number), cents, number))
    return [*own, *others] if others else []


def _read_details(context: RequestContext, row: InvoiceRow) -> InvoiceDetails:
    """Format a document in the reader's language, and check it against the ledger."""
    document, snapshot = repair_bics(row.document), context.community.read()
    meters = list_meters(context.folder.path, require_person(context))
    names = {meter.point: f"{meter.own_name} ({meter.point})" for meter in meters if meter.own_name}
    points = tuple(names.get(point, point) for point in document.metering_points)
    profile = snapshot.office.settings.general_profile
    shown = translate_document(document, context.translator.language, profile)
    # The page states the saving and the readings' witnesses in cards of their own.
    shown = replace(shown, metering_points=points, elsewhere_cents=None, readings=UNSET)
    texts = page_of(shown, with_payment=False)
    try:
        comparison = snapshot.verify(row.bill, document)
    except ProofError as error:
        _log.error("a document differs from the ledger", number=document.number, reason=str(error))
        return InvoiceDetails(row, texts, "failed")
    return InvoiceDetails(row, texts, "complete" if comparison.is_complete else "partial")


def _describe_transfer(snapshot: Snapshot, row: InvoiceRow) -> Transfer | None:
    """Return the bank details and QR code for an invoice's unpaid amount; None if none is due."""
    document, cents = repair_bics(row.document), row.state.transfer_cents
    if not cents:
        return None
    if not any((snapshot.office.folder / DOCUMENTS).glob(f"[!.]*/{document.number}.pdf")):
        return None  # Its issue is unfinished.
    payee, account = document.payee, iban.compact(snapshot.office.settings.sender.iban)
    if document.is_direct:
        seller = snapshot.people.get(row.bill.seller)
        account = seller.member.party.iban if seller else ""
    else:  # The holder may have been entered since, because a bank has warned about the name.
        payee = replace(payee, name=snapshot.office.settings.account_holder)
    if account != payee.iban and iban.is_valid(account):  # the payee has changed its bank
        payee = replace(payee, iban=account, bic="")
    name, account, reference, picture = payee.name, payee.iban, document.reference, ""
    if document.uses_sepa and payee.iban:
        picture = draw_payment_code(payee, cents, reference)
    elif (bill := make_qr_bill(document, document.number)) and accepts_qr_bills(payee):
        qr_iban = "" if document.is_direct else snapshot.office.settings.sender.compact_qr_iban
        bill = replace(bill, payee=payee, qr_iban=qr_iban, cents=cents)
        account, reference, picture = bill.account, bill.reference, bill.draw_code()
        name = ", ".join(format_address(payee))
        if is_qr_iban(account):
            reference = esr.format(reference)
    code = f"data:image/svg+xml;base64,{b64encode(picture.encode()).decode()}" if picture else ""
    return Transfer(name, iban.format(account), reference, code)
