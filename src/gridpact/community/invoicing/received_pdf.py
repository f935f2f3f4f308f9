"""The data that is embedded in the PDF of a document, read back from an untrusted file."""

import io
import re
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.invoicing.factur_x import PAYMENT_INFORMATION, REASON, UNITS
from gridpact.community.invoicing.pdf import XML_NAME
from gridpact.community.invoicing.references import NUMBER
from gridpact.community.invoicing.types import Line
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from lxml.etree import _Element

STORED_FORM = "document.json"
"""The attachment whose hash the ledger has. Only communities with several validators embed it."""
_SETTLEMENT = "ApplicableHeaderTradeSettlement"


@dataclass(frozen=True, slots=True, kw_only=True)
class ReceivedPdf:
    """The stored form of a document, if its PDF has one, and the values of its Factur-X XML."""

    file: str
    stored_form: bytes
    number: str
    member_number: str
    earlier_number: str
    """The number of the document that it cancels or replaces, if any."""
    issued: date
    due: date
    first_day: date
    lines: tuple[Line, ...]
    """The rows, which lack the marks of one-off fees and corrections."""
    notes: tuple[str, ...] = ()
    correction_reasons: tuple[str, ...] = ()
    earlier_cents: int = 0
    """The member's arrears or credit, without a sign."""


def read_pdf(file: str, content: bytes) -> ReceivedPdf:
    """Read a PDF's attachments.

    Raises:
        InputError: it is not the PDF of an invoice or a credit note.
    """
    from lxml import etree
    from pypdf import PdfReader
    from pypdf.errors import PyPdfError

    parser = etree.XMLParser(resolve_entities=False, no_network=True)
    try:
        files = PdfReader(io.BytesIO(content)).attachments
        stored_form = files[STORED_FORM][0] if STORED_FORM in files else b""
        return _read_xml(file, stored_form, etree.fromstring(files[XML_NAME][0], parser))
    except (PyPdfError, etree.XMLSyntaxError, LookupError, ValueError, ArithmeticError) as error:
        text = Message(
            "This is not the PDF of an invoice or a credit note as it was sent. A scanned or "
            "printed copy lacks its data."
        )
        raise InputError([Problem(file, text)]) from error


def _find(element: _Element, path: str) -> str:
    return element.findtext(".//" + "//".join(f"{{*}}{name}" for name in path.split("/"))) or ""


def _read_xml(file: str, stored_form: bytes, root: _Element) -> ReceivedPdf:
    def read_day(path: str) -> date:
        return date.fromisoformat(_find(root, f"{path}/DateTimeString"))

    if not NUMBER.fullmatch(number := _find(root, "ExchangedDocument/ID")):
        raise ValueError(number)
    reasons = {
        _find(tax, "CategoryCode"): _find(tax, "ExemptionReason")
        for tax in root.iterfind(f".//{{*}}{_SETTLEMENT}/{{*}}ApplicableTradeTax")
    }
    is_invoice = _find(root, "ExchangedDocument/TypeCode") in ("380", "381")
    rows = root.iterfind(".//{*}IncludedSupplyChainTradeLineItem")
    notes = [
        (_find(note, "SubjectCode"), _find(note, "Content"))
        for note in root.iterfind(".//{*}IncludedNote")
    ]
    return ReceivedPdf(
        file=file,
        stored_form=stored_form,
        number=number,
        member_number=_find(root, f"{'Buyer' if is_invoice else 'Seller'}TradeParty/ID"),
        earlier_number=_find(root, "InvoiceReferencedDocument/IssuerAssignedID"),
        issued=read_day("ExchangedDocument/IssueDateTime"),
        due=read_day("DueDateDateTime"),
        first_day=read_day(f"{_SETTLEMENT}/StartDateTime"),
        lines=tuple(_read_line(row, reasons) for row in rows),
        notes=tuple(text for code, text in notes if not code),
        correction_reasons=tuple(text for code, text in notes if code == REASON),
        earlier_cents=int(re.sub("[^0-9]", "", dict(notes).get(PAYMENT_INFORMATION, "")) or 0),
    )


def _read_line(row: _Element, reasons: dict[str, str]) -> Line:
    def read_scaled(path: str, digits: int) -> int:
        if not (number := Decimal(_find(row, path) or 0).scaleb(digits)).adjusted() < 19:
            raise ValueError(path)
        return int(number)

    units = {code: unit for unit, code in UNITS.items()}
    category = _find(row, "ApplicableTradeTax/CategoryCode")
    fields: dict[str, object] = {
        "what": _find(row, "SpecifiedTradeProduct/Name"),
        "quantity_milli": read_scaled("BilledQuantity", 3),
        "unit": units[row.findall(".//{*}BilledQuantity")[0].get("unitCode", "")],
        "price_micro": read_scaled("NetPriceProductTradePrice/ChargeAmount", 6),
        "net_cents": read_scaled("LineTotalAmount", 2),
        "vat": {
            "category": category,
            "rate_permille": read_scaled("RateApplicablePercent", 1),
            "reason": reasons.get(category, ""),
        },
    }
    for name, tag in (("first_day", "StartDateTime"), ("last_day", "EndDateTime")):
        if day := _find(row, f"{tag}/DateTimeString"):
            fields[name] = date.fromisoformat(day)
    if item := _find(row, "SellerAssignedID"):
        fields["item"] = item
    return msgspec.convert(fields, Line)  # Its error for a wrong value is a ValueError.
