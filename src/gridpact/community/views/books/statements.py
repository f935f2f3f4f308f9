"""A member's account statement, and the annual statement of a producer."""

from collections import defaultdict
from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING, Literal

from gridpact.community.database.journal import Account, JournalRow
from gridpact.community.database.opening_balances import OPENING_BALANCE
from gridpact.community.database.sales import make_sales_reference
from gridpact.community.database.shares import EARLIER_SHARE, REPAYMENT, SHARE
from gridpact.community.views.books.invoice_list import DocumentKind, kind_of
from gridpact.community.views.books.records import sign_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.invoicing.types import Document
    from gridpact.community.views.books.records import Records

_BalanceKind = Literal["sales", "opening_balance", "share", "repayment"]
LineKind = (
    DocumentKind | Literal["payment", "payout", "return", "set_off", "write_off"] | _BalanceKind
)
_UNDOCUMENTED: dict[str, LineKind] = {
    OPENING_BALANCE: "opening_balance",
    SHARE: "share",
    EARLIER_SHARE: "share",
    REPAYMENT: "repayment",
}
"""The kinds of the journal's rows that have no voucher, by their text."""


@dataclass(frozen=True, slots=True)
class StatementLine:
    """A document or a payment on a member's account."""

    day: date
    kind: LineKind
    number: str
    """The document's number; for a payment, that of the latest document with its reference."""
    cents: int
    """The amount; positive if it increases what the member owes."""
    bills_penalties: bool = False
    """Whether the line is a statement of penalties or its cancellation."""


@dataclass(frozen=True, slots=True)
class AccountStatement:
    """A member's account over a year. A positive balance is owed by the member."""

    member: str
    name: str
    year: int
    opening_cents: int
    lines: list[StatementLine]
    closing_cents: int


@dataclass(frozen=True, slots=True)
class CreditNote:
    """A row of a producer's statement. The amounts of a cancellation are negative."""

    number: str
    day: date
    first_day: date
    last_day: date
    energy_wh: int
    net_cents: int
    vat_cents: int


@dataclass(frozen=True, slots=True)
class ProducerStatement:
    """A producer's credit notes and payouts in a year. Positive amounts go to the producer."""

    member: str
    name: str
    year: int
    credit_notes: list[CreditNote]
    energy_wh: int
    net_cents: int
    vat_cents: int
    opening_cents: int
    paid_cents: int
    set_off_cents: int
    written_off_cents: int
    closing_cents: int

    @property
    def settlements(self) -> dict[LineKind, int]:
        """The cents that have settled the credit notes, by kind. Payouts are always listed."""
        amounts: dict[LineKind, int] = {
            "payout": self.paid_cents,
            "set_off": self.set_off_cents,
            "write_off": self.written_off_cents,
        }
        return {kind: cents for kind, cents in amounts.items() if cents or kind == "payout"}


def compute_account_statements(records: Records, year: int) -> dict[str, AccountStatement]:
    """Return every member's statement, by member id."""
    return _compute_statements(records, year, records.journal)


def sum_member_balances(records: Records, year: int) -> dict[str, int]:
    """Return the cents that each member owes at the end of a year; negative if it is owed them."""
    balances: dict[str, int] = defaultdict(int)
    for row in records.journal:
        if row.member and row.day.year <= year:
            balances[row.member] += row.change_of(Account.MEMBERS)
    return balances


def compute_producer_statements(records: Records, year: int) -> list[ProducerStatement]:
    """Return the statements of members with credit notes, payouts or a balance from them."""
    references = {d.reference for _, _, d in records.documents.values() if d.kind == "self_billed"}
    rows = sorted((*records.journal, *_list_set_offs(records)), key=lambda row: row.day)
    rows = [row for row in rows if row.reference in references]
    credit_notes = defaultdict(list)
    for _, member, document in records.documents_of_year(year):
        if document.kind == "self_billed":
            credit_notes[member].append(_summarize(document))
    statements = []
    for member, account in _compute_statements(records, year, rows).items():
        notes = credit_notes[member]
        if not (notes or account.lines or account.opening_cents):
            continue
        by_kind: dict[LineKind, int] = defaultdict(int)
        for line in account.lines:
            by_kind[line.kind] += line.cents
        statement = ProducerStatement(
            member=member,
            name=account.name,
            year=year,
            credit_notes=notes,
            energy_wh=sum(note.energy_wh for note in notes),
            net_cents=sum(note.net_cents for note in notes),
            vat_cents=sum(note.vat_cents for note in notes),
            opening_cents=-account.opening_cents,
            paid_cents=by_kind["payout"] + by_kind["return"] + by_kind["payment"],
            set_off_cents=by_kind["set_off"],
            written_off_cents=by_kind["write_off"],
            closing_cents=-account.closing_cents,
        )
        statements.append(statement)
    return statements


