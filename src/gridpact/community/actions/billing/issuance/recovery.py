"""Recovery of the documents that the ledger has and the office's records lack.

They are stored in the order of their issue, each member's one after the other, since a document
depends on the earlier ones. Their proofs and check codes are made anew.
"""

from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from itertools import groupby
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.actions.billing.issuance.issue import issue_bills
from gridpact.community.actions.billing.issuance.lost_bills import (
    FORMS,
    Drafts,
    Step,
    draft_lost_bills,
    find_origins,
    find_step,
)
from gridpact.community.actions.billing.issuance.lost_documents import RecoveredDocument, Sources
from gridpact.community.actions.billing.issuance.lost_rows import RowChanges
from gridpact.community.actions.billing.issuance.receivables import prepare_cancellation
from gridpact.community.billing.issue_log import (
    DOCUMENTS,
    PLAN,
    read_closed_bills,
)
from gridpact.community.billing.mail import mark_unconfirmed
from gridpact.community.database.accounts import list_document_entries
from gridpact.community.database.connection import write_database
from gridpact.community.database.decisions import read_unproved, save_unproved
from gridpact.community.database.invoices import ClosedBill, insert_bill, replace_content
from gridpact.community.database.ledger_bills import LedgerBills
from gridpact.community.database.period_facts import PeriodFacts, save_period_facts
from gridpact.community.json_lists import read_list
from gridpact.community.modes.lookup import get_mode
from gridpact.community.payments.balances import read_owners
from gridpact.core.errors import InputError
from gridpact.core.units import money_nano

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from datetime import date

    from gridpact.community.invoicing.received_pdf import ReceivedPdf
    from gridpact.community.invoicing.types import Document, Line
    from gridpact.community.office import Office
    from gridpact.ledger.days.types import IssuedDocument
    from gridpact.ledger.kernel.key_parts import BillKey
    from gridpact.node.signer.keyfile import SigningKey


class Recovery:
    """One attempt to recover all lost documents.

    Args:
        accepted: the entries that are stored even if no document has their hash.
        issue_date: the date on the documents, if it is not that of their block.
    """

    def __init__(
        self,
        office: Office,
        pdfs: Sequence[ReceivedPdf],
        accepted: Collection[BillKey],
        issue_date: date | None,
        today: date,
    ) -> None:
        self._office, self._accepted = office, accepted
        self._issue_date, self._today = issue_date, today
        self._sources = Sources(pdfs, _read_listed_documents(office))
        self._lost = LedgerBills(office.folder, office.entries).unrecorded
        self._origins = find_origins(office, self._lost) if self._lost else {}
        self._stalled: set[str] = set()
        """The members with an earlier entry that could not be recovered."""
        self.numbers: list[str] = []
        """The documents that were stored or completed."""
        self.waiting: dict[str, Document] = {}
        """The documents, by number, that take over an amount which the records lack."""

    def run(self, key: SigningKey) -> None:
        """Store what can be recovered, and write its PDFs."""
        periods = self._complete_unproved()
        # An empty bill of another name was closed along with the next period's bills.
        known = (item for item in self._lost if self._is_own_step(item))
        for step, keys in groupby(known, lambda item: find_step(self._office, item)):
            if step is not None and self._recover_step(step, list(keys), key):
                periods.add(step.period)
        for period in sorted(periods):
            issue_bills(self._office, period, [], key)

    def _is_own_step(self, item: BillKey) -> bool:
        return bool(self._lost[item].documents) or ".open-" not in item.name

    def _recover_step(self, step: Step, keys: Sequence[BillKey], key: SigningKey) -> bool:
        office = self._office
        pending = [item for item in keys if item.member not in self._stalled]
        days = self._list_days(pending)
        draft = cache(partial(draft_lost_bills, office, step))
        is_stored = False
        # Only a draft that has the ledger's hash is taken before all dates have been tried.
        attempts = [(day, form, False) for day in days or [self._today] for form in FORMS]
        attempts += [(day, FORMS[0], True) for day in days]
        for day, form, may_accept in attempts:
            if not pending:
                break
            drafts = draft(day, form)
            found = {
                item: documents
                for item in pending
                if item in drafts.bills
                and (documents := self._match(item, drafts.bills[item], may_accept=may_accept))
                is not None
            }
            if found:
                self._store(step, drafts, found, key)
                pending, is_stored = [item for item in pending if item not in found], True
        self._stalled.update(item.member for item in pending)
        return is_stored

    def _list_days(self, keys: Sequence[BillKey]) -> list[date]:
        """Return the dates that the documents may have, the most likely first."""
        blocks = (self._origins[item].day for item in keys if item in self._origins)
        printed = (pdf.issued for pdf in self._sources.pdfs if not pdf.stored_form)
        days = (self._issue_date, *blocks, *printed)
        return list(dict.fromkeys(day for day in days if day and day <= self._today))

    def _match(
        self, item: BillKey, draft: ClosedBill, *, may_accept: bool
    ) -> list[RecoveredDocument] | None:
        """Return the documents of an entry, or None if one of them is not known."""
        entries, sources = self._lost[item].documents, self._sources
        codes = self._origins[item].codes if item in self._origins else []
        originals = [self._find_original(entry) for entry in entries]
        if entries and all(originals):
            return [RecoveredDocument(document) for document in originals if document]
        if len(entries) != len(draft.documents):
            return None
        results = []
        for entry, original, document in zip(entries, originals, draft.documents, strict=True):
            proved = original or sources.prove(entry, document, codes)
            result = RecoveredDocument(proved) if proved else None
            if result is None and may_accept and item in self._accepted:
                result = sources.reconstruct(entry, document)
            # An unknown row of a replacement could hide a correction that it did not have.
            if result is None or (result.unexplained_cents and document.replaces and draft.moved):
                return None
            results.append(result)
        return results

    def _find_original(self, entry: IssuedDocument) -> Document | None:
        """Return an entry's document, unless it depends on an amount that the records lack."""
        if (document := self._sources.find_original(entry)) is None:
            return None
        references = {item.reference for item in list_document_entries(document)}
        if references - {document.reference} - read_owners(self._office).keys():
            self.waiting[document.number] = document
            return None
        return document

    def _store(
        self,
        step: Step,
        drafts: Drafts,
        found: dict[BillKey, list[RecoveredDocument]],
        key: SigningKey,
    ) -> None:
        office, facts = self._office, dict(drafts.facts)
        members = {item.member for item in found}
        bills = [
            bill
            for item, bill in drafts.bills.items()
            if item.member in members and not self._is_own_step(item)
        ]
        for item, results in found.items():
            draft, documents = drafts.bills[item], [result.document for result in results]
            _keep_fees(office, facts, step.period, item.member, documents, draft.documents)
            bills.append(_fill_bill(draft, documents))
        for document in (document for bill in bills for document in bill.documents):
            if document.cancels:
                prepare_cancellation(office, document, key, self._today)
        numbers = [document.number for bill in bills for document in bill.documents]
        # This comes first, so that no crash leaves a recovered document due for sending.
        mark_unconfirmed(office, step.period, numbers)
        rows = RowChanges(office, step.period)
        for bill in bills:
            rows.add_bill(bill.member, bill.documents, bill.replaced_number)
        with write_database(office.folder) as db:
            for bill in bills:
                insert_bill(db, step.period, bill)
            rows.save(db)
            for document, unexplained_cents in (result for own in found.values() for result in own):
                save_unproved(db, document.number, unexplained_cents)
            save_period_facts(db, facts)
        self.numbers += numbers

    def _complete_unproved(self) -> set[str]:
        """Give accepted documents the rows of PDFs that have turned up; return their periods."""
        office, periods = self._office, set()
        unproved, ledger = read_unproved(office.folder), LedgerBills(office.folder, office.entries)
        bills = [
            (period, bill) for period, own in read_closed_bills(office).items() for bill in own
        ]
        for period, bill in bills if unproved else ():
            issued = office.entries.issued.get(ledger.locate(bill.member, bill.bill or period))
            for entry, old in zip(issued.documents if issued else (), bill.documents, strict=False):
                if old.number not in unproved:
                    continue
                original = self._find_original(entry)
                new = RecoveredDocument(original) if original else None
                if new is None and unproved[old.number] and self._sources.has_pdf(entry, old):
                    new = self._sources.reconstruct(entry, old)
                if new is None or new.document.number != old.number:
                    continue
                document = replace(new.document, check_code=old.check_code)
                (office.folder / DOCUMENTS / period / f"{old.number}.pdf").unlink(missing_ok=True)
                facts: dict[str, PeriodFacts] = {}
                _keep_fees(office, facts, period, bill.member, [document], [old])
                rows = RowChanges(office, period)
                rows.complete(bill.member, old, document)
                with write_database(office.folder) as db:
                    replace_content(db, old, document)
                    save_unproved(db, old.number, new.unexplained_cents)
                    rows.save(db)
                    save_period_facts(db, facts)
                self.numbers.append(old.number)
                periods.add(period)
        return periods


