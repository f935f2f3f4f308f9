"""The year's result and trial balance by the documents' dates, and its VAT by their tax days."""

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

from gridpact.community.database.journal import RESULT_ACCOUNTS, REVERSAL, Account
from gridpact.community.views.books.input_vat import Deductions
from gridpact.community.views.books.records import separate_untaxed, sign_of
from gridpact.community.views.books.reverse_charge import list_reverse_charges
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.invoicing.types import Document, VatTotal
    from gridpact.community.views.books.records import Records

Side = Literal["sales", "purchases"]


@dataclass(frozen=True, slots=True)
class VatRow:
    """The sales or purchases with one VAT category and rate."""

    side: Side
    category: str
    """Code of EN 16931."""
    rate_permille: int
    net_cents: int
    vat_cents: int


@dataclass(frozen=True, slots=True)
class ResultRow:
    """Income, if positive, or costs on one account and in one category."""

    account: Account
    category: str
    cents: int


@dataclass(frozen=True, slots=True)
class AccountBalance:
    """A row of the trial balance. A positive balance is a debit balance."""

    account: Account
    opening_cents: int
    debit_cents: int
    credit_cents: int
    closing_cents: int


@dataclass(frozen=True, slots=True)
class YearResult:
    """A year's income and costs, profit or loss, VAT totals and trial balance."""

    year: int
    rows: list[ResultRow]
    """Income, if positive, or costs, by account and category."""
    result_cents: int
    from_earlier_years_cents: int
    """Net amount of this year's documents for earlier years' periods, which the result includes."""
    billed_later_cents: int
    """Net amount of later years' documents for this year's periods, which the result excludes."""
    suspense_cents: int
    """Unassigned money at the end of the year; positive if it was received."""
    suspense_entries: int
    possible_duplicates: int
    """Number of bank entries that stay out of the books until a person decides."""
    vat: list[VatRow]
    vat_payable_cents: int
    """Output VAT and VAT under reverse charge, less deductible input VAT; negative for a refund."""
    balances: list[AccountBalance]
    """The trial balance. A positive balance is a debit balance."""
    unrecorded_entries: int
    """Number of the ledger's entries, of any year, that the books and the VAT totals lack."""
    unknown_rows: list[str]
    """The year's documents with rows that are unknown, and so are booked without VAT."""
    reverse_charge: list[VatRow] = field(default_factory=list)
    """The purchases of category AE in `vat`, with the VAT that the community owes as the buyer.

    The same amount is input VAT, so it is payable only as far as it is not deductible.
    """
    is_vat_by_supply: bool = False
    """Whether `vat` has sales in the year of their supply, unlike `rows` and `balances`."""


def compute_result(records: Records, year: int) -> YearResult:
    """Compute a year's profit or loss, VAT totals and trial balance."""
    amounts: dict[tuple[Account, str], int] = defaultdict(int)
    suspense: dict[str, int] = defaultdict(int)
    penalties = Message("Penalties").translate(records.settings.language)
    for row in records.journal:
        if row.day.year <= year:
            suspense[row.voucher] -= row.change_of(Account.SUSPENSE)
        for account in (row.debit, row.credit):
            if row.day.year == year and account in RESULT_ACCOUNTS:
                category = ""
                if account in {Account.OTHER_INCOME, Account.OTHER_COSTS}:
                    entry = records.entries.get(row.voucher)  # none for a statement of penalties
                    category = entry.category if entry else penalties
                amounts[account, category] -= row.change_of(account)
    rows = [
        ResultRow(*key, amounts[key])
        for key in sorted(amounts, key=lambda key: (RESULT_ACCOUNTS.index(key[0]), key[1]))
        if amounts[key]
    ]
    lost = Counter[int]()
    deductions = Deductions(
        records.settings, records.own_documents, records.reductions, records.facts
    )
    for item in deductions.list_lost():
        lost[item.day.year] += item.total.vat_cents
    if lost_cents := lost[year]:
        rows.append(ResultRow(Account.INPUT_VAT, "", -lost_cents))
    vat = _sum_vat(_list_vat(records, year))
    documents = [item.document for item in records.own_documents]
    reverse_charge = _sum_vat(
        _build_row(charge.document, charge.total)
        for charge in list_reverse_charges(records.settings, documents, records.reductions)
        if charge.day.year == year
    )
    payable_cents = sum(row.vat_cents * (1 if row.side == "sales" else -1) for row in vat)
    return YearResult(
        year=year,
        rows=rows,
        unrecorded_entries=records.unrecorded,
        unknown_rows=[
            d.number
            for d in documents
            if d.number in records.unknown_rows
            and year in (d.issued.year, records.find_tax_day(d).year)
        ],
        result_cents=sum(row.cents for row in rows),
        from_earlier_years_cents=sum(
            _net_income(d) for d in documents if d.last_day.year < year == d.issued.year
        ),
        billed_later_cents=sum(
            _net_income(d) for d in documents if d.last_day.year == year < d.issued.year
        ),
        suspense_cents=sum(suspense.values()),
        suspense_entries=sum(cents != 0 for cents in suspense.values()),
        possible_duplicates=sum(
            entry.is_possible_duplicate and entry.day.year <= year
            for entry in records.entries.values()
        ),
        vat=vat,
        vat_payable_cents=payable_cents + lost_cents,
        balances=_compute_balances(records, year, sum(lost[key] for key in lost if key < year)),
        reverse_charge=reverse_charge,
        is_vat_by_supply=records.settings.general_profile.local.vat_by_supply,
    )


