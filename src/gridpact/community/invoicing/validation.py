"""Check that a document can be printed, paid and booked."""

from collections.abc import Iterator
from dataclasses import fields, is_dataclass

from gridpact.community.invoicing.printable import find_control_characters
from gridpact.community.invoicing.qr_bill import check_payee, is_qr_iban
from gridpact.community.invoicing.tax_profile import TaxProfile, load_shipped_profiles
from gridpact.community.invoicing.tax_rules import Requirement
from gridpact.community.invoicing.types import Document, Party
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, check_language

REFERENCE_MAX = 140
"""Maximum number of characters in a payment reference that banks pass on."""


def check_document(document: Document, profile: TaxProfile | None = None) -> None:
    """Collect everything that is missing or wrong in a document.

    Args:
        profile: names the required details; by default the shipped one of the community's country.
    Raises:
        InputError: at least one problem, each with its field.
    """
    name = f"document {document.number or 'preview'}"
    check_language(document.language, f"{name}, language")
    errors = [*_control_characters(document), *_dates_and_lines(document)]
    errors += [*_party("seller", document.seller), *_party("buyer", document.buyer)]
    if document.organiser:
        errors += _party("organiser", document.organiser)
    if document.number:  # a preview is neither paid nor booked
        errors += [*_payment(document), *_taxes(document), *_required_fields(document, profile)]
    if errors:
        raise InputError([Problem(f"{name}, {field}", message) for field, message in errors])


def _control_characters(value: object, where: str = "") -> Iterator[tuple[str, Message]]:
    """Yield a problem for each text with control characters, which XML and PDF cannot hold."""
    if isinstance(value, str) and not value.isprintable():
        wrong = find_control_characters(value)
        if wrong:
            yield (
                where[1:],
                Message(
                    "{text} contains {characters}, which cannot be printed; remove them",
                    text=repr(value),
                    characters=str(wrong),
                ),
            )
    elif isinstance(value, tuple):
        for i, item in enumerate(value, 1):
            yield from _control_characters(item, f"{where}.{i}")
    elif is_dataclass(value):
        for field in fields(value):
            yield from _control_characters(getattr(value, field.name), f"{where}.{field.name}")


def _dates_and_lines(document: Document) -> Iterator[tuple[str, Message]]:
    if document.last_day < document.first_day:
        yield (
            "last_day",
            Message(
                "{last} is before the first day, {first}",
                last=document.last_day,
                first=document.first_day,
            ),
        )
    if document.due < document.issued:
        yield (
            "due",
            Message(
                "{due} is before the day of issue, {issued}",
                due=document.due,
                issued=document.issued,
            ),
        )
    if not document.lines:
        yield "lines", Message("the document has no lines; add at least one")
    for i, line in enumerate(document.lines, 1):
        if not line.what.strip():
            yield f"lines.{i}", Message("the line has no text; describe what is charged")
        if line.price_micro < 0:
            yield (
                f"lines.{i}",
                Message(
                    "price {price} is negative; make the quantity negative instead",
                    price=str(line.price_micro),
                ),
            )


def _party(role: str, party: Party) -> Iterator[tuple[str, Message]]:
    from stdnum import bic, iban

    for field in ("id", "name"):
        if not getattr(party, field).strip():
            yield (
                f"{role}.{field}",
                Message("is empty; enter it, because invoices and payments need it"),
            )
    if not (len(party.country) == 2 and party.country.isascii() and party.country.isupper()):
        yield (
            f"{role}.country",
            Message(
                "{country} is not a country code; use two capital letters, such as AT",
                country=repr(party.country),
            ),
        )
    if party.bic and not (party.bic.isalnum() and bic.is_valid(party.bic)):
        yield (
            f"{role}.bic",
            Message(
                "{bic} is not a BIC; write 8 or 11 letters and digits, or leave it empty",
                bic=repr(party.bic),
            ),
        )
    if party.iban and not iban.is_valid(party.iban):
        yield (
            f"{role}.iban",
            Message("{iban} is not a valid IBAN; check its digits", iban=repr(party.iban)),
        )
    elif party.iban != iban.compact(party.iban):
        yield (
            f"{role}.iban",
            Message(
                "{iban} must be written as {compact}",
                iban=repr(party.iban),
                compact=iban.compact(party.iban),
            ),
        )


