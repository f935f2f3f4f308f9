"""The claim that a PDF makes to a partner, from its XML and from the JSON whose hash was issued."""

from decimal import Decimal
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.invoicing.factur_x import TYPES
from gridpact.community.invoicing.received_pdf import STORED_FORM
from gridpact.community.views.proofs.invoice_data import CANCELLATIONS, INVOICES, VatRate
from gridpact.community.views.proofs.issued import DocumentClaim, Due
from gridpact.community.views.proofs.sums import CENT, require_agreement, sum_by_key
from gridpact.core.codec import sha256
from gridpact.ledger.kernel.proofs import ProofError
from gridpact.ledger.supply.bills import parse_seller
from gridpact.node.membership.community_accounts import compact_iban

if TYPE_CHECKING:
    from gridpact.community.views.proofs.invoice_data import InvoiceData

_OWED_BY_MEMBER = {TYPES["invoice", False], TYPES["self_billed", True]}


class _Party(msgspec.Struct):
    name: str
    street: str = ""
    post_code: str = ""
    town: str = ""
    iban: str = ""


class _Vat(msgspec.Struct):
    category: str
    rate_permille: int


class _Line(msgspec.Struct):
    quantity_milli: int
    unit: str
    price_micro: int
    net_cents: int
    vat: _Vat


class _Amount(msgspec.Struct):
    cents: int = 0


class _StoredForm(msgspec.Struct):
    """The fields of `Document` that all checkers compare. Later versions may change the others."""

    kind: str
    number: str
    reference: str
    issued: str
    due: str
    last_day: str
    seller: _Party
    buyer: _Party
    lines: list[_Line]
    cancels: str = ""
    replaces: str = ""
    paid_cents: int = 0
    sent_cents: int = 0
    account_cents: int = 0
    set_off: _Amount = msgspec.field(default_factory=_Amount)
    write_off_reductions: tuple[_Amount, ...] = ()
    carried_forward: bool = False
    rehearsal: bool = False
    qr_iban: str = ""

    def sum_settled_cents(self) -> int:
        """Return the part of the total that is not due."""
        withheld_cents = 0 if self.cancels else sum(r.cents for r in self.write_off_reductions)
        paid_cents = self.paid_cents + self.sent_cents
        return self.set_off.cents + self.account_cents + paid_cents - withheld_cents


def build_document_claim(
    data: InvoiceData, bill_key: str, attachment: bytes | None
) -> DocumentClaim:
    """Return what a document claims; raise ProofError if its embedded data contradict each other.

    Args:
        attachment: the PDF's `document.json`, if it has one.
    """
    is_cancellation = data.type_code in CANCELLATIONS
    is_known = data.type_code in TYPES.values() and bool(data.earlier_number or not is_cancellation)
    require_agreement(data, {"its kind": is_known})
    total_nano, due_nano = int(data.total.scaleb(9)), int(data.due.scaleb(9))
    sign = -1 if data.type_code in _OWED_BY_MEMBER else 1
    # The bill decides whose document it is, so that a forger cannot pose as a seller.
    has_seller = bool(parse_seller(bill_key))
    document_hash, is_payable = b"", True
    if attachment is None or has_seller:
        is_communitys = data.type_code in INVOICES and (data.has_organiser or not has_seller)
        accounts = data.payee_ibans[:1] if is_communitys else []
    else:
        document = _read_attachment(attachment)
        _compare_attachment(data, document)
        document_hash = sha256(attachment)
        is_payable = not (document.carried_forward or document.rehearsal)
        community = document.seller if document.kind == "invoice" else document.buyer
        accounts = [community.iban, document.qr_iban]
    due: Due = "total" if due_nano == total_nano and is_payable else "other"
    if sign * due_nano < min(sign * total_nano, 0):
        due = "higher"
    return DocumentClaim(
        total_nano=sign * total_nano,
        currency=data.currency,
        number=data.number,
        cancels=data.earlier_number if is_cancellation else "",
        replaces="" if is_cancellation else data.earlier_number,
        document_hash=document_hash,
        due=due,
        accounts=tuple(filter(None, map(compact_iban, accounts))),
    )


def _read_attachment(attachment: bytes) -> _StoredForm:
    try:
        return msgspec.json.decode(attachment, type=_StoredForm)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise ProofError(f"its {STORED_FORM} cannot be read: {error}") from error


def _compare_attachment(data: InvoiceData, document: _StoredForm) -> None:
    """Compare the XML with the JSON, whose lines the XML may add up."""
    stored_nets = sum_by_key(
        (VatRate(line.vat.category, Decimal(line.vat.rate_permille) / 10), line.net_cents * CENT)
        for line in document.lines
    )
    # Lump sums are added up into one piece at a new price, so only their amounts compare.
    stored_quantities = sum_by_key(
        ((line.unit, Decimal(line.price_micro).scaleb(-6)), Decimal(line.quantity_milli) / 1000)
        for line in document.lines
        if line.unit != "piece"
    )
    quantities = sum_by_key(
        ((row.unit, row.price), row.quantity) for row in data.rows if row.unit != "piece"
    )
    accounts = [(iban, document.seller) for iban in data.payee_ibans]
    accounts.append((data.parties["buyer"][1], document.buyer))
    days = [day.replace("-", "") for day in (document.issued, document.due, document.last_day)]
    addresses = [
        text
        for party in (document.seller, document.buyer)
        for text in (party.name, party.street, party.post_code, party.town)
    ]
    agreements = {
        "its kind": data.type_code == TYPES.get((document.kind, bool(document.cancels))),
        "its number": data.number == document.number,
        "the earlier document": data.earlier_number == (document.cancels or document.replaces),
        "its reference": data.reference == document.reference,
        "a date": [data.issue_day, data.due_day, data.last_day] == days,
        "a name or an address": data.addresses == addresses,
        "its amounts": sum_by_key((row.vat, row.amount) for row in data.rows) == stored_nets,
        "its quantities and prices": quantities == stored_quantities,
        "the amount due": data.prepaid == document.sum_settled_cents() * CENT,
        "an account": all(
            compact_iban(iban) in {"", compact_iban(party.iban)} for iban, party in accounts
        ),
    }
    require_agreement(data, agreements)
