"""The office's bank entries while one command changes them, and their commit."""

from collections import defaultdict
from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.banking.duplicates import Likeness, find_duplicates
from gridpact.community.banking.items import Payment
from gridpact.community.banking.matching import (
    Matcher,
    StoredItems,
    accept_two_of_three,
    booking_order,
)
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.bank import (
    Entry,
    State,
    save_entry,
)
from gridpact.community.database.batches import insert_batch
from gridpact.community.database.connection import write_database
from gridpact.community.database.opening_balances import parse_account_reference
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.invoicing.qr_bill import list_qr_references
from gridpact.community.members.directory import list_named, payer_named, read_people
from gridpact.community.payments.balances import (
    account_items,
    entries_of,
    payable_documents,
    read_all_batches,
    read_owners,
    read_set_offs,
)
from gridpact.community.payments.ledger_balances import (
    begin_tracking,
    follow_booking,
)
from gridpact.community.payments.other_items import can_book_on_account, make_account_item
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.community.banking.items import BankRow, Batch
    from gridpact.community.invoicing.types import Document
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey

_SUPPLEMENTS = "bank_id", "reason", "iban", "batch_id"
"""Fields that a second format can add to a known entry."""


def _list_names(document: Document) -> tuple[str, ...]:
    return document.number, document.reference, *list_qr_references([document]).values()


def check_ledger_behind(office: Office) -> list[Finding]:
    """Warn if `Reconciliation.commit` has just booked entries that the ledger lacks."""
    text = Message(
        "The entries are booked, so do not enter them again. The ledger cannot commit "
        "now, and its balances follow with the next booking at the latest."
    )
    return list_findings("ledger_behind", Level.WARNING, [text] if office.is_ledger_behind else [])


