"""The amounts and days that the XML within an invoice or credit note states."""

import re
from datetime import date
from decimal import Decimal
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.invoicing.factur_x import UNITS
from gridpact.community.invoicing.readings_claim import SUBJECT_CODE
from gridpact.ledger.kernel.proofs import ProofError

if TYPE_CHECKING:
    from lxml.etree import _Element

INVOICES, CANCELLATIONS = {"380", "381"}, {"381", "261"}
"""EN 16931 document type codes; the cancellation of an invoice is in both sets."""
CHARGES = "grid or market charges"
"""The part of a total that the ledger has for anything but energy between members."""
_PERIOD = "ApplicableHeaderTradeSettlement/BillingSpecifiedPeriod"
_TOTALS = "SpecifiedTradeSettlementHeaderMonetarySummation"
_NUMBER = re.compile(r"-?\d{1,12}(\.\d{1,9})?", re.ASCII)
_UNITS = {code: unit for unit, code in UNITS.items()}


class VatRate(NamedTuple):
    """A category of VAT, with its rate."""

    category: str
    percent: Decimal


class VatGroup(NamedTuple):
    """The net amount of the rows with one VAT rate, and the VAT on it."""

    vat: VatRate
    basis: Decimal
    amount: Decimal


class Row(NamedTuple):
    """A row of a document."""

    item: str
    """The ledger's item; empty for a fee."""
    first_day: str
    part: str
    """The part of the total to which it belongs."""
    amount: Decimal
    quantity: Decimal
    unit: str
    price: Decimal
    vat: VatRate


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
    net_totals: tuple[Decimal, Decimal]
    """The sum of the rows and the basis of VAT, which are the same on every issued document."""
    vat_groups: list[VatGroup]
    total: Decimal
    prepaid: Decimal
    readings_notes: list[str]
    parties: dict[str, tuple[str, str]]
    """The name and IBAN of `buyer` and `seller`; the IBAN is empty unless the XML shows it."""
    due: Decimal
    reference: str
    payee_ibans: list[str]
    addresses: list[str]
    """The name, street, post code and town of the seller, and then those of the buyer."""
    issue_day: str
    due_day: str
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


class _NumberReader:
    """Reads the amounts, quantities and rates of an XML, and finds those that nobody has read."""

    def __init__(self, root: _Element) -> None:
        endings = "Amount", "Quantity", "Percent"
        self._unread = {item for item in root.iter("{*}*") if str(item.tag).endswith(endings)}

    def read(self, parent: _Element, path: str, default: str = "") -> Decimal:
        element = _find(parent, path)
        self._unread -= {element}
        text = default if element is None else _get_text(element)
        if not _NUMBER.fullmatch(text):
            raise ProofError(f"the invoice data cannot be read: {text[:40]!r} is not an amount")
        return Decimal(text)

    def require_all_read(self) -> None:
        # An accounting program would book an added charge, or the second of two amounts.
        if self._unread:
            raise ProofError("the invoice data cannot be read: it has a number that is not checked")


