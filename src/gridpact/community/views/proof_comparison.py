"""Compare a community's invoice or credit note with the ledger proof embedded in it."""

from __future__ import annotations

import re
from decimal import Decimal, InvalidOperation
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.bill_items import classify_line, get_day, get_energy_wh
from gridpact.community.invoicing.readings_claim import SUBJECT_CODE
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.periods.provenance import rate_days
from gridpact.community.views.proved_readings import ProvedReadings
from gridpact.ledger.kernel.key_parts import parse_bill_key, parse_namespace
from gridpact.ledger.kernel.proofs import ProofError
from gridpact.ledger.oversight.types import Provenance
from gridpact.ledger.supply.bills import parse_seller

if TYPE_CHECKING:
    from collections.abc import Sequence

    from lxml.etree import _Element

    from gridpact.ledger.app.proof_values import Statement

INVOICES, CANCELLATIONS = {"380", "381"}, {"381", "261"}
"""EN 16931 document type codes; the cancellation of an invoice is in both sets."""
CHARGES = "grid or market charges"
"""The part of a total that the ledger has for anything but energy between members."""


class Comparison(NamedTuple):
    """The result of comparing a document with its proof."""

    texts: list[str]
    """The breakdown as lines of English text."""
    is_complete: bool
    """Whether the proof covers all energy and market charges; later corrections are outside it."""
    readings: ProvedReadings = ProvedReadings({})


