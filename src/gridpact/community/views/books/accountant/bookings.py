"""The journal as an accountant's program takes it: each amount together with its VAT.

The journal posts a voucher's VAT in a row of its own. DATEV and BMD post VAT themselves, from a tax
key on the amount that bears it, so exporting that row as well would book the VAT twice.
"""

from __future__ import annotations

from collections import defaultdict
from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.database.invoices import find_account
from gridpact.community.database.journal import Account
from gridpact.community.findings import build_stop
from gridpact.community.views.books.input_vat import Deductions
from gridpact.community.views.books.records import separate_untaxed, sign_of
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message
from gridpact.core.units import floor_divide

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gridpact.community.database.journal import JournalRow
    from gridpact.community.database.other_entries import Entry
    from gridpact.community.invoicing.types import Document, Vat, VatTotal
    from gridpact.community.views.books.records import Records

VAT_ACCOUNTS = (Account.OUTPUT_VAT, Account.INPUT_VAT)
REVERSE_CHARGE = "purchases_reverse_charge"
NO_DEDUCTION = f"{REVERSE_CHARGE}_no_deduction"
_COUNTERS = (Account.MEMBERS, Account.BANK, Account.CASH)
"""The accounts that take the gross amount, in order of preference."""
_OTHERS = (Account.OTHER_INCOME, Account.OTHER_COSTS)

Kind = Literal["invoice", "credit_note", "bank", "cash", "other"]


class Pair(NamedTuple):
    """Two accounts of the journal, with the member's payment reference if there is one."""

    account: Account
    counter: Account
    reference: str = ""


class Amount(NamedTuple):
    """A change of an account, with its VAT. A debit is positive."""

    net_cents: int
    vat_cents: int = 0
    tax_case: str = ""
    """The name of the VAT treatment in the table of accounts; empty if there is no VAT to book."""
    rate_permille: int = 0

    @property
    def gross_cents(self) -> int:
        """The amount with its VAT, by which the counter account changes in the other direction."""
        return self.net_cents + self.vat_cents

    def times(self, sign: int) -> Amount:
        """Return the amount, or its opposite for a sign of -1."""
        return self._replace(net_cents=sign * self.net_cents, vat_cents=sign * self.vat_cents)


class Booking(NamedTuple):
    """A row of the exported file."""

    day: date
    voucher: str
    kind: Kind
    account: Account
    counter: Account
    amount: Amount
    member: str
    invoice: str
    """The number of the document that a payment or write-off settles; otherwise empty."""
    category: str
    text: str


def list_bookings(records: Records, first_day: date, last_day: date) -> list[Booking]:
    """Return the bookings of some days of one year. A bank entry's undone booking leaves none.

    Raises:
        InputError: the journal has VAT that belongs to no amount.
    """
    vouchers: dict[tuple[date, str], list[JournalRow]] = defaultdict(list)
    for row in records.journal:
        if first_day <= row.day <= last_day:
            vouchers[row.day, row.voucher].append(row)
    deductions = Deductions(
        records.settings, records.own_documents, records.write_offs, records.facts
    )
    write_offs = defaultdict(list)
    for day, voucher, number, total in records.write_offs:
        period, _, supply = records.documents[number]
        amount = _build_amount(supply, total, may_deduct=deductions.is_allowed(period, day))
        pair = Pair(Account.WRITE_OFFS, Account.MEMBERS, supply.reference)
        write_offs[day, voucher].append((pair, amount.times(supply.sign)))
    # Later documents and changes of name must not change the file of a finished period.
    versions: dict[str, list[Document]] = defaultdict(list)
    names = {member: party.name for member, party in records.parties.items()}
    for item in records.documents.values():
        if not item.document.cancels:
            versions[item.document.reference].append(item.document)
        if item.document.issued <= last_day:
            names[item.member] = item.document.member.name
    bookings = []
    for (day, voucher), rows in vouchers.items():
        pairs, taxed = _sum_pairs(rows), list[tuple[Pair, Amount]]()
        issued, entry = records.documents.get(voucher), records.entries.get(voucher)
        if issued and not issued.document.organiser:
            may_deduct = deductions.is_allowed(issued.period, day)
            taxed += _take_document(pairs, issued.document, may_deduct=may_deduct)
        elif lost := write_offs.get((day, voucher)):
            taxed += _take_write_off(pairs, lost)
        elif entry:
            taxed += _take_entry(pairs, entry)
        if any(cents for pair, cents in pairs.items() if set(pair) & set(VAT_ACCOUNTS)):
            text = Message(
                "The journal has VAT on this voucher that belongs to no amount and rate, so it "
                "cannot be exported. Give the accountant journal.csv, and report this error."
            )
            raise build_stop("vat_unexplained", [Problem(voucher, text)])
        plain = [(pair, Amount(cents)) for pair, cents in pairs.items()]
        for index, (pair, amount) in enumerate(taxed + plain):
            if not amount.gross_cents:
                continue
            member = records.owners.get(pair.reference, "")
            category = entry.category if entry and not member else ""
            details = [category, entry.text if entry else rows[0].text]
            if member:
                details = [names[member]]
            document = issued.document if issued and index < len(taxed) else None
            bookings.append(
                Booking(
                    day=day,
                    voucher=voucher,
                    kind=_find_kind(pair, document),
                    account=pair.account,
                    counter=pair.counter,
                    amount=amount,
                    member=member,
                    invoice="" if issued else _find_number(versions[pair.reference], day),
                    category=category,
                    text=" ".join(filter(None, [voucher, *details])),
                )
            )
    moves = _list_reclassifications(records, deductions, names)
    bookings += (item for item in moves if first_day <= item.day <= last_day)
    return sorted(bookings, key=lambda item: item.day)


