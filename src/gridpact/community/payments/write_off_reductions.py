"""The credits of corrections that lower a written-off amount instead of the next payment."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

from msgspec import UNSET

from gridpact.community.invoicing.types import WriteOffReduction
from gridpact.community.payments.balances import account_items, sum_write_offs, trace_carried
from gridpact.community.payments.set_offs import find_account
from gridpact.community.periods.issue_log import issued_documents

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing.types import Document, Line
    from gridpact.community.office import Office


class WrittenOffAmounts:
    """The amounts that were written off and are still unpaid, with the documents that billed them.

    The buyer has not paid such an amount, so a correction that lowers it has nothing to refund.
    """

    def __init__(self, office: Office) -> None:
        self._office = office
        documents = {item.reference: item for _, _, item in issued_documents(office)}
        self.unpaid_cents: dict[str, int] = {}
        """By payment reference. Each amount is positive, and owed by its document's buyer."""
        written_off = sum_write_offs(office)
        for item in account_items(office) if written_off else ():
            if document := documents.get(item.reference):
                # A payment after the write-off shows as an overpayment.
                late_cents = max(0, -document.sign * item.open_cents)
                if (cents := document.sign * written_off.get(item.reference, 0) - late_cents) > 0:
                    self.unpaid_cents[item.reference] = cents
        accounts = {find_account(documents[name]) for name in self.unpaid_cents}
        self._valid: dict[tuple[str, str], list[Document]] = defaultdict(list)
        for document in documents.values():
            if not document.cancels and (account := find_account(document)) in accounts:
                self._valid[account].append(document)

    def find_unpaid(self, sample: Document, period: str) -> list[Document]:
        """Return the written-off documents that asked for the payment of a period's rows.

        Args:
            sample: any document with the parties and the purpose of those rows.
        """
        own = self._valid[find_account(sample)]
        references = {
            reference
            for document in own
            if document.purpose == sample.purpose
            and document.total_cents > self._drop_period(document, period).total_cents
            for reference in trace_carried(self._office, document.reference)
        }
        unpaid = references & self.unpaid_cents.keys()
        return [item for item in own if item.reference in unpaid and item.sign == sample.sign]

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
            rest = self._drop_period(draft, period)
            credit_cents = rest.total_cents - draft.total_cents
            for unpaid in self.find_unpaid(draft, period):
                if (cents := min(credit_cents, self.unpaid_cents[unpaid.reference])) > 0:
                    self.unpaid_cents[unpaid.reference] -= cents
                    draft, credit_cents = rest, credit_cents - cents
                    yield WriteOffReduction(unpaid.number, unpaid.reference, period, cents)

    def _drop_period(self, document: Document, period: str) -> Document:
        """Return a document without the rows for the days of a period."""
        lines = (line for line in document.lines if self._find_period(document, line) != period)
        return replace(document, lines=tuple(lines))

    def _find_period(self, document: Document, line: Line) -> str:
        return self._office.settings.period(line.first_day or document.first_day)