def _list_set_offs(records: Records) -> Iterator[JournalRow]:
    """Yield the set-offs, which the journal lacks, in the form of postings."""
    for reference, day, cents in records.settlements:
        accounts, member = (Account.SET_OFFS, Account.MEMBERS), records.owners.get(reference, "")
        yield JournalRow(0, day, *accounts, cents, "", reference, member, "")


def _summarize(document: Document) -> CreditNote:
    sign = sign_of(document)
    return CreditNote(
        document.number,
        document.issued,
        document.first_day,
        document.last_day,
        sign * document.energy_wh,
        sign * document.net_cents,
        sign * (document.total_cents - document.net_cents),
    )


def _compute_statements(
    records: Records, year: int, rows: Iterable[JournalRow]
) -> dict[str, AccountStatement]:
    opening_cents: dict[str, int] = defaultdict(int)
    lines = defaultdict(list)
    for member, line in _list_lines(records, rows):
        if line.day.year < year:
            opening_cents[member] += line.cents
        elif line.day.year == year:
            lines[member].append(line)
    return {
        member: AccountStatement(
            member,
            party.name,
            year,
            opening_cents[member],
            lines[member],
            opening_cents[member] + sum(line.cents for line in lines[member]),
        )
        for member, party in records.parties.items()
    }


def name_voucher(row: JournalRow) -> str:
    """Return a row's voucher, or a name such as `opening-m3` or `share-m3` if it has none."""
    prefix = row.text.removesuffix(" balance").replace(" ", "-")
    return row.voucher or f"{prefix}-{row.member}"


def classify_cashless(row: JournalRow) -> LineKind | None:
    """Return the kind of a row that settles or opens an amount without money, if it is one."""
    return "write_off" if row.change_of(Account.WRITE_OFFS) else _classify_transfer(row)


def _classify_transfer(row: JournalRow) -> LineKind | None:
    """Return the kind of a row that is neither a document nor a payment, if it is one."""
    if row.change_of(Account.SET_OFFS):
        return "set_off"
    if row.text in _UNDOCUMENTED:
        return _UNDOCUMENTED[row.text]
    is_sale = row.change_of(Account.SELLERS) and row.reference == make_sales_reference(row.member)
    return "sales" if is_sale else None


def _list_lines(
    records: Records, rows: Iterable[JournalRow]
) -> Iterator[tuple[str, StatementLine]]:
    """Yield the account statement lines of all years from the journal, each with its member id."""
    # A voucher has several rows, and a booking that was undone adds up to nothing.
    vouchers: dict[tuple[date, str, str, LineKind | None], list[JournalRow]] = defaultdict(list)
    for row in rows:
        if row.member:
            vouchers[row.day, row.voucher, row.reference, _classify_transfer(row)].append(row)
    numbers = {d.reference: d.number for _, _, d in records.documents.values() if not d.cancels}
    balances: dict[str, int] = defaultdict(int)
    payments = set()
    for (day, voucher, reference, transfer), group in vouchers.items():
        cents = sum(row.change_of(Account.MEMBERS) for row in group)
        number = numbers.get(reference, "")  # A sales account has no documents.
        if not cents:
            continue
        # Not every statement names a reason. Unlike a refund, a return reopens an amount.
        reopens = (reference, -cents) in payments and balances[reference] * cents >= 0
        kind: LineKind
        bills_penalties = False
        if transfer:
            kind, number = transfer, voucher if voucher in records.documents else ""
        elif voucher in records.documents:
            document = records.documents[voucher].document
            kind, number = kind_of(document), voucher
            bills_penalties = document.purpose == "penalties"
        elif group[0].change_of(Account.WRITE_OFFS):
            kind = "write_off"
        elif reopens or records.entries[voucher].is_return:
            kind = "return"
        else:
            kind = "payout" if cents > 0 else "payment"
            payments.add((reference, cents))
        balances[reference] += cents
        yield group[0].member, StatementLine(day, kind, number, cents, bills_penalties)
