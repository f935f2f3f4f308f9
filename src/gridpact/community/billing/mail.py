"""Sending of documents to members by e-mail, each once.

A message's documents are recorded before it is sent. If the server does not answer, it is unknown
whether it accepted the message, so the documents are sent again only on request.
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

import msgspec
from msgspec import UNSET

from gridpact.community.billing.design import read_design
from gridpact.community.billing.issue_log import DOCUMENTS, read_bills, require_issued
from gridpact.community.billing.pdf_files import repair_bics
from gridpact.community.database.requests import select_summaries
from gridpact.community.invoicing import Party
from gridpact.community.invoicing.labels import format_title
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.mail.server import Mailer, address_of
from gridpact.community.mail.server.failures import MailFailure
from gridpact.community.members.directory import read_people
from gridpact.community.members.preferences import read_all_preferences
from gridpact.community.office import command_line
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import make_folder
from gridpact.core.text.translation import Message, Translator

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from datetime import datetime

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office

SENT = "sent.json"


class DeliveryRecord(msgspec.Struct, frozen=True):
    """Delivery record of a document."""

    number: str
    time: str
    """Empty for a recovered document, and after the loss of the records."""
    accepted: bool
    """True if the mail server accepted it or it was handed over on paper; False if unconfirmed."""


class Letter(NamedTuple):
    """The documents for one member."""

    name: str
    address: str
    """E-mail address; empty if the member has no valid one, or has chosen paper."""
    documents: list[Document]
    unanswered: list[str]
    """Numbers of documents that the mail server never confirmed, or that were recovered."""
    wants_paper: bool = False

    @property
    def numbers(self) -> str:
        """The document numbers, separated by commas."""
        return ", ".join(document.number for document in self.documents)


def list_paper_members(office: Office) -> set[str]:
    """Return the ids of the members who have chosen paper for invoices and reminders."""
    choices = read_all_preferences(office.folder)
    return {member for member, choice in choices.items() if not choice.invoices_by_email}


def read_deliveries(office: Office, period: str) -> list[DeliveryRecord]:
    """Return a period's delivery records. If their file is lost, no delivery is confirmed."""
    path = office.folder / DOCUMENTS / period / SENT
    is_lost = not path.exists() and any(
        title.parameters.get("period") == period and summary.parameters.get("count")
        for title, summary in select_summaries(office.folder, "send")
    )
    if not is_lost:
        return read_list(path, DeliveryRecord)
    documents = (document for bill in read_bills(office, period) for document in bill.documents)
    return [DeliveryRecord(document.number, "", accepted=False) for document in documents]


def letters_of(office: Office, period: str, again: Collection[str] = ()) -> list[Letter]:
    """Return the letters of a period that are still to be sent or printed.

    A document that was cancelled before it was sent is skipped, and so is its cancellation.

    Args:
        again: numbers of documents to send a second time.
    Raises:
        InputError: the period has no documents, or PDFs are missing.
    """
    require_issued(office)
    folder, bills = office.folder / DOCUMENTS / period, read_bills(office, period)
    numbers = {document.number for bill in bills for document in bill.documents}
    if not numbers or not all((folder / f"{number}.pdf").exists() for number in numbers):
        text = Message(
            "The period is not closed, or PDFs are missing. Close it: `{command}`",
            command=command_line("close", office.folder, period),
        ).in_browser(
            Message(
                "The period is not billed, or PDFs are missing. Complete it on the Billing page."
            )
        )
        raise InputError([Problem(period, text)])
    if unknown := sorted(set(again) - numbers):
        raise InputError(
            [Problem("--again", f"{', '.join(unknown)}: not a document number of {period}")]
        )
    return list_letters(office, period, bills, again)


def list_letters(
    office: Office, period: str, bills: Sequence[ClosedBill], again: Collection[str] = ()
) -> list[Letter]:
    """Return the result of `letters_of` for a period's bills, without looking for their PDFs."""
    by_member: dict[str, list[Document]] = defaultdict(list)
    for bill in bills:
        by_member[bill.member] += bill.documents
    documents = [document for bill in bills for document in bill.documents]
    records = {record.number: record for record in read_deliveries(office, period)}
    sent = records.keys() - set(again)
    cancelled = {document.cancels for document in documents} - records.keys() - {""}
    skipped, letters = sent | cancelled, []
    on_paper = list_paper_members(office)
    for person in read_people(office.folder):
        party, own = person.member.party, by_member[person.id]
        address = "" if person.id in on_paper else address_of(party)
        pending = [
            document
            for document in own
            if document.number not in skipped
            # A member who gets paper may have the cancelled document already.
            and not (address and document.cancels in cancelled)
        ]
        unanswered = [
            document.number
            for document in own
            if document.number in sent and not records[document.number].accepted
        ]
        if not person.is_forgotten and (pending or unanswered):
            letters.append(Letter(party.name, address, pending, unanswered, person.id in on_paper))
    return letters