def read_invoice_data(xml: bytes, ledger_currency: str) -> InvoiceData:
    """Read a document's XML; raise ProofError if it is malformed or its total is wrong."""
    root = _parse_xml(xml)
    find = partial(_find_text, root)
    type_code = find("ExchangedDocument/TypeCode")
    number = find("ExchangedDocument/ID")
    first_day = find(f"{_PERIOD}/DateTimeString")
    currency = find("InvoiceCurrencyCode")
    if not re.fullmatch("[A-Z]{3}", currency) or ledger_currency not in {"", currency}:
        raise ProofError(f"the invoice data cannot be read: wrong currency {currency!r}")
    elements = root.findall(".//{*}IncludedSupplyChainTradeLineItem")
    numbers = _NumberReader(root)
    rows = [_read_row(element, first_day, numbers) for element in elements]
    parts = dict.fromkeys(("energy", CHARGES, "corrections", "fee"), Decimal(0))
    for row in rows:
        parts[row.part] += row.amount
    parts["VAT"] = numbers.read(root, "TaxTotalAmount", "0")
    total = numbers.read(root, "GrandTotalAmount")
    if (sum_of_parts := sum(parts.values())) != total:
        raise ProofError(
            f"the parts of {number} are {sum_of_parts} {currency}, but its total is {total} "
            f"{currency}"
        )
    vat_groups = [
        VatGroup(
            _read_vat(element, numbers),
            numbers.read(element, "BasisAmount"),
            numbers.read(element, "CalculatedAmount"),
        )
        for element in root.iterfind(".//{*}ApplicableHeaderTradeSettlement//{*}ApplicableTradeTax")
    ]
    has_organiser = root.find(".//{*}PayeeTradeParty") is not None  # Then the account is its own.
    payees = root.findall(".//{*}PayeePartyCreditorFinancialAccount//{*}IBANID")
    payee_iban = _get_text(payees[0]) if payees else ""
    buyer_iban = find("PayerPartyDebtorFinancialAccount/IBANID")
    data = InvoiceData(
        type_code=type_code,
        number=number,
        earlier_number=find("InvoiceReferencedDocument/IssuerAssignedID"),
        member_name=find(f"{'Buyer' if type_code in INVOICES else 'Seller'}TradeParty/Name"),
        first_day=first_day,
        last_day=find(f"{_PERIOD}/EndDateTime/DateTimeString"),
        currency=currency,
        rows=rows,
        parts=parts,
        net_totals=(
            numbers.read(root, f"{_TOTALS}/LineTotalAmount"),
            numbers.read(root, "TaxBasisTotalAmount"),
        ),
        vat_groups=vat_groups,
        total=total,
        prepaid=numbers.read(root, "TotalPrepaidAmount", "0"),
        readings_notes=[
            _find_text(note, "Content")
            for note in root.iterfind(".//{*}IncludedNote")
            if _find_text(note, "SubjectCode") == SUBJECT_CODE
        ],
        parties={
            "buyer": (find("BuyerTradeParty/Name"), buyer_iban),
            "seller": (find("SellerTradeParty/Name"), "" if has_organiser else payee_iban),
        },
        due=numbers.read(root, "DuePayableAmount"),
        reference=find("PaymentReference"),
        payee_ibans=[_get_text(payee) for payee in payees],
        addresses=[
            find(f"{party}TradeParty/{field}")
            for party in ("Seller", "Buyer")
            for field in ("Name", "LineOne", "PostcodeCode", "CityName")
        ],
        issue_day=find("ExchangedDocument/IssueDateTime/DateTimeString"),
        due_day=find("DueDateDateTime/DateTimeString"),
        has_organiser=has_organiser,
    )
    numbers.require_all_read()
    return data


def name_part(item: str, *, is_early: bool) -> str:
    """Return the part of a total to which a ledger's item belongs."""
    if is_early:
        return "corrections"
    return "energy" if item == "energy" else CHARGES


def _read_row(element: _Element, first_day: str, numbers: _NumberReader) -> Row:
    day = _find_text(element, "BillingSpecifiedPeriod/DateTimeString")
    billed = _find(element, "BilledQuantity")
    unit = None if billed is None else _UNITS.get(billed.get("unitCode", ""))
    if unit is None:
        raise ProofError("the invoice data cannot be read: a row has an unknown unit")
    item = _find_text(element, "SellerAssignedID") or ("energy" if unit == "kWh" else "")
    return Row(
        item=item,
        first_day=day,
        part=name_part(item, is_early="" < day < first_day) if item else "fee",
        amount=numbers.read(element, "LineTotalAmount"),
        quantity=numbers.read(element, "BilledQuantity"),
        unit=unit,
        price=numbers.read(element, "NetPriceProductTradePrice/ChargeAmount"),
        vat=_read_vat(element, numbers),
    )


def _read_vat(element: _Element, numbers: _NumberReader) -> VatRate:
    percent = numbers.read(element, "RateApplicablePercent", "0")  # Category O has no rate.
    return VatRate(_find_text(element, "CategoryCode"), percent)


def _find(element: _Element, path: str) -> _Element | None:
    return element.find(".//" + "//".join(f"{{*}}{name}" for name in path.split("/")))


def _find_text(parent: _Element, path: str) -> str:
    element = _find(parent, path)
    return "" if element is None else _get_text(element)


def _get_text(element: _Element) -> str:
    """Return all of an element's text, since a comment in its middle could hide digits."""
    return str(element.xpath("string()"))


def _parse_xml(xml: bytes) -> _Element:
    from lxml import etree

    try:
        root = etree.fromstring(xml, etree.XMLParser(resolve_entities=False, no_network=True))
    except etree.XMLSyntaxError as error:
        raise ProofError(f"the invoice data cannot be read: {error}") from error
    if root.getroottree().docinfo.doctype:
        raise ProofError("the invoice data cannot be read: it contains a document type declaration")
    return root