def _payment(document: Document) -> Iterator[tuple[str, Message]]:
    if not 0 < len(document.reference.strip()) <= REFERENCE_MAX:
        yield (
            "reference",
            Message(
                "has {length} characters, but banks accept only 1 to {limit}",
                length=len(document.reference),
                limit=REFERENCE_MAX,
            ),
        )
    invoice = document.kind == "invoice"
    member_pays = invoice == (document.due_cents > 0) and not document.cancels
    payee = "organiser" if document.through_organiser else "seller" if invoice else "buyer"
    if document.mandate and not invoice:
        yield (
            "mandate",
            Message("a self-billed credit note is paid out; direct debits are for invoices"),
        )
    elif document.mandate and not document.uses_sepa:
        yield "mandate", Message("a direct debit needs SEPA; remove the mandate")
    elif document.mandate:
        if not document.buyer.iban:
            yield (
                "buyer.iban",
                Message("is empty; enter the IBAN that the direct debit collects from"),
            )
        if not document.payee.creditor_id:
            yield (
                f"{payee}.creditor_id",
                Message("is empty; enter the creditor identifier, which direct debits need"),
            )
    elif member_pays and document.due_cents:
        yield from ((f"{payee}.{field}", text) for field, text in _check_account(document))


def _check_account(document: Document) -> Iterator[tuple[str, Message]]:
    """Yield the payee's fields that keep the member from paying by transfer."""
    payee = document.payee
    if (document.uses_sepa or document.qr_bill) and not payee.iban:
        yield "iban", Message("is empty; enter the IBAN to which the member should pay")
    if document.qr_bill:
        yield from check_payee(payee, document.qr_iban or "")
        # Statements name the ordinary IBAN, but the office never reads those of a seller.
        if is_qr_iban(payee.iban) and not document.is_direct:
            text = Message(
                "{iban} is a QR-IBAN; enter it as such, and the account's ordinary IBAN here",
                iban=payee.iban,
            )
            yield "iban", text


def _taxes(document: Document) -> Iterator[tuple[str, Message]]:
    """Yield the violations of EN 16931's rules on VAT categories and tax numbers."""
    seller, buyer = document.seller, document.buyer
    categories = {line.vat.category for line in document.lines}
    if "O" in categories and len(categories) > 1:
        yield (
            "lines",
            Message(
                "only some lines are outside the scope of VAT; put them on a separate document"
            ),
        )
    if categories & {"S", "E", "AE"} and not (seller.vat_id or seller.tax_number):
        yield (
            "seller.tax_number",
            Message(
                "empty, and so is vat_id; a business needs one of them, and a private person "
                "needs VAT category O"
            ).in_browser(Message("Enter a tax number or a VAT ID. A business needs one of them.")),
        )
    if "AE" in categories and not (buyer.vat_id or buyer.register_id):
        yield (
            "buyer.vat_id",
            Message("is empty; enter the buyer's VAT ID, which reverse charge requires"),
        )
    for vat in {line.vat for line in document.lines}:
        if vat.category != "S" and (vat.rate_permille or not vat.reason):
            yield (
                "lines",
                Message(
                    "category {category} needs rate 0 and a reason; got {vat}",
                    category=vat.category,
                    vat=str(vat),
                ),
            )


def _required_fields(
    document: Document, profile: TaxProfile | None
) -> Iterator[tuple[str, Message]]:
    """Check the details of seller and buyer that the country requires where VAT applies."""
    profile = profile or load_shipped_profiles().get(document.community.country)
    for requirement, role, missing in list_missing_details(document, profile) if profile else ():
        law = requirement.law or Message("the tax profile")
        if requirement.stops:
            yield (
                f"{role}.{missing[0]}",
                Message(
                    "empty; fill in {fields}, as {law} requires",
                    fields=", ".join(missing),
                    law=law,
                ).in_browser(
                    Message("Complete the address and tax details, as {law} requires.", law=law)
                ),
            )


def list_missing_details(
    document: Document, profile: TaxProfile
) -> Iterator[tuple[Requirement, str, list[str]]]:
    """Yield each unmet requirement, with the party (`seller` or `buyer`) and its empty fields."""
    vats = {line.vat for line in document.lines}
    for requirement in profile.list_requirements(vats, document.total_cents, document.last_day):
        for role, names in (("seller", requirement.seller), ("buyer", requirement.buyer)):
            party = getattr(document, role)
            if missing := [str(name) for name in names if not getattr(party, name)]:
                yield requirement, role, missing