def by_hand(office: Office, letters: Sequence[Letter]) -> list[Letter]:
    """Return the letters to print: those without an address, or all if there is no mail server."""
    has_mail = bool(office.settings.mail.server)
    return [letter for letter in letters if letter.documents and not (has_mail and letter.address)]


def hand_over(office: Office, period: str, letters: Sequence[Letter], now: datetime) -> None:
    """Record that members received these letters on paper."""
    path = office.folder / DOCUMENTS / period / SENT
    numbers = [document.number for letter in letters for document in letter.documents]
    records = [DeliveryRecord(number, f"{now:%Y-%m-%d %H:%M}", accepted=True) for number in numbers]
    write_list(path, [*read_deliveries(office, period), *records])


def mark_unconfirmed(office: Office, period: str, numbers: Collection[str]) -> None:
    """Record that documents may have been sent, unless their delivery is known."""
    folder = office.folder / DOCUMENTS / period
    records = read_deliveries(office, period)
    if unknown := sorted(set(numbers) - {record.number for record in records}):
        make_folder(folder)
        write_list(
            folder / SENT,
            [*records, *(DeliveryRecord(item, "", accepted=False) for item in unknown)],
        )


def send_letters(
    office: Office, period: str, letters: Sequence[Letter], password: str, now: datetime
) -> Iterator[tuple[Letter, MailFailure | None]]:
    """Send letters, and yield each with its failure, which is None on success.

    Deferred and rejected letters stay pending.

    Raises:
        InputError: a setting is missing, or the server rejects the account.
    """
    own_text = read_design(office.folder).mail_text
    with Mailer(office, password, now) as mailer:
        for letter in letters:
            yield letter, _send(office, period, mailer, letter, own_text, now)


def _send(
    office: Office, period: str, mailer: Mailer, letter: Letter, own_text: str, now: datetime
) -> MailFailure | None:
    """Send a message that attaches the documents and lists their amounts, and record it."""
    settings, folder = office.settings, office.folder / DOCUMENTS / period
    numbers = [document.number for document in letter.documents]
    before = read_deliveries(office, period)

    def record(*, accepted: bool) -> None:
        own = [DeliveryRecord(number, f"{now:%Y-%m-%d %H:%M}", accepted) for number in numbers]
        write_list(folder / SENT, [*(sent for sent in before if sent.number not in numbers), *own])

    translator = Translator(settings.language, settings.country, settings.currency)
    titles = (format_title(replace(item, rehearsal=UNSET), translator) for item in letter.documents)
    failure = mailer.send(
        Party(id="", name=letter.name, email=letter.address),
        f"{settings.name}: {', '.join(titles)}",
        compose_body(office, letter.name, letter.documents, own_text),
        attachments=[folder / f"{number}.pdf" for number in numbers],
        before_data=lambda: record(accepted=False),
    )
    if failure is None:
        record(accepted=True)
    elif failure.status != "unconfirmed" and read_list(folder / SENT, DeliveryRecord) != before:
        write_list(folder / SENT, before)  # A failed repetition keeps the earlier delivery.
    return failure


def compose_body(office: Office, name: str, documents: Sequence[Document], own_text: str) -> str:
    """Return the text of the e-mail that carries a member's documents."""
    settings = office.settings
    translator = Translator(settings.language, settings.country, settings.currency)
    pages = [page_of(repair_bics(document), with_payment=False) for document in documents]
    for page, document in zip(pages, documents, strict=True):
        if document.organiser:
            page["title"] += f" ({document.seller.name})"
        if page["account"]:
            page["sum"] += f"\n{page['account']['summary']}"
    return translator.gettext(
        "Hello {name},\n\nattached:\n{documents}\n\n{text}\n\n{community}\n",
        name=name,
        documents="\n".join(f"{page['title']}: {page['due']}, {page['sum']}" for page in pages),
        text=own_text or Message("If you have questions, just reply."),
        community=settings.name,
    )
