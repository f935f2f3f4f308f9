"""The payment part of the Swiss QR-bill, with structured addresses. The library qrbill draws it."""

import io
import re
import unicodedata
from dataclasses import dataclass
from decimal import Decimal
from typing import TYPE_CHECKING

from anyascii import anyascii

from gridpact.community.invoicing.references import make_qr_reference
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.invoicing.types import Document, Party

FONTS = "Liberation Sans,Arial,Helvetica"
"""Fonts that the standard allows. The first is bundled, because PDF/A must embed its fonts."""
_LANGUAGES = ("de", "fr", "it", "en")
_CODE_BOX = "237.4 61 162.3 162.3"
"""Position and size of the code in qrbill's drawing."""
_FORBIDDEN = re.compile(r"[^\x20-\x7e\xa0-\u017f\u0218-\u021b€]")
_HOUSE_NUMBER = r"\d{1,4}(?: ?[A-Za-z]|bis|ter)?(?:[-/.]\d{1,4}[A-Za-z]?)?"


@dataclass(frozen=True, slots=True, kw_only=True)
class QrBill:
    """A request to pay an amount in francs."""

    payee: Party
    qr_iban: str = ""
    """The QR-IBAN of the payee's account, if it has one."""
    payer: Party
    cents: int
    creditor_reference: str
    message: str
    """A text that both parties see on their statements."""
    language: str

    @property
    def account(self) -> str:
        """The QR-IBAN, if it is valid and the amount has a QR reference, or else the IBAN."""
        is_usable = is_qr_iban(self.qr_iban) and make_qr_reference(self.creditor_reference)
        return self.qr_iban if is_usable else self.payee.iban

    @property
    def reference(self) -> str:
        """The reference that the bill shows. Banks take a QR reference only with a QR-IBAN."""
        reference = self.creditor_reference
        return make_qr_reference(reference) if is_qr_iban(self.account) else reference

    def draw(self) -> str:
        """Return the receipt and the payment part as SVG, 210 mm wide."""
        from qrbill import QRBill

        language = self.language.partition("_")[0]
        bill = QRBill(
            account=self.account,
            creditor=_structure_address(self.payee),
            # Without an address, the bill has a field that the payer fills in.
            debtor=_structure_address(self.payer) if has_address(self.payer) else None,
            amount=Decimal(self.cents).scaleb(-2),
            reference_number=self.reference,
            additional_information=_fit_text(self.message, 140),
            language=language if language in _LANGUAGES else "en",
        )
        bill.font_family = FONTS
        picture = io.StringIO()
        bill.as_svg(picture)
        return picture.getvalue()

    def draw_code(self) -> str:
        """Return only the code with its Swiss cross, as SVG."""
        root = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="{_CODE_BOX}">'
        return re.sub(r"<svg [^>]*>", root, self.draw(), count=1)


def make_qr_bill(document: Document, message: str) -> QrBill | None:
    """Return the QR-bill for a document's amount due; None if the document can have none."""
    if not (document.qr_bill and accepts_qr_bills(document.payee)):
        return None
    return QrBill(
        payee=document.payee,
        qr_iban=document.qr_iban or "",
        payer=document.member,
        cents=abs(document.due_cents),
        creditor_reference=document.reference,
        message=message,
        language=document.language,
    )


def list_qr_references(documents: Iterable[Document]) -> dict[str, str]:
    """Return the QR references of documents in francs, by their creditor reference.

    A reminder may have a QR-IBAN that its invoice lacked, so the documents' own does not matter.
    """
    references = {document.reference for document in documents if document.currency == "CHF"}
    return {name: digits for name in references if (digits := make_qr_reference(name))}


def accepts_qr_bills(payee: Party) -> bool:
    """Return whether a party has the account and the address that a QR-bill needs."""
    return is_swiss_iban(payee.iban) and has_address(payee)


def has_address(party: Party) -> bool:
    """Return whether a party has the mandatory parts of a structured address."""
    from iso3166 import countries

    return bool(party.post_code.strip() and party.town.strip() and party.country in countries)


def is_swiss_iban(account: str) -> bool:
    """Return whether a text is a valid IBAN of Switzerland or Liechtenstein."""
    from stdnum import iban

    return account.startswith(("CH", "LI")) and bool(iban.is_valid(account))


def is_qr_iban(account: str) -> bool:
    """Return whether a compact IBAN has one of the bank numbers that are reserved for QR-IBANs.

    >>> is_qr_iban("CH4431999123000889012"), is_qr_iban("CH9300762011623852957")
    (True, False)
    """
    return is_swiss_iban(account) and 30_000 <= int(account[4:9]) <= 31_999


def check_payee(payee: Party, qr_iban: str) -> Iterator[tuple[str, Message]]:
    """Yield the fields that keep a Swiss account from being paid by QR-bill."""
    if qr_iban and not is_qr_iban(qr_iban):
        text = Message(
            "{iban} is not a QR-IBAN; copy it from your bank, or leave it empty", iban=repr(qr_iban)
        )
        yield "qr_iban", text
    if is_swiss_iban(payee.iban):
        for field in ("post_code", "town"):
            if not getattr(payee, field).strip():
                yield field, Message("is empty; enter it, because the QR-bill needs it")


def split_street(text: str) -> tuple[str, str]:
    """Return a street's name and house number. An unclear line stays whole, which banks tolerate.

    >>> split_street("Seestrasse 12a"), split_street("4, rue du Lac"), split_street("Postfach 17")
    (('Seestrasse', '12a'), ('rue du Lac', '4'), ('Postfach 17', ''))
    """
    patterns = (
        rf"(?P<street>\D+?)(?:,? |(?<=\.))(?P<number>{_HOUSE_NUMBER})",
        rf"(?P<number>{_HOUSE_NUMBER}),? (?P<street>\D+)",
    )
    if not re.match(r"postfach|case postale|casella postale", text, re.IGNORECASE):
        for pattern in patterns:
            if match := re.fullmatch(pattern, text):
                return match["street"], match["number"]
    return text, ""


def _structure_address(party: Party) -> dict[str, str]:
    street, number = split_street(_fit_text(party.street, 70))
    return {
        "name": _fit_text(party.name, 70),
        "street": street,
        "house_num": number,
        "pcode": _fit_text(re.sub(rf"^{party.country}[- ](?=\d)", "", party.post_code), 16),
        "city": _fit_text(party.town, 35),
        "country": party.country,
    }


def _fit_text(text: str, length: int) -> str:
    """Return the start of a text on one line, in the characters that a QR-bill may contain."""

    def simplify(match: re.Match[str]) -> str:
        return anyascii(match[0]) if unicodedata.category(match[0])[0] in "LMNP" else "."

    text = " ".join(unicodedata.normalize("NFC", text).split())
    return _FORBIDDEN.sub(simplify, text)[:length].rstrip()