def _read_listed_documents(office: Office) -> list[Document]:
    """Return the documents of the folder's `issued.json` files, which may be newer."""
    documents = []
    for path in sorted((office.folder / DOCUMENTS).glob(f"*/{PLAN}")):
        with suppress(InputError):  # A damaged file is merely no source.
            documents += [item for bill in read_list(path, ClosedBill) for item in bill.documents]
    return documents


def _fill_bill(draft: ClosedBill, documents: Sequence[Document]) -> ClosedBill:
    """Put documents into their drafted bill, under the check code of its proof."""

    def sum_ledger_rows(items: Sequence[Document]) -> int:
        return sum(
            -item.sign * money_nano(line.price_micro, line.quantity_milli)
            for item in items
            for line in item.lines
            if line.is_on_ledger
        )

    moved = draft.moved
    # A PDF's rows tell which corrections a replacement had, even if its other rows differ.
    if any(document.replaces for document in documents):
        excess_nano = sum_ledger_rows(draft.documents) - sum_ledger_rows(documents)
        kept = min(
            reversed(range(len(moved) + 1)),
            key=lambda count: abs(excess_nano - sum(line.amount_nano for line in moved[count:])),
        )
        moved = moved[:kept]
    codes = [document.check_code for document in draft.documents]
    coded = [replace(item, check_code=codes[0]) if codes else item for item in documents]
    return msgspec.structs.replace(draft, documents=coded, moved=moved)


def _keep_fees(
    office: Office,
    facts: dict[str, PeriodFacts],
    period: str,
    member: str,
    documents: Sequence[Document],
    drafts: Sequence[Document],
) -> None:
    """Mark fees as final that the restored settings do not explain, or they would be corrected."""

    def list_fees(items: Sequence[Document]) -> set[Line]:
        return {line for item in items if not item.cancels for line in item.lines if line.is_fee}

    differing = list_fees(documents) ^ list_fees(drafts)
    for name in {line.adjustment.period if line.adjustment else period for line in differing}:
        recorded = facts.get(name) or get_mode(office).read_facts().get(name)
        facts[name] = msgspec.structs.replace(recorded, accepted=recorded.accepted | {member})
