"""The corrections that lower a written-off amount instead of changing the next payment."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

from msgspec import UNSET

from gridpact.community.invoicing.types import WriteOffReduction
from gridpact.community.invoicing.write_offs import REMAINDER_MAX_CENTS, limit_cents
from gridpact.community.payments.balances import (
    account_items,
    find_account,
    sum_write_offs,
    trace_carried,
)
from gridpact.community.periods.issue_log import issued_documents

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing.types import Document, Line
    from gridpact.community.office import Office


class WrittenOffAmounts:
    """The amounts that were written off and are still unpaid, with the documents that billed them.

    Nobody has paid such an amount, so a correction that lowers it has nothing to refund.
    """

    def __init__(self, office: Office) -> None:
        self._office = office
        documents = {item.reference: item for _, _, item in issued_documents(office)}
        self.unpaid_cents: dict[str, int] = {}
        """The written-off cents by payment reference; positive if the buyer owed them."""
        written_off = sum_write_offs(office)
        for item in account_items(office) if written_off else ():
            lost_cents = written_off.get(item.reference, 0)
            # A payment after the write-off shows as an open amount in the other direction.
            cents = limit_cents(lost_cents + item.open_cents, lost_cents)
            if cents and (document := documents.get(item.reference)):
                self.unpaid_cents[item.reference] = document.sign * cents
        accounts = {find_account(documents[name]) for name in self.unpaid_cents}
        self._valid: dict[tuple[str, str], list[Document]] = defaultdict(list)
        for document in documents.values():
            if not document.cancels and (account := find_account(document)) in accounts:
                self._valid[account].append(document)

    def find_unpaid(self, sample: Document, period: str) -> list[Document]:
        """Return the written-off documents that a period's correction may lower, its own first.

        Other periods count too, because their corrections may have settled this one's rows.

        Args:
            sample: any document with the parties and the kind of the correction.
        """
        valid = self._valid[find_account(sample)]
        own = {
            reference
            for document in valid
            if document.kind == sample.kind
            and any(self._find_period(document, line) == period for line in document.lines)
            for reference in trace_carried(self._office, document.reference)
        }
        unpaid = (
            item
            for item in valid
            if item.kind == sample.kind and (cents := self.unpaid_cents.get(item.reference))
            if item.reference in own or abs(cents) > REMAINDER_MAX_CENTS
        )
        return sorted(unpaid, key=lambda item: item.reference not in own)

    def reduce(self, bills: Sequence[ClosedBill]) -> None:
        """State on each numbered draft by how much its corrections lower written-off amounts."""
        for bill in bills if self.unpaid_cents else ():
            for index, draft in enumerate(bill.documents):
                if not draft.is_direct:
                    reductions = tuple(self._take_reductions(draft)) or UNSET
                    bill.documents[index] = replace(draft, write_off_reductions=reductions)

    def _take_reductions(self, draft: Document) -> Iterator[WriteOffReduction]:
        periods = {self._find_period(draft, line) for line in draft.lines}
        for period in sorted(periods - {self._office.settings.period(draft.first_day)}):
            # VAT is rounded per document. With a difference of totals, the amount due is exactly
            # that of a document without these corrections.
            lines = (line for line in draft.lines if self._find_period(draft, line) != period)
            rest = replace(draft, lines=tuple(lines))
            credit_cents = rest.total_cents - draft.total_cents
            for unpaid in self.find_unpaid(draft, period):
                if cents := limit_cents(credit_cents, self.unpaid_cents[unpaid.reference]):
                    self.unpaid_cents[unpaid.reference] -= cents
                    draft, credit_cents = rest, credit_cents - cents
                    yield WriteOffReduction(unpaid.number, unpaid.reference, period, cents)

    def _find_period(self, document: Document, line: Line) -> str:
        return self._office.settings.period(line.first_day or document.first_day)
