"""The action that records that the bank did not execute one payment of a SEPA file."""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from gridpact.community.actions.payments.bank import OUTDATED
from gridpact.community.actions.payments.bank_files import check_unmatched_entries
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.database.connection import write_database
from gridpact.community.database.orders import insert_unexecuted
from gridpact.community.findings import Finding, Level
from gridpact.community.payments.balances import read_owners
from gridpact.community.payments.batches import find_outdated
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.statement_balances import covers_days
from gridpact.community.payments.unexecuted import SentPayment, find_unbooked
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office


@dataclass(frozen=True)
class MarkNotExecuted(Action[SentPayment, list[tuple[str, str]]]):
    """Open the amount of a direct debit or payout again, because the bank did not execute it.

    The result has the number and the period of each document that still announces the payment.
    """

    invoice: str
    file: str = ""
    """The name of the SEPA file, which is needed only if several have an unbooked payment."""
    name = "not-executed"
    confirmation = "not_executed"
    outdated = OUTDATED

    @property
    def title(self) -> Message:
        return Message("Marking the payment of {invoice} as not executed", invoice=self.invoice)

    def plan(self, office: Office, today: date) -> Plan[SentPayment]:
        """Find the payment, and check that the statements can show that it is missing."""
        reference = Reconciliation(office).find_reference(self.invoice)
        batch, item = payment = find_unbooked(office, reference, self.file, today)
        text = Message(
            "Continue only if the bank has confirmed that it will not execute the payment of "
            "{amount} from {day}. Otherwise the money may move twice.",
            amount=Money(abs(item.cents) * NANO_PER_CENT, office.settings.currency),
            day=batch.day,
        )
        findings = [Finding("not_executed", Level.CONFIRM, text)]
        if not covers_days(office, batch.day, batch.day):
            text = Message(
                "No imported statement covers {day}, so the bank may have executed this payment. "
                "Import that statement first.",
                day=batch.day,
            )
            findings.append(Finding("statement_needed", Level.CONFIRM, text))
        findings += check_unmatched_entries(office)
        digest = compute_digest([batch.id, reference, [finding.code for finding in findings]])
        return Plan(payment, findings, digest, read_owners(office)[reference])

    def apply(self, session: Session, preview: SentPayment) -> ActionOutcome[list[tuple[str, str]]]:
        """Store the mark, and book the batch's total if that is unmatched so far."""
        office, (batch, item) = session.office, preview
        with write_database(office.folder) as db:
            insert_unexecuted(db, batch.id, item.reference)
        books = Reconciliation(office)
        scanner = books.matcher.scanner
        find_batches, list_ids = scanner.find_batches, scanner.groups.list_ids
        books.match(
            entry.id
            for entry in books.entries.values()
            if any(batch.id in list_ids(other) for other in find_batches(entry.row))
        )
        books.commit(session.key)
        summary = Message(
            "The payment of {day} is marked as not executed. What is still open goes into the "
            "next bank file.",
            day=batch.day,
        )
        return ActionOutcome(list(find_outdated(office, [replace(batch, items=(item,))])), summary)
