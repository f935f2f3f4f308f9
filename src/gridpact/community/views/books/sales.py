"""A seller's statement of a month or a year: the invoices in its name, and their payments."""

import re
from collections import Counter, defaultdict
from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING, Literal

from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.connection import read_database
from gridpact.community.database.journal import Account, JournalRow
from gridpact.community.database.sales import (
    Amount,
    make_sales_reference,
    select_collected,
    select_paid_out,
)
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.payments.balances import account_items, read_set_offs, sum_write_offs
from gridpact.community.payments.direct import read_direct_items
from gridpact.community.views.books.records import read_records, sign_of
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from gridpact.community.billing.issue_log import MemberDocument
    from gridpact.community.invoicing.types import Document
    from gridpact.community.office import Office

Route = Literal["direct", "organiser", "gift"]
State = Literal["paid", "open", "cancelled", "nothing_to_pay"]
PERIOD = re.compile(r"[1-9][0-9]{3}(-(0[1-9]|1[0-2]))?")


@dataclass(frozen=True, slots=True)
class Sale:
    """A document in a seller's name. The amounts of a cancellation are negative.

    Documents that replace each other are paid together, and the last one carries the payments.
    """

    number: str
    cancels: str
    period: str
    day: date
    due: date
    buyer: str
    name: str
    route: Route
    state: State
    energy_wh: int
    """The energy sold at a price, excluding gifts."""
    gift_wh: int
    net_cents: int
    vat_cents: int
    total_cents: int
    received_cents: int
    """Amount that the organiser collected, or that a direct invoice's seller marked as paid."""
    paid_out_cents: int
    open_cents: int
    """Unpaid amount; positive if the buyer owes it, negative if the seller must repay it."""


@dataclass(frozen=True, slots=True)
class SalesStatement:
    """A seller's documents for a month or for the months of a year, with today's payments."""

    seller: str
    period: str
    """The month or year, such as `2026-11` or `2026`."""
    sales: list[Sale]
    """The sales, sorted by buyer and then by their order of issue."""
    held_cents: int
    """Money that the organiser holds for the seller over all periods; negative if overpaid."""
    reference: str
    """The reference of the seller's payouts."""
    written_off: dict[str, int]
    """The cents that will never be collected, by invoice."""

    def total(self, field: str) -> int:
        """Return the sum of a field of `Sale`, such as `open_cents`, over all sales."""
        return sum(getattr(sale, field) for sale in self.sales)

    def list_notes(self, currency: str) -> list[Message]:
        """Return the sentences that the seller needs for its own tax return."""
        return [
            Message(
                "{amount} of {number} was written off. Correct any VAT in it in your own tax "
                "return.",
                amount=Money(cents * NANO_PER_CENT, currency),
                number=number,
            )
            for number, cents in self.written_off.items()
        ]


def group_by_seller(office: Office) -> dict[str, list[MemberDocument]]:
    """Return the documents in each seller's name, ordered by period."""
    sellers = defaultdict(list)
    for issued in issued_documents(office):
        if issued.document.organiser:
            sellers[parse_issuer(issued.document.number)].append(issued)
    return dict(sellers)


def compute_sales_statements(office: Office, period: str, seller: str = "") -> list[SalesStatement]:
    """Return the statements of one seller, or else of all that have a document or a balance.

    Raises:
        InputError: the period is neither a month nor a year.
    """
    if not PERIOD.fullmatch(period):
        text = Message("This is neither a month such as 2026-11 nor a year such as 2026.")
        raise InputError([Problem(period, text)])
    sellers, direct = group_by_seller(office), read_direct_items(office)
    balances = {item.reference: item.open_cents for item in account_items(office)}
    # A refund that the organiser owes a buyer is already deducted from the seller's account.
    open_cents = {reference: max(cents, 0) for reference, cents in balances.items()}
    open_cents |= {reference: item.open_cents for reference, item in direct.items()}
    marked_cents = {reference: item.paid_cents for reference, item in direct.items()}
    statements, set_offs, write_offs = [], read_set_offs(office), sum_write_offs(office)
    # The journal is needed only if a seller was paid more than is collected.
    accounts = map(make_sales_reference, sellers)
    is_overpaid = any(balances.get(name, 0) + write_offs.get(name, 0) > 0 for name in accounts)
    journal = read_records(office).journal if is_overpaid else []
    with read_database(office.folder) as db:
        for member in [seller] if seller else sellers:
            collected = select_collected(db, member, set_offs)
            _exclude_write_off_changes(collected, (d for _, _, d in sellers.get(member, ())))
            reference = make_sales_reference(member)
            received = marked_cents | {name: amount.cents for name, amount in collected.items()}
            losses = _find_losses(journal, collected, reference)
            paid_out = allocate_payouts(collected, select_paid_out(db, member), losses)
            documents = [item for item in sellers.get(member, ()) if item.period.startswith(period)]
            sales = list(_list_sales(documents, received, paid_out, open_cents))
            sales.sort(key=lambda sale: (sale.name.casefold(), sale.buyer))
            held_cents = -balances.get(reference, 0)
            if seller or sales or held_cents:
                numbers = {d.reference: d.number for _, _, d in documents if not d.cancels}
                lost = {
                    n: write_offs[key] for key, n in numbers.items() if write_offs.get(key, 0) > 0
                }
                statements.append(
                    SalesStatement(member, period, sales, held_cents, reference, lost)
                )
    return statements


