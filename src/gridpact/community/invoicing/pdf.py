"""A document as a PDF that people understand, with the XML for bookkeeping programs in it."""

from __future__ import annotations

import io
import json
from collections.abc import Mapping
from datetime import UTC, date, datetime
from decimal import Decimal
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.types import Document, Line, Party
from gridpact.community.invoicing.validation import check_document
from gridpact.community.invoicing.words import NO_BREAK, Wording
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    import typst

HOME = Path(__file__).parent
NUMBERS = ("register_id", "tax_number", "vat_id")
DAYS_MAX = 62
"""More days than this are shown as months."""


def write_pdf(document: Document, attachments: Mapping[str, bytes] | None = None) -> bytes:
    """Write a document as PDF/A-3 with its Factur-X in it; a preview is a page without.

    Args:
        document: what to write.
        attachments: name -> content of files that travel in the PDF, such as its proof.

    Raises:
        InputError: something in the document is missing or wrong.
    """
    check_document(document)
    page = _draw(document)
    if not document.number:
        return page
    from facturx import generate_from_file

    wording = Wording(document.language, document.community.country)
    pdf = io.BytesIO(page)  # `generate_from_binary` reads a file on disk, byte by byte
    generate_from_file(
        pdf,
        write_xml(document),
        flavor="factur-x",
        level="en16931",
        check_xsd=False,  # `write_xml` has done it
        lang=document.language,
        pdf_metadata={
            "author": document.community.name,
            "title": _title(document, wording),
            "subject": wording.period(document.first_day, document.last_day),
            "keywords": "Factur-X",
        },
        attachments={
            name: {"filedata": content, "afrelationship": "supplement"}
            for name, content in (attachments or {}).items()
        },
    )
    return pdf.getvalue()


def _draw(document: Document) -> bytes:
    import typst

    try:
        pdf = _compiler().compile(
            format="pdf",
            sys_inputs={"page": json.dumps(page_of(document))},
            pdf_standards="a-3b",
            timestamp=datetime.combine(document.issued, datetime.min.time(), UTC),
        )
    except typst.TypstError as error:
        name = f"document {document.number or 'preview'}"
        message = f"{error.message}; change it, or install a font that has it"
        raise InputError([Problem(name, message)]) from error
    return cast("bytes", pdf)


@cache
def _compiler() -> typst.Compiler:
    """Read the fonts once. Those of the system only help where ours lack a character."""
    import typst

    return typst.Compiler(HOME / "page.typ", font_paths=typst.Fonts(font_paths=[HOME / "fonts"]))


def _title(document: Document, wording: Wording) -> str:
    kind = wording.say("cancellation" if document.cancels else document.kind)
    return f"{kind} {document.number}" if document.number else f"{wording.say('preview')}: {kind}"


def page_of(document: Document) -> dict[str, Any]:
    """Return all texts of the page, as `page.typ` lays them out."""
    community, member = document.community, document.member
    wording = Wording(document.language, community.country)
    numbers = _numbers(community, wording, "email", *NUMBERS)
    payment = _payment_of(document)
    returned = payment == "receive" and document.total_cents * document.due_cents < 0
    due = "back" if returned else payment
    before = [f"{what} {wording.money(abs(cents))}" for what, cents in _before(document, wording)]
    return {
        "language": document.language,
        "title": _title(document, wording),
        "community": community.name,
        "community_lines": [*_address(community)[1:], *numbers],
        "sender": ", ".join(_address(community)),
        "member_lines": _address(member, community.country),
        "facts": _facts(document, wording),
        "preview": "" if document.number else wording.say("preview_note"),
        "due": " · ".join([*before, wording.say(due, wording.day(document.due))]),
        "sum": wording.money(abs(document.due_cents)),
        "sentences": [text.split("*") for text in _sentences(document, wording)],
        "header": [wording.say(key) for key in ("what", "quantity", "price", "amount")],
        "rows": [_row(line, wording) for line in document.lines],
        "totals": _totals(document, wording),
        "notes": [*(t.vat.reason for t in document.vat_totals if t.vat.reason), *document.notes],
        "chart": _chart(document, wording),
        "payment": _payment(document, payment, wording),
        "check": [wording.say("check"), document.check_code, wording.say("same_code")]
        if document.check_code
        else None,
        "page": wording.say("page", "#", "#").split("#"),
    }


def _payment_of(document: Document) -> str:
    """Name what happens with the money, as the member sees it: a key of `WORDS`."""
    if document.cancels or not document.due_cents:
        return "cancel" if document.cancels else "nothing"
    receives = (document.kind == "invoice") == (document.due_cents < 0)
    if not document.number:
        return "expect_receive" if receives else "expect_pay"
    if receives:
        return "receive"
    return "collect" if document.mandate else "pay"


def _address(party: Party, sent_from: str = "") -> list[str]:
    """Return the lines of an address; post to another country needs its letters."""
    abroad = f"{party.country}-" if sent_from not in {"", party.country} else ""
    place = f"{abroad}{party.post_code} {party.town}".strip()
    return [line for line in (party.name, party.street, party.extra, place) if line]


def _numbers(party: Party, wording: Wording, *fields: str) -> list[str]:
    return [wording.say(field, getattr(party, field)) for field in fields if getattr(party, field)]


def _facts(document: Document, wording: Wording) -> list[str]:
    period = wording.period(document.first_day, document.last_day)
    facts = [wording.say("dated", wording.day(document.issued), period)]
    if points := document.metering_points:
        key = "metering_point" if len(points) == 1 else "metering_points"
        facts.append(wording.say(key, ", ".join(points)))
    business = all(line.vat.category != "O" for line in document.lines)
    fields = NUMBERS if document.kind == "self_billed" and business else ("vat_id",) * business
    facts.append(" · ".join(_numbers(document.member, wording, *fields)))
    return [fact for fact in facts if fact]


