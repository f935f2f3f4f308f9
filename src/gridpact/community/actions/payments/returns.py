"""The action that enters the reason of a returned direct debit."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session
from gridpact.community.banking.returns import GERMAN_REASONS, KNOWN_REASONS
from gridpact.community.database.connection import write_database
from gridpact.community.database.return_reasons import save_return_reason
from gridpact.community.payments.balances import batches_of
from gridpact.community.payments.debit_history import DebitHistory, UnclearReturn
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office


@dataclass(frozen=True)
class EnterReturnReason(Action[UnclearReturn, None]):
    """Enter or correct the reason of a returned direct debit, if the statement has no known one."""

    entry: str
    reason: str
    """An ISO 20022 code such as AM04, or the number that German banks use for it."""
    name = "return-reason"
    title = Message("Entering the reason of a return")

    def plan(self, office: Office, today: date) -> Plan[UnclearReturn]:
        """Find the return, and check the code."""
        unclear = DebitHistory(office, batches_of(office)).unclear.get(self.entry.upper())
        if unclear is None:
            text = Message(
                "{entry} is not a booked return of a direct debit whose reason is unknown. "
                "Give the entry that the question names.",
                entry=shown(self.entry),
            )
            raise InputError([Problem("", text)])
        code = self.reason.strip().upper()
        if (code := GERMAN_REASONS.get(code, code)) not in KNOWN_REASONS:
            text = Message(
                "{reason} is not a known reason code. Use one of {codes}.",
                reason=shown(self.reason),
                codes=", ".join(sorted(KNOWN_REASONS)),
            )
            raise InputError([Problem("reason", text)])
        return Plan(unclear._replace(answer=code), needs_key=False)

    def apply(self, session: Session, preview: UnclearReturn) -> ActionOutcome[None]:
        """Store the reason."""
        with write_database(session.office.folder) as db:
            save_return_reason(db, preview.entry.id, preview.answer)
        summary = Message("The reason of entry {entry} was saved.", entry=preview.entry.label)
        return ActionOutcome(None, summary)