def _exclude_write_off_changes(collected: dict[str, Amount], documents: Iterable[Document]) -> None:
    """Remove the amounts that corrections have moved from write-offs, since nobody paid them."""
    for document in documents:
        for item in document.write_off_changes:
            for name, cents in ((item.reference, -item.cents), (document.reference, item.cents)):
                if old := collected.get(name):  # A document with a total of zero has no posting.
                    collected[name] = old._replace(cents=old.cents + cents)


def _find_losses(
    journal: Sequence[JournalRow], collected: Mapping[str, Amount], sales_reference: str
) -> dict[str, int]:
    """Return the cents that were collected once and are no longer, by payment reference.

    The references whose money was still there at the latest payout come first.
    """
    received: Counter[str] = Counter()
    owed: Counter[str] = Counter()
    peaks: Counter[str] = Counter()
    paid_on: dict[str, date] = {}
    for row in journal:
        if (name := row.reference) in collected:
            received[name] += row.change_of(Account.BANK) + row.change_of(Account.CASH)
            owed[name] += row.change_of(Account.MEMBERS)
            peaks[name] = max(peaks[name], received[name] + min(owed[name], 0))
        elif name == sales_reference and row.credit in (Account.BANK, Account.CASH):
            paid_on |= dict.fromkeys(+received, row.day)
    names = sorted(+peaks, key=lambda n: (paid_on.get(n, date.min), collected[n].day), reverse=True)
    return {name: cents for name in names if (cents := peaks[name] - collected[name].cents) > 0}


def allocate_payouts(
    collected: Mapping[str, Amount], paid_out_cents: int, losses: Mapping[str, int]
) -> dict[str, int]:
    """Divide a seller's payouts among the payment references, the earliest collection first.

    A payout stays paid when its debit is returned, so any excess goes to `losses`, in their order.

    >>> early, late = Amount(700, date(2026, 5, 2)), Amount(500, date(2026, 5, 9))
    >>> allocate_payouts({"A": late, "B": early}, 900, {})
    {'A': 200, 'B': 700}
    >>> allocate_payouts({"A": late._replace(cents=0), "B": early}, 1200, {"A": 500})
    {'A': 500, 'B': 700}
    """
    rest_cents = sum(amount.cents for amount in collected.values()) - paid_out_cents
    parts = {}
    for reference in sorted(collected, key=lambda name: (collected[name].day, name), reverse=True):
        cents = collected[reference].cents
        unpaid_cents = min(cents, rest_cents, key=abs) if cents * rest_cents > 0 else 0
        parts[reference], rest_cents = cents - unpaid_cents, rest_cents - unpaid_cents
    for reference, lost_cents in losses.items():
        cents = min(lost_cents, max(-rest_cents, 0))
        parts[reference], rest_cents = parts[reference] + cents, rest_cents + cents
    if parts:
        parts[next(iter(losses or parts))] -= rest_cents
    return parts


def _list_sales(
    documents: Sequence[MemberDocument],
    received_cents: Mapping[str, int],
    paid_out_cents: Mapping[str, int],
    open_cents: Mapping[str, int],
) -> Iterator[Sale]:
    latest = {document.reference: document.number for _, _, document in documents}
    names = {buyer: document.buyer.name for _, buyer, document in documents}
    for period, buyer, document in documents:
        reference, sign = document.reference, sign_of(document)
        is_latest = latest[reference] == document.number
        received, paid_out, rest = (
            cents.get(reference, 0) if is_latest else 0
            for cents in (received_cents, paid_out_cents, open_cents)
        )
        state: State = "open" if rest else "paid" if document.total_cents else "nothing_to_pay"
        # A seller that has to repay a cancelled invoice itself must see that as open.
        if not is_latest or (document.cancels and not (rest and document.is_direct)):
            state, rest = "cancelled", 0
        gifts = (line for line in document.lines if line.is_energy and not line.price_micro)
        gift_wh = sum(line.quantity_milli for line in gifts)
        yield Sale(
            number=document.number,
            cancels=document.cancels,
            period=period,
            day=document.issued,
            due=document.due,
            buyer=buyer,
            name=names[buyer],
            route=_find_route(document),
            state=state,
            energy_wh=sign * (document.energy_wh - gift_wh),
            gift_wh=sign * gift_wh,
            net_cents=sign * document.net_cents,
            vat_cents=sign * (document.total_cents - document.net_cents),
            total_cents=document.owed_cents,
            received_cents=received,
            paid_out_cents=paid_out,
            open_cents=rest,
        )


def _find_route(document: Document) -> Route:
    if not document.is_direct:
        return "organiser"
    return "gift" if document.is_gift else "direct"
