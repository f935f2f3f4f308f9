"""Rendering of invoices and credit notes as PDF, with embedded XML for accounting software."""

import json
import mimetypes
import re
from collections.abc import Mapping, Sequence
from datetime import date
from pathlib import Path
from typing import Any, Literal

from gridpact.community.invoicing import labels
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.qr_bill import make_qr_bill
from gridpact.community.invoicing.table import format_account, format_table
from gridpact.community.invoicing.types import Document, Party
from gridpact.community.invoicing.validation import check_document
from gridpact.community.typesetting import typeset
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.translation import Energy, Translator

HOME = Path(__file__).parent
DAYS_MAX = 62
"""Maximum number of daily bars in the energy chart; a longer period gets monthly bars."""
XML_NAME = "factur-x.xml"
_MEDIA_TYPES = {".xml": "text/xml", ".json": "application/json"}
"""Factur-X prescribes `text/xml`, whereas the system's table may say `application/xml`."""


class MissingFontError(InputError):
    """No font can display `text`."""

    def __init__(self, problem: Problem, text: str) -> None:
        super().__init__([problem])
        self.text = text


def write_pdf(
    document: Document, attachments: Mapping[str, bytes] | None = None, *, logo: bytes = b""
) -> bytes:
    """Render a document as PDF/A-3, with embedded Factur-X XML unless it is a preview.

    Args:
        document: the invoice, credit note or cancellation.
        attachments: contents of the files to embed by name, such as the document's proof.
        logo: a PNG for the letterhead.

    Raises:
        InputError: something in the document is missing or wrong.
    """
    check_document(document)
    if not document.number:
        return _draw(document, logo, "pdf")
    from gridpact.community.invoicing.pdf_metadata import declare_factur_x

    # The XML is the same invoice in another form, as ZUGFeRD requires.
    files = [_describe_file(XML_NAME, write_xml(document), "alternative")]
    files += [_describe_file(*file, "supplement") for file in (attachments or {}).items()]
    pdf = _draw(document, logo, "pdf", files)
    return declare_factur_x(pdf, document.language.replace("_", "-"))


def _describe_file(name: str, content: bytes, relationship: str) -> dict[str, object]:
    """Return an attachment as `page.typ` takes it."""
    data: str | list[int]
    try:
        data = content.decode()  # Typst reads text much faster than an array of bytes.
    except UnicodeDecodeError:
        data = list(content)
    media_type = _MEDIA_TYPES.get(Path(name).suffix) or mimetypes.guess_type(name)[0]
    return {
        "name": name,
        "data": data,
        "relationship": relationship,
        "type": media_type or "application/octet-stream",
    }


def draw_first_page(document: Document, logo: bytes = b"") -> bytes:
    """Return a document's first page as a PNG. It raises the same errors as `write_pdf`."""
    check_document(document)
    return _draw(document, logo, "png")


def _draw(
    document: Document,
    logo: bytes,
    file_format: Literal["pdf", "png"],
    files: Sequence[Mapping[str, object]] = (),
) -> bytes:
    import typst

    # Typst's inputs are strings, so the logo travels as a JSON array of bytes.
    values = {"page": page_of(document), "logo": list(logo), "files": files}
    inputs = {name: json.dumps(value) for name, value in values.items()}
    try:
        return typeset(HOME / "page.typ", inputs, document.issued, file_format)
    except typst.TypstError as error:
        name = f"document {document.number or 'preview'}"
        problem = Problem(name, f"{error.message}; change it, or install a font that has it")
        if match := re.search(r'the text `"(.+?)"` could not be displayed', error.message):
            text = re.sub(r"\\u\{(\w+)\}", lambda code: chr(int(code[1], 16)), match[1])
            raise MissingFontError(problem, text) from error
        raise InputError([problem]) from error