class Reconciliation:
    """A working copy of the bank entries. Nothing is written before `commit`."""

    def __init__(self, office: Office, adopted: Sequence[Batch] = ()) -> None:
        """Load the entries, documents and batches; `commit` also stores the adopted batches."""
        self.office, self._adopted = office, adopted
        self.stored = entries_of(office)
        self.entries = dict(self.stored)
        issued, items = (
            payable_documents(office),
            {item.reference: item for item in account_items(office)},
        )
        others = [item for item in items.values() if item.is_sales_account or item.balance_type]
        documents = [document for _, _, document in issued]
        owners = read_owners(office)
        self._direct = {
            name.upper(): document
            for _, _, document in issued_documents(office)
            if document.is_direct
            for name in _list_names(document)
        }
        self._aliases = {
            name: document.reference for document in documents for name in _list_names(document)
        } | {name: item.reference for item in others for name in (item.reference, *item.documents)}
        current = {person.id: person.member.party.iban for person in read_people(office.folder)}
        ibans = {
            (iban, document.member.id)
            for _, member, document in issued
            for iban in (current.get(member, ""), document.member.iban)
        }
        for item in others:
            ibans.add((current.get(owners[item.reference], ""), item.member.id))
        payments = [entry.payment for entry in self.entries.values()]
        batches = [*read_all_batches(office), *adopted]
        stored = StoredItems(items, read_set_offs(office), ibans, office.settings.sender.iban)
        self.matcher = Matcher(documents, payments, batches, stored)

    def find_reference(self, name: str) -> str:
        """Return the reference for an invoice number or a reference, which may contain spaces.

        Raises:
            InputError: no document has this name.
        """
        reference = self._aliases.get(name) or self._aliases.get(name.replace(" ", "").upper())
        if reference is None:
            text = Message("No invoice or credit note has this number or reference.")
            raise InputError([Problem(name, self.explain_direct(name) or text)])
        return reference

    def find_target(self, name: str, row: BankRow) -> str:
        """Return what `find_reference` does, or the payments on account of a member with the name.

        Raises:
            InputError: nothing has this name, or a member is named for a returned direct debit.
        """
        try:
            return self.find_reference(name)
        except InputError:
            people, name = read_people(self.office.folder), parse_account_reference(name) or name
            if not (can_book_on_account(row) and list_named(people, name)):
                raise
        person = payer_named(people, name, name)
        item = make_account_item(person, row.day)
        self.matcher.items.setdefault(item.reference, item)
        return item.reference

    def explain_direct(self, text: str) -> Message | None:
        """Return the remedy if a text names an invoice that is to be paid to its seller."""
        letters = text.replace(" ", "").upper()
        document = next((item for name, item in self._direct.items() if name in letters), None)
        if document is None:
            return None
        return Message(
            "{number} is payable directly to {seller}, not through the organiser. Forward or "
            "return any money that you received for it. Then book both bank entries as being for "
            "no invoice, so that they cancel out.",
            number=document.number,
            seller=document.seller.name,
        )

    def explain_short_sum(self, row: BankRow) -> Message | None:
        """Return the remedy if a row is the total of a batch less one of its payments."""
        if (missing := self.matcher.sums.find_missing(row)) is None:
            return None
        item = self.matcher.items[missing.reference]
        return Message(
            "This sum lacks exactly the payment of {name} for {number}. {remedy}",
            name=item.member.name,
            number=item.valid_number,
            remedy=Message(
                "If the bank left it out, use `bank not-executed` for {number}.",
                number=item.valid_number,
            ).in_browser(
                Message("If the bank left it out, choose “Not executed?” on that document's page.")
            ),
        )

    def explain_credit(self, row: BankRow) -> Message | None:
        """Return the remedy if incoming money names a credit, and so may be its payout."""
        references = self.matcher.scanner.scan(row).references
        if len(references) != 1 or not self.matcher.increases_credit(
            row, references[0], row.net_cents
        ):
            return None
        return Message(
            "This is money received, but {number} is an amount that the community pays. If it is "
            "the payout, its table lacks the minus sign. {remedy}",
            number=self.matcher.items[references[0]].valid_number,
            remedy=Message("Import that file again with --direction out.").in_browser(
                Message("Import that file again, and press “Read as money paid”.")
            ),
        )

    def find_entry(self, label: str) -> Entry | None:
        """Return the entry with an id such as E17."""
        number = label.upper().removeprefix("E")
        return self.entries.get(int(number)) if number.isdecimal() and len(number) < 19 else None

    def add(self, state: State, payment: Payment, similar_id: int | None = None) -> Entry:
        """Add a bank entry with the next id, and apply its payment to the open items."""
        entry = Entry(len(self.entries) + 1, state, payment, similar_id)
        self.entries[entry.id] = entry
        self.matcher.book(payment)
        return entry

    def change(self, entry_id: int, state: State, payment: Payment | None = None) -> None:
        """Set an entry's state and booking; without `payment`, the entry pays no invoice."""
        entry = self.entries[entry_id]
        payment = payment or Payment(entry.row)
        self.matcher.reverse(entry.payment)
        self.matcher.book(payment)
        self.entries[entry_id] = replace(entry, state=state, payment=payment)

    def read(self, rows: Sequence[BankRow]) -> list[int | None]:
        """Add the new rows of one statement as unmatched entries.

        Returns:
            for each row the id of its entry, or None if its money was read in another grouping.
        """
        earlier = {entry.id: entry.payment for entry in self.entries.values() if entry.is_from_bank}
        duplicates = find_duplicates(rows, earlier, self.matcher.scanner)
        ids: list[int | None] = []
        itemized: set[int] = set()
        for index, row in enumerate(rows):
            if (duplicate := duplicates.get(index)) is None:
                ids.append(self.add(State.UNMATCHED, Payment(row)).id)
                continue
            original = self.entries[duplicate.original]
            if duplicate.likeness is Likeness.SAME:
                self._supplement(original, row)
                ids.append(original.id)
            elif duplicate.likeness is Likeness.COVERED:
                ids.append(None)
            elif duplicate.likeness is Likeness.PART and (
                original.state is State.UNMATCHED or original.id in itemized
            ):
                part = self.add(State.UNMATCHED, Payment(row))
                self.entries[original.id] = replace(
                    original, state=State.DUPLICATE, similar_id=part.id
                )
                itemized.add(original.id)
                ids.append(part.id)
            elif duplicate.likeness is Likeness.POSSIBLE_PART and original.state in {
                State.UNMATCHED,
                State.POSSIBLE_DUPLICATE,
            }:
                # Only the parts name the payers, so book them and flag the total as a duplicate.
                part = self.add(State.UNMATCHED, Payment(row))
                total = replace(original, state=State.POSSIBLE_DUPLICATE, similar_id=part.id)
                self.entries[total.id] = total
                ids.append(part.id)
            else:
                ids.append(self.add(State.POSSIBLE_DUPLICATE, Payment(row), original.id).id)
        return ids

    def match(self, ids: Iterable[int]) -> None:
        """Book those unmatched entries for which the evidence suffices."""
        entries = (self.entries[entry_id] for entry_id in sorted(ids))
        for entry in sorted(entries, key=lambda entry: booking_order(entry.row)):
            # The payer and the amount of a direct invoice may also fit one of the organiser's.
            if entry.state is not State.UNMATCHED or self.explain_direct(entry.row.text):
                continue
            if not entry.row.net_cents:  # the row is nothing but the bank's charge
                self.change(entry.id, State.BOOKED)
            elif (payment := self.matcher.match(entry.row, accept_two_of_three)) and (
                payment := self.matcher.limit_return(payment)
            ):
                self.change(entry.id, State.BOOKED, payment)

    def match_waiting(self) -> None:
        """Retry unmatched bank entries that name a SEPA batch or may be a returned debit."""
        scan = self.matcher.scanner.scan
        self.match(entry.id for entry in self._list_unmatched() if scan(entry.row).batches)
        paid = {reference for reference, cents in self._sum_changes().items() if cents > 0}
        self.match(
            entry.id
            for entry in self._list_unmatched()
            if entry.row.cents < 0
            and (entry.row.reason or paid.intersection(scan(entry.row).references))
        )

    def commit(self, key: SigningKey, today: date = date.min) -> None:
        """Save the changed entries, and then bring the ledger's balances up to date.

        Args:
            today: the day of a reversal, for entries that are not undone on their own day.
        Raises:
            InputError: a return would be left without its payment.
        """
        changes = [
            (old, new)
            for new in self.entries.values()
            # Rows compare equal without their structured fields, so identity decides.
            if (old := self.stored.get(new.id)) is not new
        ]
        for reference, cents in self._sum_changes().items():
            if cents < 0 and self.matcher.sum_returnable(reference) < 0:
                text = Message(
                    "A return or refund of this payment is booked, so the member would owe more "
                    "than was invoiced. Undo that entry too."
                )
                raise InputError([Problem(reference, text)])
        self.office.finish(key)
        begin_tracking(self.office)  # Otherwise a forged booking would be evened out unseen.
        if changes or self._adopted:
            with write_database(self.office.folder) as db:
                for batch in self._adopted:
                    insert_batch(db, batch)
                for old, new in changes:
                    save_entry(db, old, new, today=today)
        follow_booking(self.office, key, is_new=bool(changes or self._adopted))

    def _list_unmatched(self) -> list[Entry]:
        return [entry for entry in self.entries.values() if entry.state is State.UNMATCHED]

    def _sum_changes(self) -> dict[str, int]:
        """Return the cents by which this command changes the payments, by reference."""
        changes: dict[str, int] = defaultdict(int)
        for sign, entries in ((1, self.entries), (-1, self.stored)):
            for entry in entries.values():
                for reference, cents in entry.payment.parts:
                    changes[reference] += sign * cents
        return changes

    def _supplement(self, entry: Entry, row: BankRow) -> None:
        additions = {
            name: value
            for name in _SUPPLEMENTS
            if (value := getattr(row, name)) and not getattr(entry.row, name)
        }
        if entry.state is State.UNMATCHED and not entry.row.charge_cents and row.charge_cents:
            additions["charge_cents"] = row.charge_cents
        if additions:
            payment = replace(entry.payment, row=replace(entry.row, **additions))
            self.entries[entry.id] = replace(entry, payment=payment)