def _sentences(document: Document, wording: Wording) -> list[str]:
    """Say in a sentence or two what the community was good for; `*` surrounds what is bold."""
    kind = wording.say(document.kind)
    kind = kind.lower() if document.language == "en" else kind
    if document.cancels:
        return [wording.say("taken_back", f"{kind} {document.cancels}")]
    found = []
    if document.replaces:
        found.append(wording.say("in_place", f"{kind} {document.replaces}"))
    if document.elsewhere_cents is not None:
        more_cents = document.elsewhere_cents - document.total_cents
        if more_cents:
            more, amount = "more" if more_cents > 0 else "less", wording.money(abs(more_cents))
            found.append(wording.say(f"{document.kind}_elsewhere", amount, wording.say(more)))
    shared_wh = sum(day.community_wh for day in document.days)
    if shared_wh:
        all_wh = shared_wh + sum(day.grid_wh for day in document.days)
        found.append(wording.say(f"{document.kind}_share", 100 * shared_wh // all_wh))
    return found


def _row(line: Line, wording: Wording) -> list[str]:
    period = ""
    if line.first_day and line.last_day:
        period = wording.period(line.first_day, line.last_day)
    quantity = wording.number(Decimal(line.quantity_milli).scaleb(-3))
    if line.unit == "kWh":
        quantity = wording.energy(line.quantity_milli)
        price = f"{wording.number(Decimal(line.price_micro).scaleb(-4), 2)} ct/kWh"
    else:
        price = wording.euros(Decimal(line.price_micro).scaleb(-6))
        if line.unit == "month":
            quantity += " " + wording.say("month" if line.quantity_milli == 1000 else "months")
    return [line.what, period, quantity, price, wording.money(line.net_cents)]


def _totals(document: Document, wording: Wording) -> list[list[str]]:
    rows = []
    if any(total.vat.rate_permille for total in document.vat_totals):
        rows.append([wording.say("net"), wording.money(document.net_cents)])
        for total in document.vat_totals:
            rate = wording.number(Decimal(total.vat.rate_permille).scaleb(-1))
            text = wording.say("vat", rate, wording.money(total.net_cents))
            rows.append([text, wording.money(total.vat_cents)])
    rows.append([wording.say("total"), wording.money(document.total_cents)])
    if before := _before(document, wording):
        rows += [[what, wording.money(-cents)] for what, cents in before]
        rows.append([wording.say("open"), wording.money(document.due_cents)])
    return rows


def _before(document: Document, wording: Wording) -> list[tuple[str, int]]:
    """Say what was paid, and what is with the bank, for the document that this one replaces."""
    found = []
    for key, cents in (("paid", document.paid_cents), ("sent", document.sent_cents)):
        side = "by" if (document.kind == "invoice") == (cents > 0) else "to"
        if cents:
            found.append((wording.say(f"{key}_{side}_member"), cents))
    return found


def _chart(document: Document, wording: Wording) -> dict[str, Any] | None:
    """Return the energy of each day, or of each month of a long period, in permille of the most."""
    if not document.days or document.cancels:
        return None
    by_month = len(document.days) > DAYS_MAX
    bars: dict[date, list[int]] = {}
    for day in document.days:
        bar = bars.setdefault(day.day.replace(day=1) if by_month else day.day, [0, 0])
        bar[0] += day.community_wh
        bar[1] += day.grid_wh
    most = max(sum(bar) for bar in bars.values()) or 1
    sums_kwh = [(sum(bar[i] for bar in bars.values()) + 500) // 1000 for i in (0, 1)]
    return {
        "title": wording.say(f"{document.kind}_days"),
        "legend": [
            f"{wording.say(f'{document.kind}_{side}')} {wording.energy(1000 * kwh)}"
            for side, kwh in zip(("community", "grid"), sums_kwh, strict=True)
        ],
        "bars": [
            [wording.month(start)[:3] if by_month else str(start.day)]
            + [1000 * energy_wh // most for energy_wh in bar]
            for start, bar in bars.items()
        ],
    }


def _payment(document: Document, payment: str, wording: Wording) -> dict[str, Any] | None:
    """Say how the money moves; who transfers gets a code for the bank's app."""
    from stdnum import iban

    if payment not in {"pay", "collect", "receive"}:
        return None
    community, member = document.community, document.member
    code = ""
    if payment == "pay":
        lines = [wording.say("scan"), community.name, iban.format(community.iban)]
        lines.append(wording.say("reference", document.reference))
        code = _payment_code(community, abs(document.due_cents), document.reference)
    elif payment == "collect" and document.mandate:
        amount, due = wording.money(document.due_cents), wording.day(document.due)
        account, mandate = _masked(member.iban), document.mandate.reference
        lines = [wording.say("collect_from", amount, due, account, mandate, community.creditor_id)]
    elif member.iban:
        lines = [wording.say("receive_on", _masked(member.iban))]
    else:
        lines = [wording.say("no_account")]
    return {"title": wording.say(f"how_{payment}"), "lines": lines, "code": code}


def _masked(iban: str) -> str:
    """Show enough of an account for its owner to recognise it: letters get lost."""
    return f"{iban[:4]}{NO_BREAK}…{NO_BREAK}{iban[-4:]}"


def _payment_code(payee: Party, amount_cents: int, reference: str) -> str:
    """Draw the code that banks' apps read (EPC069-12)."""
    from segno.helpers import make_epc_qr

    amount = Decimal(amount_cents).scaleb(-2)
    code = make_epc_qr(payee.name[:70], payee.iban, amount, text=reference, bic=payee.bic)
    picture = io.BytesIO()
    code.save(picture, kind="svg", border=0)
    return picture.getvalue().decode()
