"""The SEPA batches, or the parts of them, that a bank row may be the sum of."""

from collections import defaultdict
from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.banking.attempts import trace_attempts
from gridpact.community.banking.items import Payment
from gridpact.community.banking.mentions import BATCH_DELAY_MAX

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.banking.items import BankRow, Batch, BatchItem
    from gridpact.community.banking.mentions import Scanner


class BatchSums:
    """Divides sums by the amounts in their batches, whatever is open on the invoices by now."""

    def __init__(self, scanner: Scanner) -> None:
        self._scanner, self._groups = scanner, scanner.groups
        self._totals: set[str] = set()
        self._payments: dict[str, list[Payment]] = defaultdict(list)

    def book(self, payment: Payment) -> None:
        """Note a booking, so that no part of a batch is booked twice."""
        self._totals.update(self._groups.list_settled(payment))
        for reference, _ in payment.parts:
            self._payments[reference].append(payment)

    def reverse(self, payment: Payment) -> None:
        """Undo `book`."""
        self._totals.difference_update(self._groups.list_settled(payment))
        for reference, _ in payment.parts:
            self._payments[reference].remove(payment)

    def match(self, row: BankRow) -> Payment | None:
        """Divide a row that is a batch's total, or that names the batch of its late payments."""
        for batch in self._scanner.find_batches(row):
            if self._is_open(batch) and not self._is_booked_singly(row, batch):
                return _pay_total(row, batch)
        named = self._scanner.scan(row).batches
        late = (batch for batch in self._list_late(row) if batch.id in named)
        return next((self._pay_part(row, batch) for batch in late), None)

    def suggest(self, row: BankRow) -> list[Batch]:
        """Return the unbooked batches, or parts of them, with a row's amount; the best first."""
        named = self._list_named(row)
        totals = self._list_totals(row)
        batches = [batch for batch in totals if not self._is_booked_singly(row, batch)]
        batches += self._list_late(row)
        if named:  # A row may carry the id of its file, which is that of the file's first batch.
            batches = [batch for batch in batches if batch.file in {own.file for own in named}]
        elif not self._scanner.is_anonymous(row):
            batches = [batch for batch in batches if not batch.is_withdrawn]
        ids = {batch.id for batch in named}
        batches.sort(key=lambda batch: (batch.id not in ids, batch.is_withdrawn))
        first: dict[str, Batch] = {}
        for batch in batches:
            first.setdefault(batch.id, batch)
        return list(first.values())

    def allocate(self, row: BankRow, targets: Sequence[str]) -> Payment | None:
        """Divide a row on the batch that a person has named by its id or by its references."""
        totals, named, wanted = self._list_totals(row), self._list_named(row), set(targets)
        for batch in (*totals, *self._list_late(row)):
            if wanted <= self._groups.list_ids(batch):
                return _pay_total(row, batch) if batch in totals else self._pay_part(row, batch)
        # One reference alone may as well be paid by the member's own transfer.
        is_sum = bool(named) or (len(wanted) > 1 and self._scanner.is_anonymous(row))
        for batch in self.suggest(row):
            is_meant = wanted == {item.reference for item in batch.items}
            if is_meant and batch in totals and (is_sum or self._may_execute(row, batch)):
                return _pay_total(row, batch)
        withdrawn = [batch for batch in self._scanner.sums if batch.is_withdrawn]
        for batch in (named or withdrawn) if is_sum else ():
            items = (item for item in batch.items if item.reference in wanted)
            part = replace(batch, items=tuple(i for i in items if not self._is_booked(batch, i)))
            if len(part.items) == len(wanted) and part.cents == row.net_cents:
                return self._pay_part(row, part)
        return None

    def find_missing(self, row: BankRow) -> BatchItem | None:
        """Return the one payment by which a sum falls short of a batch with its id or date."""
        if row.reason or not self._scanner.is_anonymous(row):
            return None
        batches = self._list_named(row)
        if not self._scanner.scan(row).batches:
            batches = [
                batch
                for batch in self._scanner.sums
                if not batch.is_withdrawn
                and batch.day <= row.day <= batch.day + BATCH_DELAY_MAX
                and not any(self._is_booked(batch, item) for item in batch.items)
            ]
        missing = []
        for batch in batches:
            items = [item for item in batch.items if item.reference not in batch.unexecuted]
            short_cents = sum(item.cents for item in items) - row.net_cents
            if self._is_open(batch):
                missing += [item for item in items if item.cents == short_cents]
        return missing[0] if len(missing) == 1 else None

    def _may_execute(self, row: BankRow, batch: Batch) -> bool:
        """Return whether a row without a batch's id can be its booking, and not a transfer."""
        if batch.is_withdrawn or (row.is_transfer and row.cents > 0):
            return False
        # A bank may book a sum early, but not before the file exists.
        is_sum = self._scanner.is_anonymous(row)
        return row.day >= ((batch.created or date.min) if is_sum else batch.day)

    def _list_named(self, row: BankRow) -> list[Batch]:
        named = self._scanner.scan(row).batches
        return [batch for batch in self._scanner.sums if batch.id in named]

    def _is_open(self, batch: Batch) -> bool:
        return self._totals.isdisjoint(self._groups.list_ids(batch))

    def _list_totals(self, row: BankRow) -> list[Batch]:
        batches = self._scanner.list_batches(row.net_cents)
        return [batch for batch in batches if self._is_open(batch)]

    def _list_late(self, row: BankRow) -> Iterator[Batch]:
        """Yield batches, reduced to the payments marked as not executed that make up a sum."""
        if row.reason or not self._scanner.is_anonymous(row):
            return
        for batch in self._scanner.batches.values():
            if batch.is_withdrawn or not batch.unexecuted:
                continue
            marked = (item for item in batch.items if item.reference in batch.unexecuted)
            late = replace(batch, items=tuple(i for i in marked if not self._is_booked(batch, i)))
            if late.cents != row.net_cents:
                late = replace(late, items=tuple(i for i in late.items if i.cents == row.net_cents))
            if late.items and late.cents == row.net_cents:  # Two equal ones cannot be told apart.
                yield late

    def _is_booked_singly(self, row: BankRow, batch: Batch) -> bool:
        """Return whether other rows have booked all payments of a batch that a row would total.

        A row with the batch's id outweighs rows without it, which may be members' own transfers.
        """
        payments = {id(paid): paid for i in batch.items for paid in self._payments[i.reference]}
        evidence = list(payments.values())
        if batch.id in self._scanner.scan(row).batches:
            evidence = [paid for paid in evidence if self._scanner.scan(paid.row).batches]
        if not evidence:
            return False
        attempts = trace_attempts(self._scanner.batches.values(), evidence)
        ids = self._groups.list_ids(batch)
        return all(
            any(sent.batch_id in ids and sent.is_booked for sent in attempts[item.reference])
            for item in batch.items
        )

    def _is_booked(self, batch: Batch, item: BatchItem) -> bool:
        locate, reference = self._groups.locate, item.reference
        return any(
            (item.reference, item.cents) in payment.parts
            and (
                locate(payment.batch or payment.row.batch_id, reference)
                == locate(batch.id, reference)
                or payment.row.end_to_end_id == item.end_to_end_id != ""
            )
            for payment in self._payments[item.reference]
        )

    def _pay_part(self, row: BankRow, part: Batch) -> Payment:
        """Only one entry can be a batch's total, so a part is tied to the batch by its row."""
        if not row.batch_id and part.id in self._scanner.scan(row).batches:
            row = replace(row, batch_id=part.id)
        return replace(_pay_total(row, part), batch="")


def _pay_total(row: BankRow, batch: Batch) -> Payment:
    return Payment(row, tuple((item.reference, item.cents) for item in batch.items), batch.id)