def name_rate_case(side: str, rate_permille: int) -> str:
    """Return the tax case of sales or purchases with VAT.

    >>> name_rate_case("sales", 200), name_rate_case("purchases", 78)
    ('sales_20', 'purchases_7_8')
    """
    return f"{side}_{Decimal(rate_permille) / 10}".replace(".", "_")


def compute_vat(net_cents: int, rate_permille: int) -> int:
    """Return the VAT on a net amount, rounded as on a document."""
    return floor_divide(net_cents * rate_permille + 500, 1000)


def _find_number(versions: Sequence[Document], day: date) -> str:
    """Return the number that a payment reference had on a day, or else its first one."""
    issued = [document for document in versions if document.issued <= day] or versions[:1]
    return issued[-1].number if issued else ""


def _sum_pairs(rows: Iterable[JournalRow]) -> dict[Pair, int]:
    """Sum a voucher's rows as the change of `account` in each pair of accounts."""
    pairs: dict[Pair, int] = defaultdict(int)
    for row in rows:
        both = sorted((row.debit, row.credit))
        counter = next((name for name in (*_COUNTERS, *_OTHERS) if name in both), both[0])
        account = row.debit if counter == row.credit else row.credit
        pairs[Pair(account, counter, row.reference)] += row.change_of(account)
    return pairs


def _take_document(
    pairs: dict[Pair, int], document: Document, *, may_deduct: bool
) -> Iterator[tuple[Pair, Amount]]:
    """Take a document's amounts out of `pairs`, and yield them by account and VAT rate."""
    document, is_sale = separate_untaxed(document), document.kind == "invoice"
    sign = sign_of(document) * (-1 if is_sale else 1)
    vat_account = Account.OUTPUT_VAT if is_sale else Account.INPUT_VAT
    for total in document.vat_totals:
        nets: dict[Pair, int] = defaultdict(int)
        for line in document.lines:
            if line.vat == total.vat:
                pair = Pair(find_account(document, line), Account.MEMBERS, document.reference)
                nets[pair] += line.net_cents
                pairs[pair] -= sign * line.net_cents
        pairs[Pair(vat_account, Account.MEMBERS, document.reference)] -= sign * total.vat_cents
        case = _name_case(total.vat, is_sale=is_sale, may_deduct=may_deduct)
        for pair, amount in _split_exactly(nets, total.vat.rate_permille):
            # VAT that cannot be deducted is a part of the cost.
            booked = amount._replace(tax_case=case) if case else Amount(amount.gross_cents)
            yield pair, booked.times(sign)


