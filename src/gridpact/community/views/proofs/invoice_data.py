"""The amounts and days that the XML within an invoice or credit note states."""

from __future__ import annotations

import re
from datetime import date
from decimal import Decimal, InvalidOperation
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.invoicing.readings_claim import SUBJECT_CODE
from gridpact.ledger.kernel.proofs import ProofError

if TYPE_CHECKING:
    from lxml.etree import _Element

INVOICES, CANCELLATIONS = {"380", "381"}, {"381", "261"}
"""EN 16931 document type codes; the cancellation of an invoice is in both sets."""
CHARGES = "grid or market charges"
"""The part of a total that the ledger has for anything but energy between members."""
_PERIOD = "ApplicableHeaderTradeSettlement/BillingSpecifiedPeriod"


class Row(NamedTuple):
    """A row of a document."""

    item: str
    """The ledger's item; empty for a fee."""
    first_day: str
    part: str
    """The part of the total to which it belongs."""
    amount: Decimal
    quantity: str


class InvoiceData(NamedTuple):
    """The statements of a document that a proof can confirm. Days are written as `20261130`."""

    type_code: str
    number: str
    earlier_number: str
    """The document that this one cancels or replaces."""
    member_name: str
    first_day: str
    last_day: str
    currency: str
    rows: list[Row]
    parts: dict[str, Decimal]
    """The sums that make up the total."""
    total: Decimal
    readings_notes: list[str]
    parties: dict[str, tuple[str, str]]
    """The name and IBAN of `buyer` and `seller`; the IBAN is empty unless the XML shows it."""
    due: str
    reference: str
    payee_iban: str
    has_organiser: bool
    """Whether the payee is not the seller, but the organiser who collects for it."""

    @property
    def purpose(self) -> str:
        """The purpose, as `Document.purpose` names it."""
        if self.type_code not in INVOICES:
            return "self_billed"
        return "penalties" if any(row.item == "penalty" for row in self.rows) else "invoice"

    def parse_last_day(self) -> date:
        """Return the last day of the period, which is never before its first."""
        try:
            return date.fromisoformat(max(self.first_day, self.last_day))
        except ValueError as error:
            raise ProofError(f"the invoice data cannot be read: {error}") from error

    def sum_energy_wh(self) -> Decimal:
        """Return the period's energy between members."""
        quantities = (_parse_amount(row.quantity) for row in self.rows if row.part == "energy")
        return sum(quantities, Decimal(0)).scaleb(3)


def read_invoice_data(xml: bytes, ledger_currency: str) -> InvoiceData:
    """Read a document's XML; raise ProofError if it is malformed or does not add up."""
    root = _parse_xml(xml)
    find = partial(_find_text, root)
    type_code = find("ExchangedDocument/TypeCode")
    number = find("ExchangedDocument/ID")
    first_day = find(f"{_PERIOD}/DateTimeString")
    currency = find("InvoiceCurrencyCode")
    if not re.fullmatch("[A-Z]{3}", currency) or ledger_currency not in {"", currency}:
        raise ProofError(f"the invoice data cannot be read: wrong currency {currency!r}")
    elements = root.findall(".//{*}IncludedSupplyChainTradeLineItem")
    rows = [_read_row(element, first_day) for element in elements]
    parts = dict.fromkeys(("energy", CHARGES, "corrections", "fee"), Decimal(0))
    for row in rows:
        parts[row.part] += row.amount
    parts["VAT"] = _parse_amount(find("TaxTotalAmount") or "0")
    total = _parse_amount(find("GrandTotalAmount"))
    if (sum_of_parts := sum(parts.values())) != total:
        raise ProofError(
            f"the parts of {number} are {sum_of_parts} {currency}, but its total is {total} "
            f"{currency}"
        )
    has_organiser = root.find(".//{*}PayeeTradeParty") is not None  # Then the account is its own.
    payee_iban = find("PayeePartyCreditorFinancialAccount/IBANID")
    buyer_iban = find("PayerPartyDebtorFinancialAccount/IBANID")
    return InvoiceData(
        type_code=type_code,
        number=number,
        earlier_number=find("InvoiceReferencedDocument/IssuerAssignedID"),
        member_name=find(f"{'Buyer' if type_code in INVOICES else 'Seller'}TradeParty/Name"),
        first_day=first_day,
        last_day=find(f"{_PERIOD}/EndDateTime/DateTimeString"),
        currency=currency,
        rows=rows,
        parts=parts,
        total=total,
        readings_notes=[
            _find_text(note, "Content")
            for note in root.iterfind(".//{*}IncludedNote")
            if _find_text(note, "SubjectCode") == SUBJECT_CODE
        ],
        parties={
            "buyer": (find("BuyerTradeParty/Name"), buyer_iban),
            "seller": (find("SellerTradeParty/Name"), "" if has_organiser else payee_iban),
        },
        due=find("DuePayableAmount") or find("GrandTotalAmount"),
        reference=find("PaymentReference"),
        payee_iban=payee_iban,
        has_organiser=has_organiser,
    )


def name_part(item: str, *, is_early: bool) -> str:
    """Return the part of a total to which a ledger's item belongs."""
    if is_early:
        return "corrections"
    return "energy" if item == "energy" else CHARGES


def _read_row(element: _Element, first_day: str) -> Row:
    find = partial(_find_text, element)
    day = find("BillingSpecifiedPeriod/DateTimeString")
    is_energy = element.find(".//{*}BilledQuantity[@unitCode='KWH']") is not None
    item = find("SellerAssignedID") or ("energy" if is_energy else "")
    part = name_part(item, is_early="" < day < first_day) if item else "fee"
    return Row(item, day, part, _parse_amount(find("LineTotalAmount")), find("BilledQuantity"))


def _find_text(element: _Element, path: str) -> str:
    steps = "//".join(f"{{*}}{name}" for name in path.split("/"))
    return element.findtext(f".//{steps}") or ""


def _parse_xml(xml: bytes) -> _Element:
    from lxml import etree

    try:
        root = etree.fromstring(xml, etree.XMLParser(resolve_entities=False, no_network=True))
    except etree.XMLSyntaxError as error:
        raise ProofError(f"the invoice data cannot be read: {error}") from error
    if root.getroottree().docinfo.doctype:
        raise ProofError("the invoice data cannot be read: it contains a document type declaration")
    return root


def _parse_amount(text: str) -> Decimal:
    try:
        return Decimal(text)
    except InvalidOperation as error:
        raise ProofError(f"the invoice data cannot be read: {text!r} is not an amount") from error
