"""The direct debits that new invoices would announce, but that no SEPA file can have."""

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Literal, NamedTuple

from stdnum import iban

from gridpact.community.banking.items import BatchItem, OpenItem
from gridpact.community.banking.returns import MANDATE_ENDED, check_returns
from gridpact.community.banking.sepa_rules import Order, schedule
from gridpact.community.database.connection import read_database
from gridpact.community.database.mandates import select_debited_mandates, select_mandate_versions
from gridpact.community.findings import Finding, Level
from gridpact.community.members.directory import read_people
from gridpact.community.members.mandates import reuses_reference
from gridpact.community.payments.balances import batches_of, payable_documents, read_owners
from gridpact.community.payments.debit_history import DebitHistory
from gridpact.community.payments.orders import RETRIES, list_mandate_uses
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import date

    from gridpact.community.banking.attempts import Attempt
    from gridpact.community.banking.items import BankRow
    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing.types import Document
    from gridpact.community.office import Office
    from gridpact.core.errors import Translatable


class ReturnedDebit(NamedTuple):
    """The return that affects an open amount, and the way in which the amount gets paid now."""

    row: BankRow
    is_own: bool
    """Whether the amount's own debit came back, and not another one from the same account."""
    next_step: Literal["debit", "ask_bank", "transfer"]
    """With `ask_bank`, the reason is unknown, and may still allow another debit."""


class DebitForecast:
    """The state of the members' mandates, as the next SEPA file will find it."""

    def __init__(self, office: Office) -> None:
        self._office = office
        self._members = {person.id: person.member for person in read_people(office.folder)}
        self._debits, owners = DebitHistory(office, batches_of(office)), read_owners(office)
        self._attempts: dict[str, list[Attempt]] = defaultdict(list)
        for reference, attempts in self._debits.attempts.items():
            self._attempts[owners[reference]] += attempts
        with read_database(office.folder) as db:
            self._versions, self._debited = select_mandate_versions(db), select_debited_mandates(db)

    def request_transfers(self, bills: Sequence[ClosedBill]) -> None:
        """Make the drafts ask for a transfer if a return has ended their member's mandate."""
        for bill in bills:
            for index, draft in enumerate(bill.documents):
                if draft.mandate and self._find_final_return(bill.member):
                    bill.documents[index] = replace(draft, mandate=None)

    def check(self, bills: Sequence[ClosedBill]) -> Iterator[Finding]:
        """Warn of each draft that will not be collected although its member has a mandate."""
        for bill in bills:
            for draft in bill.documents:
                is_due = draft.due_cents > 0 and not (draft.carried_forward or draft.is_direct)
                if draft.kind != "invoice" or not is_due:
                    continue
                if draft.mandate:
                    for reason in self._list_obstacles(bill.member, draft):
                        text = Message(
                            "The invoice of {name} announces a direct debit that cannot be made "
                            "yet. {reason}",
                            name=draft.member.name,
                            reason=reason if isinstance(reason, Message) else str(reason),
                        )
                        yield Finding("debit_blocked", Level.WARNING, text)
                elif row := self._find_final_return(bill.member):
                    text = Message(
                        "The invoice of {name} asks for a bank transfer, because a direct debit "
                        "was returned on {day} ({reason}). Invoices are collected again if they "
                        "are issued after you enter a new mandate or another IBAN.",
                        name=draft.member.name,
                        day=row.day,
                        reason=row.reason,
                    )
                    is_known = self._has_asked_for_transfer(bill.member, row.day)
                    yield Finding("mandate_ended", Level.NOTE if is_known else Level.WARNING, text)

    def _has_asked_for_transfer(self, member_id: str, since: date) -> bool:
        return any(
            item.kind == "invoice"
            and item.due_cents > 0
            and not (item.mandate or item.carried_forward)
            for _, member, item in payable_documents(self._office)
            if member == member_id and item.issued >= since
        )

    def find_return(self, member_id: str, item: OpenItem) -> ReturnedDebit | None:
        """Return the latest return of an open amount, or the one that has ended its mandate."""
        member = self._members[member_id]
        debits = [
            use for use in self._debits.attempts.get(item.reference, ()) if use.item.cents > 0
        ]
        own = debits[-1].returned if debits else None
        if not (item.mandate and member.mandate):
            return ReturnedDebit(own, True, "transfer") if own else None
        if not (row := own or self._find_final_return(member_id)):
            return None
        uses, account = self._list_uses(member_id), iban.compact(member.party.iban)
        if self._debits.ask_for_reason(item, uses):
            return ReturnedDebit(row, own is not None, "ask_bank")
        retry = BatchItem(item.reference, item.open_cents, member.mandate.reference, account)
        is_ruled_out = any(check_returns(retry, uses, RETRIES))
        return ReturnedDebit(row, own is not None, "transfer" if is_ruled_out else "debit")

    def _list_uses(self, member_id: str) -> list[Attempt]:
        """List the debits under a member's current mandate and from its current account."""
        member = self._members[member_id]
        versions, account = self._versions.get(member_id, ()), iban.compact(member.party.iban)
        uses = list_mandate_uses(member, versions, self._attempts[member_id])
        return [use for use in uses if use.item.iban in {"", account}]

    def _find_final_return(self, member_id: str) -> BankRow | None:
        returns = (use.returned for use in self._list_uses(member_id))
        return next((row for row in returns if row and row.reason in MANDATE_ENDED), None)

    def _list_obstacles(self, member_id: str, draft: Document) -> list[Translatable | str]:
        member = self._members[member_id]
        item = OpenItem(
            reference=draft.reference,
            member=member.party,
            documents=(draft.number,),
            due=draft.due,
            mandate=member.mandate,
            owed_cents=draft.due_cents,
        )
        if question := self._debits.ask_for_reason(item, self._list_uses(member_id)):
            return [question.message_source]
        versions = self._versions.get(member_id, ())
        order = Order(
            item=item,
            history=list_mandate_uses(member, versions, self._attempts[member_id]),
            end_to_end_id="",
            account_holder=member.account_holder,
            reuses_reference=reuses_reference(member, self._debited.get(member_id, ())),
        )
        _, problems = schedule(draft.community, [order], draft.issued, RETRIES)
        return [problem.message_source for problem in problems]
