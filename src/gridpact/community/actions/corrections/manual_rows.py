"""Actions on rows that the office adds to a member's next document by hand."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session
from gridpact.community.billing.manual_rows import ENERGY_CORRECTION, match_rows
from gridpact.community.database.connection import write_database
from gridpact.community.database.manual_rows import (
    ManualRow,
    delete_manual_rows,
    insert_manual_row,
    read_manual_rows,
    restore_manual_rows,
    save_row_text,
)
from gridpact.community.members.directory import payer_named, read_people
from gridpact.community.modes.lookup import get_mode
from gridpact.community.views.corrections.repeats import (
    check_pending_corrections,
    find_repeated,
    list_replaced,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Money, Translator, join_messages
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.office import Office

TEXT_MAX = 100
CENTS_MAX = 10**8


@dataclass(frozen=True)
class AddManualRow(Action[ManualRow, int]):
    """Add a row to a member's next invoice or credit note. The result is its number."""

    member: str
    cents: int
    """The net amount by which the document's total rises; a negative one lowers it."""
    text: str
    """The reason, which the member reads on the document."""
    period: str = ""
    """The invoiced period that the row corrects. The row then has that period's dates and VAT."""
    on_credit_note: bool = False
    has_vat: bool = True
    name = "add-row"
    title = Message("Adding a manual row")

    def plan(self, office: Office, today: date) -> Plan[ManualRow]:
        """Check the member, the amount and the text."""
        mode, text = get_mode(office), " ".join(self.text.split())
        facts, problems = mode.read_facts(), []
        member = payer_named(read_people(office.folder), self.member, "member").id
        if not 0 < abs(self.cents) <= CENTS_MAX:
            limit = Money(CENTS_MAX * NANO_PER_CENT, office.settings.currency)
            problems.append(
                Problem(
                    "amount",
                    Message("Enter an amount other than zero, up to {limit}.", limit=limit),
                )
            )
        if not (0 < len(text) <= TEXT_MAX and text.isprintable()):
            problems.append(
                Problem(
                    "text",
                    Message(
                        "Give the reason in 1 to {limit} printable characters.", limit=TEXT_MAX
                    ),
                )
            )
        if self.period and self.period not in facts.closed:
            problems.append(
                Problem(
                    "period",
                    Message(
                        "{period} is not an invoiced period. Name one, or none.", period=self.period
                    ),
                )
            )
        if self.on_credit_note and mode.issuer == "seller":
            problems.append(
                Problem(
                    "kind",
                    Message("An organiser issues no credit notes. Add the row to its invoice."),
                )
            )
        row = ManualRow(
            0,
            member,
            "self_billed" if self.on_credit_note else "invoice",
            text,
            self.cents,
            self.period,
            self.has_vat,
        )
        if not problems and _is_duplicate(facts, row):
            problems.append(
                Problem(
                    "text",
                    Message("The same row is waiting already. Give a second one another text."),
                )
            )
        if problems:
            raise InputError(problems)
        return Plan(row, check_pending_corrections(facts, row), member=member, needs_key=False)

    def apply(self, session: Session, preview: ManualRow) -> ActionOutcome[int]:
        """Store the row, in place of the pending correction that it repeats, if any."""
        office = session.office
        facts = get_mode(office).read_facts()
        billed = [row for row in facts.billed_rows if row.content == preview]
        # Version 0.3.0 recovered documents without their rows. Such a line must not bill this one.
        if missing := match_rows(billed, read_manual_rows(office.folder)).unmatched:
            with write_database(office.folder) as db:
                restore_manual_rows(db, missing)
            facts = get_mode(office).read_facts()  # Pending rows may have other ids now.
        if repeated := find_repeated(facts, preview):
            # The days stay, so that each keeps its VAT and the books count the amount as energy.
            with write_database(office.folder) as db:
                save_row_text(db, repeated, preview.text, is_entered=True)
            number = repeated[0].id
        else:
            with write_database(office.folder) as db:
                number = insert_manual_row(db, preview)
        return ActionOutcome(number, _confirm_row(office, preview, number))


@dataclass(frozen=True)
class WithdrawManualRow(Action[ManualRow, None]):
    """Delete a manual row that is on no valid document."""

    number: int
    name = "withdraw-row"
    title = Message("Withdrawing a manual row")

    def plan(self, office: Office, today: date) -> Plan[ManualRow]:
        """Find the row."""
        for row in get_mode(office).read_facts().manual_rows:
            if row.id == self.number and not row.is_entered:
                # The days count as corrected, so correcting them back would refund an unbilled row.
                text = Message(
                    "This row is part of a correction. Correct the value again, or add a row with "
                    "the opposite amount."
                )
                raise InputError([Problem(str(self.number), text)])
            if row.id == self.number:
                return Plan(row, member=row.member, needs_key=False)
        text = Message(
            "No such row is waiting. If it is invoiced, add one with the opposite amount, or "
            "cancel its document first."
        )
        raise InputError([Problem(str(self.number), text)])

    def apply(self, session: Session, preview: ManualRow) -> ActionOutcome[None]:
        """Delete the row, or bring back the correction whose place it has taken."""
        office = session.office
        if preview.days:
            replaced = list_replaced(get_mode(office).read_facts(), preview)
            text = Translator(office.settings.language).render(ENERGY_CORRECTION)
            with write_database(office.folder) as db:
                save_row_text(db, replaced, text, is_entered=False)
            summary = Message(
                "Row {number} is withdrawn, and the correction that it replaced is pending again. "
                "To undo that too, correct the value again.",
                number=str(preview.id),
            )
            return ActionOutcome(None, summary)
        with write_database(office.folder) as db:
            delete_manual_rows(db, preview.member, preview.id)
        return ActionOutcome(None, Message("Row {number} is withdrawn.", number=str(preview.id)))


def _confirm_row(office: Office, row: ManualRow, number: int) -> Message:
    """Say who pays whom, since the same sign means the opposite on a credit note."""
    name = payer_named(read_people(office.folder), row.member, "member").member.name
    amount = Money(abs(row.cents) * NANO_PER_CENT, office.settings.currency)
    if (row.cents > 0) == (row.kind == "invoice"):
        effect = Message("{name} owes {amount} before VAT.", name=name, amount=amount)
    else:
        effect = Message("{name} gets {amount} before VAT.", name=name, amount=amount)
    place = (
        Message("Row {number} will be on the next invoice.", number=str(number))
        if row.kind == "invoice"
        else Message("Row {number} will be on the next credit note.", number=str(number))
    )
    return join_messages(" ", effect, place)


def _is_duplicate(facts: BillingFacts, row: ManualRow) -> bool:
    """Return whether the same row was entered before, and is still pending."""
    if find_repeated(facts, row):  # Two equal corrections may each get their row.
        return False
    replaced_cents = sum(other.cents for other in list_replaced(facts, row))
    return replaced_cents == row.cents or row in (other.content for other in facts.manual_rows)
