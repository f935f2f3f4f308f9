"""The community's logo and its own texts on documents.

A document stores its texts and the digest of its logo. Logos are never deleted, so a PDF that is
written again looks as it did when it was issued.
"""

from dataclasses import replace
from datetime import date, timedelta
from typing import TYPE_CHECKING

import msgspec
from msgspec import UNSET

from gridpact.community.billing.documents import community_of
from gridpact.community.billing.drafts import ENERGY_LINES
from gridpact.community.invoicing import Document, Line, Party, Vat
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically
from gridpact.core.text.translation import Message, Translator

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.office import Office

DESIGN, LOGOS = "invoice-design.json", "logos"


class Design(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The logo and texts of new documents; each is empty if the community has none."""

    logo: str = ""
    """SHA-256 digest of a PNG in `LOGOS`."""
    introduction: str = ""
    closing: str = ""
    mail_text: str = ""


def read_design(folder: Path) -> Design:
    """Return a community's design.

    Raises:
        InputError: the file is damaged.
    """
    try:
        return msgspec.json.decode((folder / DESIGN).read_bytes(), type=Design)
    except FileNotFoundError:
        return Design()
    except (OSError, ValueError, msgspec.MsgspecError) as error:
        message = Message(
            "The file cannot be read: {reason}. Save the invoice design again, or delete the file.",
            reason=str(error),
        )
        raise InputError([Problem(DESIGN, message)]) from error


def save_design(folder: Path, design: Design, new_logo: bytes = b"") -> None:
    """Store a design, with a result of `convert_logo` in place of its logo if one is given."""
    if new_logo:
        design = msgspec.structs.replace(design, logo=sha256(new_logo).hex())
        make_folder(folder / LOGOS)
        write_atomically(folder / LOGOS / f"{design.logo}.png", new_logo, OWNER_ONLY)
    write_atomically(folder / DESIGN, msgspec.json.format(msgspec.json.encode(design)), OWNER_ONLY)


def read_logo(folder: Path, digest: str) -> bytes:
    """Return a stored logo. A lost or damaged one is empty, since it must not block billing."""
    try:
        data = (folder / LOGOS / f"{digest}.png").read_bytes() if digest.isalnum() else b""
    except OSError:
        return b""
    return data if sha256(data).hex() == digest else b""


def apply_design(document: Document, design: Design) -> Document:
    """Give a new document the logo and, unless it is a cancellation, the texts."""
    if document.organiser:  # The logo and the texts are the organiser's, not the seller's.
        return document
    introduction, closing = (
        UNSET if document.cancels or not text else tuple(text.splitlines())
        for text in (design.introduction, design.closing)
    )
    return replace(document, logo=design.logo or UNSET, introduction=introduction, closing=closing)


def build_sample(office: Office, design: Design, today: date) -> Document:
    """Return an unnumbered invoice for a fictitious member, which shows a design."""
    settings, community = office.settings, community_of(office)
    translator = Translator(settings.language, settings.country)
    first_day, last_day = settings.days_of(settings.period(today.replace(day=1) - timedelta(1)))
    line = Line(
        what=translator.render(ENERGY_LINES["invoice"]),
        quantity_milli=100_000,
        price_micro=120_000,
        net_cents=1200,
        vat=Vat("O"),
    )
    document = Document(
        number="",
        kind="invoice",
        issued=today,
        due=today + timedelta(settings.due_days),
        first_day=first_day,
        last_day=last_day,
        # A mistake in these settings is reported when billing, and must not hide the sample.
        seller=replace(community, iban="", bic="", creditor_id="", vat_id=""),
        buyer=Party(id="0", name=translator.gettext("Sample member"), country=settings.country),
        lines=(line,),
        notes=tuple(settings.notes),
        reference="",
        language=settings.language,
        non_sepa_currency=UNSET if settings.tax.sepa else settings.currency,
    )
    return apply_design(document, design)