def _net_income(document: Document) -> int:
    return sign_of(document) * document.net_cents * (1 if document.kind == "invoice" else -1)


def _list_vat(records: Records, year: int) -> Iterator[VatRow]:
    """Yield the amounts of the year's documents, reductions and other entries."""
    for _, _, document in records.own_documents:
        if records.find_tax_day(document).year == year:
            for total in separate_untaxed(document).vat_totals:
                yield _build_row(document, total.multiply(sign_of(document)))
    for day, _, number, total in records.reductions:
        if day.year == year:
            yield _build_row(records.documents[number].document, total.multiply(-1))
    for row in records.journal:
        entry = records.entries.get(row.voucher)
        if row.day.year == year and entry and entry.vat_permille:
            for side, sign, net, vat in _OTHER_ACCOUNTS:
                amounts = sign * row.change_of(net), sign * row.change_of(vat)
                yield VatRow(side, "S", entry.vat_permille, *amounts)


def _build_row(document: Document, total: VatTotal) -> VatRow:
    side: Side = "sales" if document.kind == "invoice" else "purchases"
    vat = total.vat
    return VatRow(side, vat.category, vat.rate_permille, total.net_cents, total.vat_cents)


def _sum_vat(rows: Iterable[VatRow]) -> list[VatRow]:
    totals: dict[tuple[Side, str, int], list[int]] = defaultdict(lambda: [0, 0])
    for row in rows:
        sums = totals[row.side, row.category, row.rate_permille]
        sums[0] += row.net_cents
        sums[1] += row.vat_cents
    order = sorted(totals, key=lambda key: (key[0] != "sales", -key[2], key[1]))
    return [VatRow(*key, *totals[key]) for key in order if any(totals[key])]


_OTHER_ACCOUNTS: tuple[tuple[Side, int, Account, Account], ...] = (
    ("sales", -1, Account.OTHER_INCOME, Account.OUTPUT_VAT),
    ("purchases", 1, Account.OTHER_COSTS, Account.INPUT_VAT),
)


def _compute_balances(records: Records, year: int, lost_cents: int) -> list[AccountBalance]:
    opening, debited, credited = (dict.fromkeys(Account, 0) for _ in range(3))
    # Input VAT that earlier years could not deduct was their cost, and is no claim any more.
    opening[Account.INPUT_VAT], opening[Account.RETAINED_RESULT] = -lost_cents, lost_cents
    for row in records.journal:
        if row.day.year < year:
            # Income and costs start each year at zero.
            for account, cents in ((row.debit, row.cents), (row.credit, -row.cents)):
                opening[Account.RETAINED_RESULT if account in RESULT_ACCOUNTS else account] += cents
        elif row.day.year == year and row.text == REVERSAL:
            # As negative turnover, so that the bank account's totals equal its statements'.
            debited[row.credit] -= row.cents
            credited[row.debit] -= row.cents
        elif row.day.year == year:
            debited[row.debit] += row.cents
            credited[row.credit] += row.cents
    return [
        AccountBalance(key, opening[key], debited[key], credited[key], closing)
        for key in Account
        if (closing := opening[key] + debited[key] - credited[key]) or debited[key] or credited[key]
    ]
