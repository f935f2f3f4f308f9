"""The journal as an accountant's program takes it: each amount together with its VAT.

The journal posts a voucher's VAT in a row of its own. DATEV and BMD post VAT themselves, from a tax
key on the amount that bears it, so exporting that row as well would book the VAT twice.
"""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.database.invoices import find_account
from gridpact.community.database.journal import Account
from gridpact.community.database.opening_balances import OPENING_BALANCE
from gridpact.community.database.shares import EARLIER_SHARE
from gridpact.community.findings import build_stop
from gridpact.community.invoicing.types import Vat, VatTotal
from gridpact.community.views.books import labels
from gridpact.community.views.books.accountant.tax_cases import Amount, build_amount, name_rate_case
from gridpact.community.views.books.input_vat import Deductions, compute_vat
from gridpact.community.views.books.records import separate_untaxed, sign_of
from gridpact.community.views.books.reverse_charge import add_owed_vat
from gridpact.community.views.books.statements import name_voucher
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gridpact.community.database.journal import JournalRow
    from gridpact.community.database.other_entries import Entry
    from gridpact.community.invoicing.types import Document
    from gridpact.community.settings import Settings
    from gridpact.community.views.books.records import Records

VAT_ACCOUNTS = (Account.OUTPUT_VAT, Account.INPUT_VAT)
_COUNTERS = (Account.MEMBERS, Account.BANK, Account.CASH)
"""The accounts that take the gross amount, in order of preference."""
_OTHERS = (Account.OTHER_INCOME, Account.OTHER_COSTS)

Kind = Literal["invoice", "credit_note", "bank", "cash", "other"]


class Pair(NamedTuple):
    """Two accounts of the journal, with the member's payment reference if there is one."""

    account: Account
    counter: Account
    reference: str = ""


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
    supply: tuple[date, date] | None = None
    """The first and the last day of the period that a document bills."""
    tax_day: date | None = None
    """The day that decides the period of a document's VAT; None stands for `day`."""
    is_opening: bool = False
    """Whether this is an opening balance, so that a carry-forward account replaces `account`."""


def list_bookings(records: Records, first_day: date, last_day: date) -> list[Booking]:
    """Return the bookings of some days of one year. A bank entry's undone booking leaves none.

    Raises:
        InputError: the journal has VAT that belongs to no amount.
    """
    undocumented = {
        row.reference: name_voucher(row)
        for row in records.journal
        if not row.voucher and row.text != EARLIER_SHARE
    }
    vouchers: dict[tuple[date, str], list[JournalRow]] = defaultdict(list)
    for row in records.journal:
        if first_day <= row.day <= last_day:
            vouchers[row.day, name_voucher(row)].append(row)
    deductions = Deductions(
        records.settings, records.own_documents, records.reductions, records.facts
    )
    write_offs = defaultdict(list)
    for day, voucher, number, total in records.reductions:
        period, _, supply = records.documents[number]
        with_rate = add_owed_vat(records.settings, supply, total)
        amount = build_amount(supply, with_rate, may_deduct=deductions.is_allowed(period, day))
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
        is_opening = rows[0].text in (OPENING_BALANCE, EARLIER_SHARE)
        note = labels.OPENING.translate(records.settings.language) if is_opening else rows[0].text
        if issued and not issued.document.organiser:
            may_deduct = deductions.is_allowed(issued.period, day)
            taxed += _take_document(pairs, records.settings, issued.document, may_deduct=may_deduct)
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
            details = [category, entry.text if entry else note]
            if member:
                details = [names[member]]
            document = issued.document if issued and index < len(taxed) else None
            settled = _find_number(versions[pair.reference], day)
            settled = undocumented.get(pair.reference, settled)
            bookings.append(
                Booking(
                    day=day,
                    voucher=voucher,
                    kind="other" if is_opening else _find_kind(pair, document),
                    account=pair.account,
                    counter=pair.counter,
                    amount=amount,
                    member=member,
                    invoice="" if issued or is_opening or not rows[0].voucher else settled,
                    category=category,
                    text=" ".join(filter(None, [voucher, *details])),
                    supply=_find_supply(document),
                    tax_day=records.find_tax_day(document) if document else None,
                    is_opening=is_opening and pair.account is not Account.SHARES,
                )
            )
    moves = _list_reclassifications(records, deductions, names)
    bookings += (item for item in moves if first_day <= item.day <= last_day)
    return sorted(bookings, key=lambda item: item.day)


def _find_supply(document: Document | None) -> tuple[date, date] | None:
    """Return a document's period, also for its corrections, since an invoice has only one."""
    if document is None or document.purpose == "penalties":
        return None
    return document.first_day, document.last_day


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
    pairs: dict[Pair, int], settings: Settings, document: Document, *, may_deduct: bool
) -> Iterator[tuple[Pair, Amount]]:
    """Take a document's amounts out of `pairs`, and yield them by account and VAT rate."""
    document, is_sale = separate_untaxed(document), document.kind == "invoice"
    sign = sign_of(document) * (-1 if is_sale else 1)
    vat_account = Account.OUTPUT_VAT if is_sale else Account.INPUT_VAT
    # The tax key of a purchase under reverse charge posts the VAT on both accounts.
    pairs.pop(Pair(Account.OUTPUT_VAT, Account.INPUT_VAT), None)
    for total in document.vat_totals:
        nets: dict[Pair, int] = defaultdict(int)
        for line in document.lines:
            if line.vat == total.vat:
                pair = Pair(find_account(document, line), Account.MEMBERS, document.reference)
                nets[pair] += line.net_cents
                pairs[pair] -= sign * line.net_cents
        pairs[Pair(vat_account, Account.MEMBERS, document.reference)] -= sign * total.vat_cents
        for pair, part in _split_exactly(nets, total.vat):
            with_rate = add_owed_vat(settings, document, part)
            yield pair, build_amount(document, with_rate, may_deduct=may_deduct).times(sign)


def _take_write_off(
    pairs: dict[Pair, int], parts: Sequence[tuple[Pair, Amount]]
) -> Iterator[tuple[Pair, Amount]]:
    """Take the taxed parts of a write-off out of `pairs`, and yield them.

    If only the VAT changes, this leaves their opposite without VAT, so the member's balance stays.
    """
    for vat_account in VAT_ACCOUNTS:
        pairs.pop(Pair(Account.WRITE_OFFS, vat_account), None)
    pairs.pop(Pair(Account.OUTPUT_VAT, Account.INPUT_VAT), None)  # as in `_take_document`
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
                amount=build_amount(document, total, may_deduct=sign < 0).times(sign),
                member=member,
                invoice="",
                category="",
                text=f"{document.number} {names[member]}",
                # With a date of supply, DATEV would move a later change into the earlier period.
                supply=_find_supply(document) if day == document.issued else None,
            )


def _split_exactly(nets: dict[Pair, int], vat: Vat) -> list[tuple[Pair, VatTotal]]:
    """Split the total of one VAT rate among accounts, so that each part's VAT follows from it.

    A document rounds its VAT once, but DATEV calculates it for each booking. If the two would
    differ, the first account takes the total and passes on the others' parts with their VAT.
    """

    def with_vat(net_cents: int) -> VatTotal:
        return VatTotal(vat, net_cents, compute_vat(net_cents, vat.rate_permille))

    parts = [(pair, with_vat(cents)) for pair, cents in nets.items()]
    total = with_vat(sum(nets.values()))
    if sum(amount.vat_cents for _, amount in parts) == total.vat_cents:
        return parts
    (first, _), *others = parts
    return [(first, total), *((first, amount.multiply(-1)) for _, amount in others), *others]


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