def page_of(document: Document, *, with_payment: bool = True) -> dict[str, Any]:
    """Return all texts of the page, as `page.typ` lays them out.

    Args:
        with_payment: whether to include the payment instructions, whose QR code is slow to draw.
    """
    issuer, member = document.issuer, document.member
    has_payment = with_payment and not document.rehearsal
    translator = Translator(document.language, document.community.country, document.currency)
    contact = [issuer.email] if issuer.email else []
    numbers = labels.list_tax_numbers(issuer, translator)
    payment = _payment_of(document)
    prepaid = [
        f"{label} {translator.format_cents(abs(cents))}"
        for label, cents in labels.list_prepayments(document, translator)
    ]
    check = [
        translator.gettext("Check code"),
        document.check_code,
        translator.gettext("It identifies the records, but not who keeps them."),
    ]
    return {
        "language": document.language.partition("_")[0],
        "title": labels.format_title(document, translator),
        "subject": translator.format_period(document.first_day, document.last_day),
        "community": issuer.name,
        "community_lines": [*format_address(issuer)[1:], *contact, *numbers.values()],
        "sender": ", ".join(format_address(issuer)),
        "member_lines": format_address(member, issuer.country),
        "facts": _facts(document, translator),
        "introduction": document.introduction or (),
        "closing": document.closing or (),
        "preview": "" if document.number else translator.gettext("Amounts may still change."),
        "due": " · ".join([*prepaid, translator.render(labels.name_amount_due(document, payment))]),
        "sum": translator.format_cents(abs(document.due_cents)),
        "sentences": [text.split("*") for text in labels.summarize(document, translator)],
        **format_table(document, translator),
        "account": format_account(document, payment, translator),
        "notes": [
            *(total.vat.reason for total in document.vat_totals if total.vat.reason),
            *labels.describe_readings(document, translator),
            *document.notes,
        ],
        "chart": _chart(document, translator),
        "payment": _payment(document, payment, translator) if has_payment else None,
        "check": check if document.check_code else None,
        # Only the layout knows the page numbers, so it fills these placeholders.
        "page": translator.gettext("Page {page} of {pages}", page="{page}", pages="{pages}"),
    }


def _payment_of(document: Document) -> labels.Payment:
    """Classify the payment from the member's point of view."""
    if document.cancels or not document.due_cents:
        return "cancel" if document.cancels else "nothing"
    if document.carried_forward:
        return "carry"
    receives = (document.kind == "invoice") == (document.due_cents < 0)
    if not document.number:
        return "expect_receive" if receives else "expect_pay"
    if receives:
        return "receive"
    return "collect" if document.mandate else "pay"


def format_address(party: Party, sent_from: str = "") -> list[str]:
    """Return the lines of a postal address, with a country code if the address is abroad."""
    abroad = f"{party.country}-" if sent_from not in {"", party.country} else ""
    place = f"{abroad}{party.post_code} {party.town}".strip()
    return [line for line in (party.name, party.street, party.extra, place) if line]


def _facts(document: Document, translator: Translator) -> list[str]:
    period = translator.format_period(document.first_day, document.last_day)
    facts = [
        translator.gettext("Issued on {day} · Period: {period}", day=document.issued, period=period)
    ]
    if document.number and document.member.id:  # A preview's members may have no numbers yet.
        facts[0] += " · " + translator.gettext("Member number {number}", number=document.member.id)
    if points := document.metering_points:
        facts.append(
            translator.gettext(
                "Metering point {points}",
                "Metering points {points}",
                count=len(points),
                points=", ".join(points),
            )
        )
    if document.held_days:
        days = translator.format_period(*document.held_days)
        facts[-1] += " · " + translator.gettext("Your days: {days}", days=days)
    numbers = labels.list_tax_numbers(document.member, translator)
    is_seller = document.kind == "self_billed"
    if all(line.vat.category != "O" for line in document.lines):
        # A seller is identified by all its numbers, a buyer only by its VAT ID.
        facts.append(" · ".join(numbers.values()) if is_seller else numbers.get("vat_id", ""))
    elif is_seller:  # EN 16931 bars the VAT ID only from the XML
        facts.append(numbers.get("vat_id", ""))
    facts += labels.describe_organiser(document, translator)
    return [fact for fact in facts if fact]


