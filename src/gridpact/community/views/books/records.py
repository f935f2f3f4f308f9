"""One consistent snapshot of the journal with its vouchers, from which all reports are computed."""

from dataclasses import dataclass, replace
from datetime import date
from sqlite3 import Connection
from typing import TYPE_CHECKING

from gridpact.community.billing.issue_log import MemberDocument
from gridpact.community.database.cache import cache_query
from gridpact.community.database.invoices import (
    select_documents,
    select_locked_years,
    select_owners,
)
from gridpact.community.database.journal import select_journal
from gridpact.community.database.other_entries import select_vouchers
from gridpact.community.database.period_facts import PeriodFacts, read_period_facts
from gridpact.community.database.write_offs import WriteOffVat, select_write_off_vat
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.invoicing.types import Vat
from gridpact.community.members.directory import read_people
from gridpact.community.payments.balances import read_owners, read_settlements
from gridpact.community.payments.other_items import list_balances
from gridpact.community.settings import get_status_on
from gridpact.community.views.backups.unrecorded import list_incomplete, list_unrecorded
from gridpact.community.views.books.reverse_charge import derive_postings, list_reverse_charges
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from gridpact.community.database.accounts import Settlement
    from gridpact.community.database.journal import JournalRow
    from gridpact.community.database.other_entries import Entry
    from gridpact.community.invoicing.types import Document, Party
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings


@dataclass(frozen=True, slots=True)
class Records:
    """The office's records at one moment."""

    settings: Settings
    journal: list[JournalRow]
    """All postings in order of day, including the derived ones of VAT under reverse charge."""
    documents: dict[str, MemberDocument]
    """The documents whose money passes through the community, by number, in order of issue."""
    entries: dict[str, Entry]
    """Bank and cash entries, by voucher."""
    parties: dict[str, Party]
    """Members by id. An erased member has the name and address of its last document."""
    owners: dict[str, str]
    """The member that pays or is paid, by payment reference."""
    settlements: list[Settlement]
    """The set-offs, and the amounts that were brought forward."""
    unrecorded: int
    """Number of the ledger's entries that the books lack."""
    unknown_rows: list[str]
    """The documents that were recovered without all their rows."""
    reductions: list[WriteOffVat]
    """The reductions that take VAT back, by document and rate."""
    facts: dict[str, PeriodFacts]
    """The fees and VAT statuses with which periods were invoiced."""
    locked_years: dict[str, int]
    """The last year that was locked when a document was issued, by the document's number."""

    @property
    def own_documents(self) -> list[MemberDocument]:
        """The documents to which the community is a party, unlike those in sellers' names."""
        return [item for item in self.documents.values() if not item.document.organiser]

    def documents_of_year(self, year: int) -> list[MemberDocument]:
        """Return the community's own documents that are dated in a year."""
        return [item for item in self.own_documents if item.document.issued.year == year]

    def find_tax_day(self, document: Document) -> date:
        """Return the day that decides the period of a document's VAT."""
        # Input VAT is deductible only with the document, and penalties are no supply.
        is_sale = document.kind == "invoice" and document.purpose != "penalties"
        supplied = min(document.last_day, document.issued)
        locked_year = self.locked_years.get(document.number, 0)
        is_locked = supplied.year <= min(locked_year, document.issued.year - 1)
        if is_sale and self.settings.general_profile.local.vat_by_supply and not is_locked:
            return supplied
        return document.issued

    def find_member(self, name: str) -> str:
        """Return the id of the member with this id, member number or name.

        Raises:
            InputError: no member matches, or several do.
        """
        matches = [key for key, party in self.parties.items() if name in (party.id, party.name)]
        if name in self.parties:
            return name
        if len(matches) == 1:
            return matches[0]
        text = Message("No member has this name or number. See the member table.")
        if matches:
            choices = (
                f"{party.id} ({', '.join(filter(None, (party.name, party.town)))}, id {key})"
                for key in matches
                for party in (self.parties[key],)
            )
            text = Message(
                "Several members match. Give the member number or id: {members}.",
                members="; ".join(choices),
            )
        raise InputError([Problem(name, text)])


read_reductions = cache_query(select_write_off_vat)
_read_locked_years = cache_query(select_locked_years)


@cache_query
def _read_vouchers(
    db: Connection,
) -> tuple[
    list[MemberDocument], list[JournalRow], dict[str, Entry], dict[str, str], list[WriteOffVat]
]:
    issued = [MemberDocument(*item) for item in select_documents(db)]
    return (
        issued,
        select_journal(db),
        select_vouchers(db),
        select_owners(db),
        select_write_off_vat(db),
    )


def read_records(office: Office) -> Records:
    """Read the snapshot. Its members may be newer than its other records."""
    issued, journal, entries, owners, reductions = _read_vouchers(office.folder)
    people = read_people(office.folder)
    documents = {item.document.number: item for item in issued if not item.document.is_direct}
    balances, latest_owners = list_balances(office), read_owners(office)
    parties = {latest_owners[item.reference]: item.member for item in balances}
    parties |= {parse_issuer(d.number): d.seller for _, _, d in issued if d.organiser}
    parties |= {member: document.member for _, member, document in issued}
    parties |= {person.id: person.member.party for person in people if not person.is_forgotten}
    charges = list_reverse_charges(office.settings, (item.document for item in issued), reductions)
    if derived := list(derive_postings(charges)):
        journal = sorted([*journal, *derived], key=lambda row: row.day)
    return Records(
        office.settings,
        list(journal),
        documents,
        dict(entries),
        parties,
        dict(owners),
        read_settlements(office.folder),
        len(list_unrecorded(office)),
        list_incomplete(office),
        list(reductions),
        read_period_facts(office.folder),
        _read_locked_years(office.folder),
    )


def separate_untaxed(document: Document) -> Document:
    """Return a document whose rows outside the scope of VAT have category O, as books need it.

    Beside taxed rows, EN 16931 makes the document itself call them exempt.
    """
    lines = tuple(
        replace(line, vat=Vat("O")) if line.is_untaxed else line.restore_category()
        for line in document.lines
    )
    return document if lines == document.lines else replace(document, lines=lines)


def sign_of(document: Document) -> int:
    """Return -1 for a cancellation, which prints the amounts that it reverses, and 1 otherwise."""
    return -1 if document.cancels else 1


def charges_vat(settings: Settings, day: date | None = None) -> bool:
    """Return whether the community charges and deducts VAT on a day, or else on any day."""
    days = [day] if day else list(settings.vat) if isinstance(settings.vat, dict) else [date.max]
    statuses = (get_status_on(settings.vat, day) for day in days)
    return any(settings.general_profile.get_status(name).category == "S" for name in statuses)
