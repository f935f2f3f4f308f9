"""Matching of bank rows to open items by reference, IBAN and amount."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from heapq import nsmallest
from itertools import groupby
from typing import NamedTuple

from gridpact.community.banking.batch_sums import BatchSums
from gridpact.community.banking.duplicates import Likeness, find_duplicates
from gridpact.community.banking.items import (
    BankRow,
    Batch,
    BatchItem,
    OpenItem,
    Payment,
    open_items,
)
from gridpact.community.banking.mentions import Scanner, split_names
from gridpact.community.invoicing.qr_bill import list_qr_references
from gridpact.community.invoicing.types import Document

CANDIDATES_MAX = 3
RETURN_FEE_MAX_CENTS = 1500
"""Maximum amount by which a returned payment may exceed the original because of bank fees."""
_COMMON_WORD_ITEMS = 50
"""Words that occur in the names of more open items than this, such as GmbH, are ignored."""


@dataclass(frozen=True, slots=True)
class Unmatched:
    """A bank row that was not booked, and the open items that it most likely pays."""

    row: BankRow
    candidates: tuple[OpenItem, ...]


@dataclass(frozen=True, slots=True)
class Matches:
    """The result of matching bank rows to documents."""

    payments: tuple[Payment, ...] = ()
    """New payments, which the caller stores and passes in with the next file."""
    unmatched: tuple[Unmatched, ...] = ()
    known: int = 0
    """Number of rows that were read before."""


class Evidence(NamedTuple):
    """The properties of a row that agree with a proposed booking."""

    reference: bool
    iban: bool
    amount: bool
    contradicted: bool
    """Whether the IBAN is another member's, or the amount cannot be that of this payment."""


class Similarity(NamedTuple):
    """The properties that a bank row and an open item have in common, for ranking suggestions."""

    reference: bool
    iban: bool
    amount: bool
    name: float
    """Fraction of the words in the member's name that occur in the row's text."""


class StoredItems(NamedTuple):
    """An office's open items, with what a matcher needs to know besides their documents."""

    items: Mapping[str, OpenItem]
    set_offs: Mapping[str, int]
    """The cents by reference that count as paid although no money has moved."""
    ibans: Iterable[tuple[str, str]]
    """Pairs of an IBAN and a member's id."""
    own_iban: str


Rule = Callable[[Evidence], bool]
"""A function that decides from the evidence whether a row is booked automatically."""


def accept_any_reference(evidence: Evidence) -> bool:
    """Accept a reference alone, or IBAN and amount together."""
    return evidence.reference or (evidence.iban and evidence.amount)


def accept_two_of_three(evidence: Evidence) -> bool:
    """Accept two of reference, IBAN and amount, unless the row contradicts them."""
    return evidence.reference + evidence.iban + evidence.amount >= 2 and not evidence.contradicted


def match(
    rows: Sequence[BankRow],
    documents: Sequence[Document],
    payments: Sequence[Payment] = (),
    batches: Sequence[Batch] = (),
) -> Matches:
    """Match bank rows to documents. Each row counts once, however often it is read.

    Args:
        rows: the rows of one file or of several, which may overlap.
        documents: all documents that may still be paid, including those that are paid already.
        payments: the payments from earlier files, including those matched by hand.
        batches: all batches that were sent to the bank.
    """
    matcher = Matcher(documents, payments, batches)
    earlier = dict(enumerate(payments))
    fresh: list[BankRow] = []
    for file in _split_files(rows):
        duplicates = find_duplicates(file, earlier, matcher.scanner)
        for index, row in enumerate(file):
            duplicate = duplicates.get(index)
            if not duplicate or not (duplicate.is_certain or duplicate[0] is Likeness.ANONYMOUS):
                earlier[len(earlier)] = Payment(row)
                fresh.append(row)
    booked, unmatched = [], []
    for row in sorted(fresh, key=booking_order):
        if payment := matcher.match(row, accept_any_reference):
            booked.append(payment)
            matcher.book(payment)
        else:
            unmatched.append(row)
    suggestions = tuple(Unmatched(row, matcher.suggest(row)) for row in unmatched)
    return Matches(tuple(booked), suggestions, len(rows) - len(fresh))