def _chart(document: Document, translator: Translator) -> dict[str, Any] | None:
    """Return the chart of daily or monthly energy, with bars in permille of the highest one."""
    if not document.days or document.cancels:
        return None
    by_month = len(document.days) > DAYS_MAX
    bars: dict[date, list[int]] = {}
    for day in document.days:
        bar = bars.setdefault(day.day.replace(day=1) if by_month else day.day, [0, 0])
        bar[0] += day.community_wh
        bar[1] += day.grid_wh
    most = max(sum(bar) for bar in bars.values()) or 1
    shared, other = (
        Energy((sum(bar[i] for bar in bars.values()) + 500) // 1000 * 1000) for i in (0, 1)
    )
    title, *legend = map(translator.render, labels.name_chart(document, shared, other))
    return {
        "title": title,
        "legend": legend,
        "bars": [
            [translator.format_month(start, short=True) if by_month else str(start.day)]
            + [1000 * energy_wh // most for energy_wh in bar]
            for start, bar in bars.items()
        ],
    }


def _payment(
    document: Document, payment: labels.Payment, translator: Translator
) -> dict[str, Any] | None:
    """Return the payment instructions, with a QR code for a SEPA transfer or a Swiss QR-bill."""
    from stdnum import iban

    from gridpact.community.invoicing.payment_code import draw_payment_code

    payee, member = document.payee, document.member
    code = slip = ""
    bill = make_qr_bill(document, labels.format_title(document, translator))
    if payment == "pay" and bill:
        title, slip = translator.gettext("How to pay"), bill.draw()
        lines = [translator.gettext("Please pay with the QR-bill on the last page.")]
    elif payment == "pay" and not document.uses_sepa:
        title = translator.gettext("How to pay")
        lines = [translator.gettext("Reference: {reference}", reference=document.reference)]
        if payee.iban:  # Where banks have no IBAN, the community's notes name its account.
            account = [payee.name, iban.format(payee.iban)]
            lines = [translator.gettext("Please transfer the amount to"), *account, *lines]
    elif payment == "pay":
        title = translator.gettext("How to pay")
        lines = [
            translator.gettext("Scan the code with your bank's app, or transfer to"),
            payee.name,
            iban.format(payee.iban),
            translator.gettext("Reference: {reference}", reference=document.reference),
        ]
        code = draw_payment_code(payee, abs(document.due_cents), document.reference)
    elif payment == "collect" and document.mandate:
        title = translator.gettext("Direct debit")
        notice = translator.gettext(
            "We collect {amount} on {day} from account {account}. "
            "Mandate {mandate}, creditor identifier {creditor}.",
            amount=translator.format_cents(document.due_cents),
            day=document.due,
            account=mask_iban(member.iban),
            mandate=document.mandate.reference,
            creditor=payee.creditor_id,
        )
        lines = [notice]
    elif payment == "receive" and document.is_direct:
        title, seller = translator.gettext("Payout"), document.seller.name
        lines = [translator.gettext("{seller} pays this amount back to you.", seller=seller)]
    elif payment == "receive" and (member.iban or document.uses_sepa or document.qr_bill):
        title = translator.gettext("Payout")
        lines = [
            translator.gettext("We transfer to account {account}.", account=mask_iban(member.iban))
            if member.iban
            else translator.gettext("Please tell us your IBAN, so that we can transfer the amount.")
        ]
    else:
        return None
    if document.through_organiser:
        lines.append(
            translator.gettext(
                "{organiser} handles this payment for the seller.",
                organiser=document.community.name,
            )
        )
    return {"title": title, "lines": lines, "code": code, "slip": slip}


def mask_iban(iban: str) -> str:
    """Return an IBAN with all but its ends hidden, in case a document reaches a stranger."""
    return f"{iban[:4]}{NO_BREAK}…{NO_BREAK}{iban[-4:]}"
