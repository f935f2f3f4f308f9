"""Render letters and reports as PDF, in the community's language and currency."""

import json
from dataclasses import dataclass
from datetime import date
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.billing.documents import account_of, community_of
from gridpact.community.invoicing.labels import REHEARSAL, list_tax_numbers, mark_rehearsal
from gridpact.community.invoicing.payment_code import draw_payment_code
from gridpact.community.invoicing.pdf import format_address
from gridpact.community.invoicing.qr_bill import QrBill, accepts_qr_bills
from gridpact.community.typesetting import typeset
from gridpact.community.views.books.tables import Table, format_cell
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Translator

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.invoicing.types import Party
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings


class Transfer(NamedTuple):
    """A request to transfer an amount to the community."""

    cents: int
    reference: str
    number: str
    """The invoice that it pays."""


@dataclass(frozen=True, slots=True)
class Letter:
    """The content of a letter, or of a report if it has no recipient."""

    title: Message
    day: date
    recipient: Party | None
    parts: Sequence[Message | Table | Transfer]


def write_pdf(office: Office, letter: Letter) -> bytes:
    """Return a letter as PDF/A.

    Raises:
        InputError: no installed font has one of its characters.
    """
    import typst

    community, settings, recipient = community_of(office), office.settings, letter.recipient
    translator = Translator(settings.language, settings.country)
    numbers = list_tax_numbers(community, translator).values()
    title, parts = translator.render(letter.title), letter.parts
    if office.is_rehearsal:
        parts = [REHEARSAL, *(part for part in parts if not isinstance(part, Transfer))]
    account, slips = account_of(office), []
    if recipient and settings.general_profile.qr_bill and accepts_qr_bills(community):
        transfers = [part for part in parts if isinstance(part, Transfer)]
        slips = [_draw_slip(part, account, recipient, title, settings) for part in transfers]
    if slips:
        note = Message(
            "Please pay with the QR-bill on the last page.",
            "Please pay with the QR-bills on the last pages.",
            count=len(slips),
            context="letter",
        )
        parts = [*(part for part in parts if not isinstance(part, Transfer)), note]
    page = {
        "language": settings.language.partition("_")[0],
        "title": mark_rehearsal(title, translator, is_rehearsal=office.is_rehearsal),
        "issued": translator.render(letter.day),
        "community": community.name,
        "sender": format_address(community),
        "contact": [line for line in (community.email, *numbers) if line],
        "recipient": format_address(recipient, community.country) if recipient else [],
        "parts": [_lay_out(part, account, translator, settings) for part in parts],
        "slips": slips,
        "page": translator.gettext("Page {page} of {pages}", page="{page}", pages="{pages}"),
    }
    try:
        return typeset(Path(__file__).with_name("page.typ"), {"page": json.dumps(page)}, letter.day)
    except typst.TypstError as error:
        text = Message(
            "The PDF cannot be written: {reason}. Change the text, or install a font that has it.",
            reason=error.message,
        )
        raise InputError(
            [Problem(recipient.name if recipient else str(letter.title), text)]
        ) from error


def _draw_slip(
    transfer: Transfer, community: Party, payer: Party, title: str, settings: Settings
) -> dict[str, str]:
    title = f"{title}: {transfer.number}"
    bill = QrBill(
        payee=community,
        qr_iban=settings.sender.compact_qr_iban,
        payer=payer,
        cents=transfer.cents,
        creditor_reference=transfer.reference,
        message=title,
        language=settings.language,
    )
    return {"title": title, "picture": bill.draw()}


def _lay_out(
    part: Message | Table | Transfer, community: Party, translator: Translator, settings: Settings
) -> object:
    from stdnum import iban

    currency = settings.currency
    if isinstance(part, Message):
        return translator.render(part)
    if isinstance(part, Transfer):
        lines = [
            translator.format_cents(part.cents, currency),
            community.name,
            iban.format(community.iban),
            translator.gettext("Reference: {reference}", reference=part.reference),
        ]
        has_code = settings.general_profile.sepa and community.iban
        code = draw_payment_code(community, part.cents, part.reference) if has_code else ""
        return {"lines": lines, "code": code}
    header, *rows = ([format_cell(c, translator, currency) for c in row] for row in part.all_rows)
    total, numeric = rows.pop() if part.total else [], part.numeric_columns
    return {
        "title": translator.render(part.title),
        "header": header,
        "rows": rows,
        "total": total,
        "subtotals": list(part.subtotals),
        "numeric": numeric,
        "wide": numeric.index(True) - 1,  # the last text column takes the spare width
    }