def _split_files(rows: Iterable[BankRow]) -> Iterator[list[BankRow]]:
    """Split bank rows by statement file, using their FILE:LINE; file names may repeat."""
    for _, group in groupby(rows, key=lambda row: row.place.rstrip("0123456789.")):
        file: list[BankRow] = []
        for row in group:
            if row.place and file and row.place == file[0].place and row == file[0]:
                yield file
                file = []
            file.append(row)
        yield file


def _is_credit(document: Document) -> bool:
    """Return whether the community owes a document's amount."""
    return (document.kind == "invoice") == (document.owed_cents + document.withheld_cents < 0)


def booking_order(row: BankRow) -> tuple[int, int]:
    """Return a sort key that puts a returned direct debit after its collection."""
    return row.day.toordinal(), -row.cents


class Matcher:
    """Matches bank rows to a community's open items, and updates these with each booking."""

    def __init__(
        self,
        documents: Sequence[Document],
        payments: Iterable[Payment],
        batches: Sequence[Batch],
        books: StoredItems | None = None,
    ) -> None:
        """Index the items, which follow from the documents and payments unless `books` has them."""
        payments = list(payments)
        own_iban = documents[-1].community.iban if documents else ""
        books = books or StoredItems(open_items(documents, payments), {}, (), "")
        self.items, self._set_offs = dict(books.items), books.set_offs
        accounts = {
            *books.ibans,
            *((item.member.iban, item.member.id) for item in self.items.values()),
        }
        aliases = list_qr_references(documents)
        self.scanner = Scanner(self.items, batches, accounts, own_iban or books.own_iban, aliases)
        self.sums = BatchSums(self.scanner)
        self._by_member: dict[str, list[str]] = defaultdict(list)
        for item in sorted(self.items.values(), key=lambda item: (item.due, item.reference)):
            self._by_member[item.member.id].append(item.reference)
        self._sent: dict[str, list[int]] = defaultdict(list)
        self._withdrawn_debits: dict[str, list[int]] = defaultdict(list)
        self._ordered: dict[str, BatchItem] = {}
        for batch in batches:
            for part in batch.items:
                if part.end_to_end_id and part.reference not in batch.unexecuted:
                    self._ordered[part.end_to_end_id] = part
                # A withdrawn debit explains no return until it is booked.
                is_withdrawn_debit = batch.is_withdrawn and part.cents > 0
                amounts = self._withdrawn_debits if is_withdrawn_debit else self._sent
                amounts[part.reference].append(part.cents)
        self._booked: dict[str, list[int]] = defaultdict(list)
        self._rows: dict[str, list[tuple[BankRow, int]]] = defaultdict(list)
        originals = [document for document in documents if not document.cancels]
        self._debts = {document.reference for document in originals if not _is_credit(document)}
        self._credits = {document.reference for document in originals if _is_credit(document)} | {
            reference
            for reference, item in self.items.items()
            if item.is_sales_account or (item.balance_type and item.owed_cents < 0)
        }
        self._open_by_hint: dict[str | int, list[str]] | None = None
        for payment in payments:
            self._index(payment)

    def book(self, payment: Payment) -> None:
        """Add a payment to the paid amounts of the open items that it pays."""
        self._index(payment)
        for reference, cents in payment.parts:
            self._apply(reference, cents)

    def reverse(self, payment: Payment) -> None:
        """Undo `book`: subtract a payment from the paid amounts of its open items."""
        self.sums.reverse(payment)
        for reference, cents in payment.parts:
            self._booked[reference].remove(cents)
            self._rows[reference].remove((payment.row, cents))
            self._apply(reference, -cents)

    def match(self, row: BankRow, rule: Rule) -> Payment | None:
        """Divide a bank row among the open items that it pays, if `rule` accepts the match."""
        if payment := self.sums.match(row):
            return payment
        references, members, _ = self.scanner.scan(row)
        if references:
            payment = self._pay_in_full(row, references) or self._pay_in_part(row, references)
        else:
            payment = self._match_account(row, members)
        if payment is None or any(self.increases_credit(row, *part) for part in payment.parts):
            return None
        owners = {self.items[reference].member.id for reference, _ in payment.parts}
        amount = len(payment.parts) > 1 or self._is_expected(row, *payment.parts[0])
        contradicted = bool(members) and not owners <= members
        contradicted |= self._misses_its_order(payment)
        if not amount and row.net_cents < 0:
            contradicted |= self._is_unexplained(row, *payment.parts[0])
        elif row.net_cents > 0 and not row.reason:
            contradicted |= self._may_be_unsigned_payout(*payment.parts[0])
        evidence = Evidence(bool(references), owners <= members, amount, contradicted)
        return payment if rule(evidence) else None

    def increases_credit(self, row: BankRow, reference: str, cents: int) -> bool:
        """Return whether incoming money would add to a credit note without returning its payout.

        Such a row is probably the payout itself, from a table that omits minus signs.
        """
        item, booked = self.items[reference], self._booked[reference]
        if reference not in self._credits or row.reason or cents <= max(item.open_cents, 0):
            return False
        if reference in self._debts:
            # With one reference for all of a member's documents, it may pay an invoice again.
            return cents == -item.open_cents and -cents not in booked
        # Tables have no reason codes, so a return shows only in its amount.
        return not (-cents in booked and sum(booked) <= -cents)

    def allocate(self, row: BankRow, targets: Sequence[str]) -> Payment | None:
        """Divide a row among the references, or on the batch, that a person has named.

        Returns:
            None if a batch or several references do not add up to the row's amount.
        """
        if payment := self.sums.allocate(row, targets):
            return payment
        if not all(target in self.items for target in targets):
            return None
        if len(targets) > 1:
            return self._pay_in_full(row, targets)
        reference, cents = targets[0], row.net_cents
        returned_cents = self._find_returned(reference, cents)
        if returned_cents and -cents - returned_cents <= RETURN_FEE_MAX_CENTS:
            cents = -returned_cents
        return Payment(row, ((reference, cents or row.cents),))

    def allocate_oldest_first(self, row: BankRow, references: Sequence[str]) -> Payment | None:
        """Divide a payment among one member's unpaid invoices, the oldest first.

        The member's payments on account take any excess if they are named, or else the newest.

        Returns:
            None for outgoing money, and unless all references are such invoices.
        """
        items = [self.items[reference] for reference in references if reference in self.items]
        if len(items) < len(references) or len({item.member.id for item in items}) != 1:
            return None
        accounts = [item for item in items if item.balance_type == "payment_on_account"]
        invoices = [item for item in items if item not in accounts]
        if row.net_cents <= 0 or any(item.open_cents <= 0 for item in invoices):
            return None
        *older, newest = *sorted(invoices, key=lambda item: (item.due, item.documents)), *accounts
        parts, rest_cents = [], row.net_cents
        for item in older:
            parts.append((item.reference, min(item.open_cents, rest_cents)))
            rest_cents -= parts[-1][1]
        parts.append((newest.reference, rest_cents))
        return Payment(row, tuple(part for part in parts if part[1]))

    def limit_return(self, payment: Payment) -> Payment | None:
        """Cap a returned payment at the amount that was booked for it; the rest is a bank charge.

        Returns:
            None if no matching payment is booked. A payment that is no return is unchanged.
        """
        if payment.batch or len(payment.parts) != 1:
            return payment
        row, (reference, cents) = payment.row, payment.parts[0]
        if cents > 0 or self._is_payout(row, reference, cents, self.items[reference].open_cents):
            return payment
        returned_cents = -cents
        if row.reason:
            lowest_cents = max(1, -row.net_cents - RETURN_FEE_MAX_CENTS)
            fits = (paid for paid in self._booked[reference] if lowest_cents <= paid <= -cents)
            returned_cents = max(fits, default=returned_cents)
        returned_cents = min(returned_cents, self.sum_returnable(reference))
        # A direct debit comes back whole. If less is booked, its statement is still missing.
        if returned_cents < -cents and -cents in self._sent[reference]:
            return None
        if returned_cents <= 0 or -row.net_cents - returned_cents > RETURN_FEE_MAX_CENTS:
            return None
        return Payment(row, ((reference, -returned_cents),))

    def sum_returnable(self, reference: str) -> int:
        """Return the cents received on a reference less its returns; payouts do not count."""
        open_cents = self.items[reference].open_cents + sum(self._booked[reference])
        returnable_cents = 0
        for row, cents in sorted(self._rows[reference], key=lambda part: booking_order(part[0])):
            if cents > 0 or not self._is_payout(row, reference, cents, open_cents):
                returnable_cents += cents
            open_cents -= cents
        return returnable_cents

    def list_open_batches(self, row: BankRow) -> list[Batch]:
        """Return the batches or parts of them that are not booked and have a row's amount."""
        return self.sums.suggest(row)

    def suggest(self, row: BankRow) -> tuple[OpenItem, ...]:
        """Return the open items that a bank row most likely pays, the best match first."""
        references, members, _ = self.scanner.scan(row)
        by_hint = self._index_open_items()
        pool = {*by_hint.get(row.net_cents, [])[:CANDIDATES_MAX]}
        pool.update(reference for member in members for reference in self._by_member[member])
        for word in split_names(row.text):
            if len(namesakes := by_hint.get(word, [])) <= _COMMON_WORD_ITEMS:
                pool.update(namesakes)
        if is_return := bool(row.reason) and row.cents < 0:  # Its invoice still counts as paid.
            amounts = range(max(1, -row.net_cents - RETURN_FEE_MAX_CENTS), 1 - row.net_cents)
            pool = {name for name in pool if any(paid in amounts for paid in self._booked[name])}
        else:
            pool = {name for name in pool if self.items[name].open_cents * row.cents > 0}

        def rank(item: OpenItem) -> tuple[float, int, str]:
            cents = -item.paid_cents if is_return else item.open_cents
            return -self.score(row, item), abs(cents - row.net_cents), item.reference

        items = (self.items[reference] for reference in pool.union(references))
        return tuple(nsmallest(CANDIDATES_MAX, items, key=rank))

    def score(self, row: BankRow, item: OpenItem) -> float:
        """Score a bank row against an open item by reference, IBAN, amount and name."""
        reference, iban, amount, name = self.compare(row, item)
        return 4 * reference + 4 * iban + 2 * amount + name

    def compare(self, row: BankRow, item: OpenItem) -> Similarity:
        """Compare a bank row with an open item by reference, IBAN, amount and member's name."""
        references, members, _ = self.scanner.scan(row)
        name = split_names(item.member.name)
        return Similarity(
            item.reference in references,
            item.member.id in members,
            item.open_cents == row.net_cents,
            len(name & split_names(row.text)) / max(1, len(name)),
        )

    def _misses_its_order(self, payment: Payment) -> bool:
        """Return whether a row has the id of a pending debit or payout, but would not settle it."""
        item = self._ordered.get(payment.row.end_to_end_id)
        if item is None or item.cents * payment.row.net_cents <= 0:
            return False
        is_settled = item.cents in self._booked[item.reference]
        return not is_settled and (item.reference, item.cents) not in payment.parts

    def _index(self, payment: Payment) -> None:
        self.sums.book(payment)
        for reference, cents in payment.parts:
            self._booked[reference].append(cents)
            self._rows[reference].append((payment.row, cents))

    def _apply(self, reference: str, cents: int) -> None:
        if reference in self.items:
            self.items[reference] = self.items[reference].after(cents)
            self._open_by_hint = None

    def _index_open_items(self) -> dict[str | int, list[str]]:
        """Return the open references by their amount and by each word of their member's name."""
        if self._open_by_hint is None:
            self._open_by_hint = defaultdict(list)
            for reference, item in self.items.items():
                if item.open_cents:
                    self._open_by_hint[item.open_cents].append(reference)
                    for word in split_names(item.member.name):
                        self._open_by_hint[word].append(reference)
        return self._open_by_hint

    def _match_account(self, row: BankRow, members: frozenset[str]) -> Payment | None:
        """Match a bank row by amount, if that fits only one of the members with its IBAN."""
        if len(members) > 1 and not self.scanner.has_one_account(members):
            return None
        payments = {member: self._match_amount(row, member) for member in members}
        payers = {member for member, payment in payments.items() if payment}
        if len(payers) != 1:
            return None
        # A partner's paid invoice counts too, as the row may be its debit or its return.
        others = (name for member in members - payers for name in self._by_member[member])
        if any(self._is_expected(row, reference, row.net_cents) for reference in others):
            return None
        return payments[payers.pop()]

    def _match_amount(self, row: BankRow, member: str) -> Payment | None:
        """Match a bank row by amount alone to one of a member's open items, or to their total."""
        references = self._by_member[member]
        if row.reason:
            paid = [name for name in references if -row.net_cents in self._booked[name]]
            return Payment(row, ((paid[0], row.net_cents),)) if len(paid) == 1 else None
        choices = [*([reference] for reference in references), references]
        return next(filter(None, (self._pay_in_full(row, choice) for choice in choices)), None)

    def _pay_in_full(self, row: BankRow, references: Sequence[str]) -> Payment | None:
        amounts = ((reference, self.items[reference].open_cents) for reference in references)
        parts = tuple(part for part in amounts if part[1])
        return Payment(row, parts) if parts and sum(dict(parts).values()) == row.net_cents else None

    def _pay_in_part(self, row: BankRow, references: Sequence[str]) -> Payment | None:
        if len(references) > 1:
            return None
        item, cents = self.items[references[0]], row.net_cents
        if cents < 0 and cents not in self._sent[item.reference]:
            # A return may include the banks' fees, which are not the member's debt.
            if returned_cents := self._find_returned(item.reference, cents):
                cents = -returned_cents
            elif item.open_cents >= 0:
                cents = -min(-cents, max(self._sum_paid(item), 0))
        return Payment(row, ((item.reference, cents),)) if cents else None

    def _sum_paid(self, item: OpenItem) -> int:
        """Return an item's paid cents without the set-offs that follow from its account."""
        return item.paid_cents - self._set_offs.get(item.reference, 0)

    def _is_payout(self, row: BankRow, reference: str, cents: int, open_cents: int) -> bool:
        """Return whether outgoing money is a payout, refund or advance rather than a return."""
        is_advance = self.items[reference].balance_type == "payment_on_account"
        is_owed = reference in self._credits or open_cents <= cents
        return not row.reason and (is_owed or is_advance or cents in self._sent[reference])

    def _find_returned(self, reference: str, cents: int) -> int:
        """Return the largest direct debit that an outgoing amount can be the return of, or 0."""
        executed = {*self._withdrawn_debits[reference]}.intersection(self._booked[reference])
        debits = *self._sent[reference], *executed
        return max((sent for sent in debits if 0 < sent <= -cents), default=0)

    def _is_expected(self, row: BankRow, reference: str, cents: int) -> bool:
        """Return whether a row has an amount that was invoiced, ordered, or paid and returned."""
        item, sent = self.items[reference], self._sent[reference]
        if cents != row.net_cents:  # only a reason code makes it certain that the excess is a fee
            return bool(row.reason) and cents - row.net_cents <= RETURN_FEE_MAX_CENTS
        expected = item.open_cents, item.owed_cents, *sent, *self._withdrawn_debits[reference]
        return cents in expected or -cents in (*sent, *self._booked[reference])

    def _may_be_unsigned_payout(self, reference: str, cents: int) -> bool:
        """Return whether an incoming amount equals a credit that has not been paid out yet.

        Such a row is probably the payout itself, from a table that omits minus signs. Booking it as
        money received would double the credit.
        """
        item = self.items[reference]
        is_ordered = self._sent[reference].count(-cents) > self._booked[reference].count(-cents)
        is_payable = item.is_sales_account or is_ordered or not self._sum_paid(item)
        return item.open_cents == -cents and is_payable

    def _is_unexplained(self, row: BankRow, reference: str, cents: int) -> bool:
        """Return whether an outgoing row exceeds both the open credit and a return with its fee."""
        if cents == row.net_cents:
            return cents < self.items[reference].open_cents < 0
        return cents - row.net_cents > RETURN_FEE_MAX_CENTS
