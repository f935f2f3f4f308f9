"""Export of invoices and credit notes as Factur-X XML (EN 16931), for accounting software."""

from decimal import Decimal
from typing import Any

from gridpact.community.invoicing.labels import (
    REHEARSAL,
    describe_earlier_amount,
    describe_organiser,
    describe_readings,
    name_set_off,
)
from gridpact.community.invoicing.readings_claim import SUBJECT_CODE
from gridpact.community.invoicing.shown_rows import list_shown_rows
from gridpact.community.invoicing.types import Document, Line, Party, Vat
from gridpact.core.text.translation import Translator

UNITS = {"kWh": "KWH", "kg": "KGM", "month": "MON", "piece": "C62"}
TYPES = {
    ("invoice", False): "380",
    ("invoice", True): "381",
    ("self_billed", False): "389",
    ("self_billed", True): "261",
}
"""EN 16931 type code by (document kind, is a cancellation); cancellations are credit notes."""
TRANSFER, SEPA_TRANSFER, DIRECT_DEBIT = "30", "58", "59"
REASON, PAYMENT_INFORMATION = "ACD", "PMT"
"""The subject codes of notes (UNTDID 4451)."""


def write_xml(document: Document) -> bytes:
    """Return the Factur-X XML (profile EN 16931) of a validated and numbered document."""
    from facturx import generate_xml
    from lxml import etree

    from gridpact.community.invoicing.factur_x_schema import SCHEMA

    translator = Translator(document.language, document.community.country, document.currency)
    coded_notes = [(REASON, reason) for reason in document.correction_reasons or ()]
    if document.earlier_cents:  # It is only a note, since accounting programs have it already.
        coded_notes.append((PAYMENT_INFORMATION, describe_earlier_amount(document, translator)))
    if document.readings and (claim := document.readings.format_note()):
        coded_notes.append((SUBJECT_CODE, claim))
    before_cents = document.owed_cents - document.due_cents
    parts: dict[str, Any] = {
        "BT-1": document.number,
        "BT-2": document.issued,
        "BT-3": TYPES[document.kind, bool(document.cancels)],
        "BT-5": document.currency,
        "BT-9": document.due,
        "BT-72": document.last_day,
        "BT-73": document.first_day,
        "BT-74": document.last_day,
        "BT-83": document.reference,
        "BG-1": [{"BT-22": note} for note in list_uncoded_notes(document)]
        + [{"BT-21": code, "BT-22": note} for code, note in coded_notes],
        "BG-3": [{"BT-25": number} for number in (document.cancels, document.replaces) if number],
        "BG-4": _party(document.seller, document),
        "BG-7": _party(document.buyer, document),
        "BG-23": [
            {
                "BT-116": _cents(total.net_cents),
                "BT-117": _cents(total.vat_cents),
                "BT-118": total.vat.category,
                "BT-119": _rate(total.vat),
                "BT-120": total.vat.reason if total.vat.category != "S" else "",
            }
            for total in document.vat_totals
        ],
        "BG-25": [_line(str(i), row.line) for i, row in enumerate(list_shown_rows(document), 1)],
        "BT-106": _cents(document.net_cents),
        "BT-109": _cents(document.net_cents),
        "BT-110": _cents(document.total_cents - document.net_cents),
        "BT-112": _cents(document.total_cents),
        "BT-115": _cents(document.total_cents - before_cents),
    }
    if before_cents:
        parts["BT-113"] = _cents(before_cents)
    if set_off := name_set_off(document):
        parts["BT-20"] = translator.render(set_off)
    if len(document.metering_points) == 1:
        parts["BT-18"] = {None: document.metering_points[0]}
    payee = document.payee if document.kind == "invoice" else document.seller
    if document.through_organiser:
        parts["BG-10"] = {"name": document.community.name, "legal_identifier": payee.register_id}
    is_payable = document.due_cents > 0 and not (document.rehearsal or document.carried_forward)
    if is_payable and document.mandate:
        parts |= {"BT-81": DIRECT_DEBIT, "BT-89": document.mandate.reference}
        parts |= {"BT-90": payee.creditor_id, "BT-91": document.buyer.iban}
    elif is_payable and payee.iban:
        means = SEPA_TRANSFER if document.uses_sepa else TRANSFER
        parts |= {"BT-81": means, "BT-84": payee.iban}
        parts |= {"BT-85": payee.name, "BT-86": payee.bic}
    # The library's Schematron check needs a network service, so only the tests check those rules.
    xml: bytes = generate_xml(
        parts, level="en16931", check_xsd=SCHEMA is None, check_schematron=False
    )
    if SCHEMA is not None:
        SCHEMA.assertValid(etree.fromstring(xml))
    return xml


def list_uncoded_notes(document: Document) -> list[str]:
    """Return the XML's notes without a subject code, among which are the document's own."""
    # Only untaxed lines may have an exemption reason (BR-S-10), so a special rate's becomes a note.
    rates = [total.vat.reason for total in document.vat_totals if total.vat.category == "S"]
    translator = Translator(document.language, document.community.country, document.currency)
    rehearsal = translator.render(REHEARSAL) if document.rehearsal else ""
    introduction, closing = (" ".join(t or ()) for t in (document.introduction, document.closing))
    organiser = describe_organiser(document, translator)
    readings = describe_readings(document, translator)
    notes = (rehearsal, introduction, *organiser, *readings, *document.notes, *rates, closing)
    return [note for note in notes if note]


def _party(party: Party, document: Document) -> dict[str, Any]:
    outside = any(line.vat.category == "O" for line in document.lines)
    return {
        "identifiers": {None: party.id},
        "name": party.name,
        "legal_identifier": party.register_id,
        # Where VAT does not apply, EN 16931 forbids VAT and tax numbers (BR-O-02).
        "vat_identifier": "" if outside else party.vat_id,
        "tax_identifier": "" if outside else party.tax_number,
        "addr_l1": party.street,
        "addr_l2": party.extra,
        "postcode": party.post_code,
        "city": party.town,
        "country_code": party.country,
        "einvoicing_addr": party.email,
        "einvoicing_addr_schemeid": "EM",
    }


def _line(number: str, line: Line) -> dict[str, Any]:
    return {
        "BT-126": number,
        "BT-129": str(Decimal(line.quantity_milli).scaleb(-3)),
        "BT-130": UNITS[line.unit],
        "BT-131": _cents(line.net_cents),
        "BT-134": line.first_day,
        "BT-135": line.last_day,
        "BT-146": str(Decimal(line.price_micro).scaleb(-6)),
        "BT-151": line.vat.category,
        "BT-152": _rate(line.vat),
        "BT-153": line.what,
        "BT-155": line.item or None,  # checkers compare each item with the ledger
    }


def _rate(vat: Vat) -> str | None:
    """Return the VAT rate in percent, or None outside the scope of VAT (rule BR-O-05)."""
    return None if vat.category == "O" else str(Decimal(vat.rate_permille).scaleb(-1))


def _cents(cents: int) -> str:
    return str(Decimal(cents).scaleb(-2))