def _take_write_off(
    pairs: dict[Pair, int], parts: Sequence[tuple[Pair, Amount]]
) -> Iterator[tuple[Pair, Amount]]:
    """Take the taxed parts of a write-off out of `pairs`, and yield them.

    If only the VAT changes, this leaves their opposite without VAT, so the member's balance stays.
    """
    for vat_account in VAT_ACCOUNTS:
        pairs.pop(Pair(Account.WRITE_OFFS, vat_account), None)
    # The open item that is cleared may be another document than the one that had the VAT.
    pair = next((pair for pair in pairs if pair.counter is Account.MEMBERS), parts[0][0])
    for _, amount in parts:
        pairs[pair] -= amount.gross_cents
        yield pair, amount


def _list_reclassifications(
    records: Records, deductions: Deductions, names: dict[str, str]
) -> Iterator[Booking]:
    """Reverse each purchase whose right to deduct has changed, and book it with its new key."""
    for day, document, total, is_reclassified in deductions.list_lost():
        member = records.owners[document.reference]
        for sign in (-1, 1) if is_reclassified and total.net_cents else ():
            yield Booking(
                day=day,
                voucher=document.number,
                kind="credit_note",
                account=Account.ENERGY_PURCHASES,
                counter=Account.MEMBERS,
                amount=_build_amount(document, total, may_deduct=sign < 0).times(sign),
                member=member,
                invoice="",
                category="",
                text=f"{document.number} {names[member]}",
            )


def _build_amount(document: Document, total: VatTotal, *, may_deduct: bool) -> Amount:
    """Return a total with its tax case. VAT that cannot be deducted is a part of the cost."""
    case = _name_case(total.vat, is_sale=document.kind == "invoice", may_deduct=may_deduct)
    amount = Amount(total.net_cents, total.vat_cents, case, total.vat.rate_permille)
    return amount if case else Amount(amount.gross_cents)


def _name_case(vat: Vat, *, is_sale: bool, may_deduct: bool) -> str:
    if is_sale:
        names = {"E": "sales_exempt", "AE": "sales_reverse_charge", "O": ""}
        return names.get(vat.category, name_rate_case("sales", vat.rate_permille))
    if vat.category == "AE":
        return REVERSE_CHARGE if may_deduct else NO_DEDUCTION
    is_deducted = vat.category == "S" and may_deduct
    return name_rate_case("purchases", vat.rate_permille) if is_deducted else ""


def _split_exactly(nets: dict[Pair, int], rate_permille: int) -> list[tuple[Pair, Amount]]:
    """Split the total of one VAT rate among accounts, so that each part's VAT follows from it.

    A document rounds its VAT once, but DATEV calculates it for each booking. If the two would
    differ, the first account takes the total and passes on the others' parts with their VAT.
    """

    def with_vat(net_cents: int) -> Amount:
        return Amount(net_cents, compute_vat(net_cents, rate_permille), rate_permille=rate_permille)

    parts = [(pair, with_vat(cents)) for pair, cents in nets.items()]
    total = with_vat(sum(nets.values()))
    if sum(amount.vat_cents for _, amount in parts) == total.vat_cents:
        return parts
    (first, _), *others = parts
    return [(first, total), *((first, amount.times(-1)) for _, amount in others), *others]


def _take_entry(pairs: dict[Pair, int], entry: Entry) -> Iterator[tuple[Pair, Amount]]:
    """Take income or a cost with VAT out of `pairs`, and yield it."""
    money = Account.BANK if entry.keys[0] is not None else Account.CASH
    # A category moves VAT or a neutral amount off the account of other income or costs.
    for pair in [pair for pair in pairs if pair.counter in _OTHERS]:
        cents = pairs.pop(pair)
        pairs[Pair(pair.account, money)] += cents
        pairs[Pair(pair.counter, money)] -= cents
    if not (rate := entry.vat_permille):
        return
    for side, account, vat in zip(("sales", "purchases"), _OTHERS, VAT_ACCOUNTS, strict=True):
        pair, case = Pair(account, money), name_rate_case(side, rate)
        yield pair, Amount(pairs.pop(pair, 0), pairs.pop(Pair(vat, money), 0), case, rate)


def _find_kind(pair: Pair, document: Document | None) -> Kind:
    if document:
        return "invoice" if document.kind == "invoice" else "credit_note"
    if Account.BANK in pair:
        return "bank"
    return "cash" if Account.CASH in pair else "other"
