"""The claim that a PDF makes to a partner, from its XML and from the JSON whose hash was issued."""

from __future__ import annotations

import re
from decimal import Decimal
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.invoicing.factur_x import TYPES
from gridpact.community.invoicing.received_pdf import STORED_FORM
from gridpact.community.invoicing.types import Document
from gridpact.community.views.proofs.invoice_data import CANCELLATIONS, INVOICES
from gridpact.community.views.proofs.issued import DocumentClaim, Due
from gridpact.core.codec import sha256
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.kernel.proofs import ProofError
from gridpact.ledger.supply.bills import parse_seller
from gridpact.node.membership.community_accounts import compact_iban

if TYPE_CHECKING:
    from gridpact.community.views.proofs.invoice_data import InvoiceData

_AMOUNT = re.compile(r"-?\d{1,12}(\.\d{1,9})?", re.ASCII)
_OWED_BY_MEMBER = {TYPES["invoice", False], TYPES["self_billed", True]}


def build_document_claim(
    data: InvoiceData, bill_key: str, attachment: bytes | None
) -> DocumentClaim:
    """Return what a document claims; raise ProofError if its embedded data contradict each other.

    Args:
        attachment: the PDF's `document.json`, if it has one.
    """
    is_cancellation = data.type_code in CANCELLATIONS
    if data.type_code not in TYPES.values() or (is_cancellation and not data.earlier_number):
        raise ProofError(f"the invoice data cannot be read: wrong type code {data.type_code!r}")
    total_nano, due_nano = _parse_nano(f"{data.total:f}"), _parse_nano(data.due)
    sign = -1 if data.type_code in _OWED_BY_MEMBER else 1
    # The bill decides whose document it is, so that a forger cannot pose as a seller.
    has_seller = bool(parse_seller(bill_key))
    document_hash, is_payable = b"", True
    if attachment is None or has_seller:
        is_communitys = data.type_code in INVOICES and (data.has_organiser or not has_seller)
        accounts = [data.payee_iban] if is_communitys else []
    else:
        document = _read_attachment(attachment)
        _require_agreement(data, total_nano - due_nano, document)
        document_hash = sha256(attachment)
        is_payable = not (document.carried_forward or document.rehearsal)
        accounts = [document.community.iban, document.qr_iban or ""]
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


def _parse_nano(text: str) -> int:
    if not _AMOUNT.fullmatch(text):
        raise ProofError(f"the invoice data cannot be read: {text[:40]!r} is not an amount")
    return int(Decimal(text).scaleb(9))


def _read_attachment(attachment: bytes) -> Document:
    try:
        return msgspec.json.decode(attachment, type=Document)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise ProofError(f"its {STORED_FORM} cannot be read: {error}") from error


def _require_agreement(data: InvoiceData, settled_nano: int, document: Document) -> None:
    """Compare the XML with the JSON. The partner compares the total with its ledger instead."""
    payer_iban = data.parties["buyer"][1]
    agreements = {
        "kind": data.type_code == TYPES[document.kind, bool(document.cancels)],
        "number": data.number == document.number,
        "earlier document": data.earlier_number == (document.cancels or document.replaces),
        "payment reference": data.reference == document.reference,
        "last day": data.last_day == f"{document.last_day:%Y%m%d}",
        "amount due": settled_nano == (document.owed_cents - document.due_cents) * NANO_PER_CENT,
        "account": compact_iban(data.payee_iban) in {"", compact_iban(document.seller.iban)},
        "debited account": compact_iban(payer_iban) in {"", compact_iban(document.buyer.iban)},
    }
    for name, is_same in agreements.items():
        if not is_same:
            raise ProofError(f"the {name} of {data.number} is not the one in its {STORED_FORM}")