def compare_with_proof(
    xml: bytes, statement: Statement, ledger_currency: str = "", sources: Sequence[Statement] = ()
) -> Comparison:
    """Break down a document's total and state which part of it the ledger has, and who vouches.

    Args:
        xml: the invoice XML embedded in the PDF.
        statement: the proved bill.
        ledger_currency: empty if the proof does not include the genesis file.
        sources: proved bills of a former period length that hold days of the document, and proved
            provenance entries.

    Raises:
        ProofError: energy or market charges differ from the bill, its parts do not add up, or it
            claims more about its readings than the provenance entries show.
    """
    root = _parse_xml(xml)
    if parse_namespace(statement.key) != "bill":
        raise ProofError(f"the proof is of {statement.key!r}, not of a bill")
    member, bill_name = parse_bill_key(statement.key)
    seller = parse_seller(bill_name)
    period = bill_name.partition(".")[0] if seller else bill_name

    def text(path: str, element: _Element = root) -> str:
        steps = "//".join(f"{{*}}{name}" for name in path.split("/"))
        return element.findtext(f".//{steps}") or ""

    kind, number = text("ExchangedDocument/TypeCode"), text("ExchangedDocument/ID")
    old = text("InvoiceReferencedDocument/IssuerAssignedID")
    first_day = text("ApplicableHeaderTradeSettlement/BillingSpecifiedPeriod/DateTimeString")
    currency = text("InvoiceCurrencyCode")
    if not re.fullmatch("[A-Z]{3}", currency) or ledger_currency not in {"", currency}:
        raise ProofError(f"the invoice data cannot be read: wrong currency {currency!r}")
    rows = root.findall(".//{*}IncludedSupplyChainTradeLineItem")
    parts = dict.fromkeys(("energy", CHARGES, "corrections", "fee"), Decimal(0))
    unproved_wh = Decimal(0)  # the period's energy on a seller's invoice, less that on the ledger
    purpose = "invoice" if kind in INVOICES else "self_billed"
    for row in rows:
        is_early = "" < text("BillingSpecifiedPeriod/DateTimeString", row) < first_day
        is_energy = row.find(".//{*}BilledQuantity[@unitCode='KWH']") is not None
        item = text("SellerAssignedID", row) or ("energy" if is_energy else "")
        purpose = "penalties" if item == "penalty" and kind in INVOICES else purpose
        part = _name_part(item, is_early=is_early) if item else "fee"
        parts[part] += _parse_amount(text("LineTotalAmount", row))
        if seller and part == "energy":
            unproved_wh += _parse_amount(text("BilledQuantity", row)).scaleb(3)
    parts["VAT"] = _parse_amount(text("TaxTotalAmount") or "0")
    sum_of_parts, total = sum(parts.values()), _parse_amount(text("GrandTotalAmount"))
    if sum_of_parts != total:
        raise ProofError(
            f"the parts of {number} are {sum_of_parts} {currency}, but its total is {total} "
            f"{currency}"
        )
    if first_day != _format_first_day(period):
        raise ProofError(f"{number} begins on {first_day}, but its proof is for {period}")

    proved = dict.fromkeys(("energy", CHARGES, "corrections"), Decimal(0))
    sign = -1 if kind in INVOICES else 1
    entries = {item.key: item.value for item in sources if isinstance(item.value, Provenance)}
    bills = {bill.key: bill for bill in (*sources, statement) if bill.key not in entries}
    if any(not key.startswith(f"bill/{member}/") for key in bills):
        raise ProofError(f"{number} contains the proof of another member's bill")
    if any(parse_seller(key) != parse_issuer(number) for key in bills):
        raise ProofError(f"{number} contains the proof of another seller's bill")
    # After a change of the period length, a bill can also hold days of other documents.
    last_day = text(
        "ApplicableHeaderTradeSettlement/BillingSpecifiedPeriod/EndDateTime/DateTimeString"
    )
    row_days = [text("BillingSpecifiedPeriod/DateTimeString", row) for row in rows]
    last_month = max(last_day or "999912", first_day, *row_days)[:6]
    billed_days = []
    for key, bill in bills.items():
        has_corrections = _format_first_day(parse_bill_key(key).name) >= first_day
        for line in bill.lines:
            target = classify_line(line)
            if target is None or target[0] != purpose:
                continue
            day = f"{get_day(line):%Y%m%d}"
            part = _name_part(target[1], is_early=day < first_day)
            if day[:6] <= last_month and (has_corrections or day >= first_day):
                billed_days.append((parse_bill_key(key).name, get_day(line)))
                proved[part] += Decimal(sign * line.amount_nano).scaleb(-9)
                unproved_wh -= get_energy_wh(line) if seller and part == "energy" else 0
    cents = Decimal(len(rows)).scaleb(-2)  # each row is rounded
    other = {part: parts[part] - amount for part, amount in proved.items()}
    for part, subject in (("energy", "the energy"), (CHARGES, f"the sum of {CHARGES}")):
        if abs(other[part]) >= cents and not old:
            here, there = (f"{amounts[part]:.2f} {currency}" for amounts in (parts, proved))
            raise ProofError(f"{subject} on {number} is {here}, but the ledger has {there}")
    if unproved_wh and not old:  # Amounts alone prove nothing about a gift.
        raise ProofError(f"the energy on {number} differs by {unproved_wh:.0f} Wh from the ledger")
    readings = ProvedReadings(rate_days(billed_days, entries, bill_name))
    for note in root.iterfind(".//{*}IncludedNote"):
        if text("SubjectCode", note) == SUBJECT_CODE:
            readings.check_note(text("Content", note), number, is_replacement=bool(old))

    name = text(f"{'Buyer' if kind in INVOICES else 'Seller'}TradeParty/Name")
    verb = "takes back" if kind in CANCELLATIONS else "replaces"
    relation = f", which {verb} {old}" if old else ""
    sums = " + ".join(f"{part} {amount}" for part, amount in parts.items() if amount)
    shown = " + ".join(f"{part} {amount:.2f}" for part, amount in proved.items() if amount)
    source = f" from {seller}" if seller else ""
    if seller and not unproved_wh:
        shown = f"{shown or 'nothing to pay'}, with the kWh as on the document"
    texts = [
        f"{number} of {name}{relation}:",
        f"  {sums or 0} = {total} {currency}, as on the document".replace("+ -", "- "),
        f"the ledger has these amounts, for its member {member} in {period}{source}:",
        f"  {shown or 'no energy'}".replace("+ -", "- "),
    ]
    where = "not in this proof, as it was corrected later"
    if not old:
        # A replacement takes over the corrections that would have been on the next document.
        where = (
            "not in this proof; this is correct only if this or an earlier document "
            "replaces a cancelled one"
        )
    changed = [part for part, amount in other.items() if abs(amount) >= cents]
    texts += [f"  {where}: {part} {other[part] * (1 if old else -1):.2f}" for part in changed]
    if unproved_wh:
        texts.append(f"  {where}: {unproved_wh:.0f} Wh")
    if any(parts[part] != round(proved[part], 2) for part in proved.keys() - changed):
        texts.append("  the cents differ because the document rounds each row separately")
    is_complete = not changed and not unproved_wh
    texts += readings.describe()
    if is_complete:
        texts.append("any later correction appears on a later document")
    return Comparison(texts, is_complete, readings)


def _name_part(item: str, *, is_early: bool) -> str:
    if is_early:
        return "corrections"
    return "energy" if item == "energy" else CHARGES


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


def _format_first_day(period: str) -> str:
    """Return the first day of a billing period as documents write it.

    >>> _format_first_day("2026-11"), _format_first_day("2026-q4"), _format_first_day("2026")
    ('20261101', '20261001', '20260101')
    """
    match = re.fullmatch(r"(\d{4})(?:-(q?)(\d\d?))?(?:\.from-\w+)?", period, re.ASCII)
    if match is None:
        return ""
    number = int(match[3] or 1)
    return f"{match[1]}{3 * number - 2 if match[2] else number:02}01"
