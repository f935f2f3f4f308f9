"""The action that enters the balances of a community that comes from another program."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from sqlite3 import Connection
from typing import NamedTuple

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.database.connection import write_database
from gridpact.community.database.opening_balances import (
    OPENING_BALANCE,
    make_opening_reference,
    post_opening_balance,
)
from gridpact.community.findings import Finding, Level
from gridpact.community.member_types import Person
from gridpact.community.members.directory import payer_named, read_people
from gridpact.community.office import Office
from gridpact.community.payments.bad_debts import require_bookable
from gridpact.community.payments.balances import payable_documents
from gridpact.community.payments.ledger_balances import (
    book_manually,
    check_manual_bookings,
    update_ledger_balances,
)
from gridpact.community.payments.other_items import read_opening_balances
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT
from gridpact.energy.tables.calendar import FIRST_DATE
from gridpact.energy.tables.dialect import COMMENT

# Three decimals are rejected, because 1.250 can also mean 1250.
_ROW = re.compile(r'"?([^;\t]+?)"?\s*[;\t]\s*"?([-+]?[0-9]{1,7}(?:[.,][0-9]{1,2})?)"?')


class OpeningBalance(NamedTuple):
    """A member's opening balance before and after the action; positive if the member owes it."""

    member: str
    name: str
    old_cents: int
    cents: int


@dataclass(frozen=True)
class SetOpeningBalances(Action[list[OpeningBalance], list[OpeningBalance]]):
    """Set or correct the opening balances of the listed members. The others keep theirs."""

    text: str
    """A line for each member: its name, number or id, a semicolon or tab, and the amount."""
    day: date
    name = "opening-balances"
    title = Message("Opening balances")

    def plan(self, office: Office, today: date) -> Plan[list[OpeningBalance]]:
        """Find the members, and their present opening balances."""
        if not FIRST_DATE <= self.day <= today:
            raise InputError([Problem("day", Message("Enter a date up to {day}.", day=today))])
        stored = self._read_totals(office)
        balances = [
            OpeningBalance(person.id, person.member.name, stored.get(person.id, 0), cents)
            for person, cents in _parse_balances(self.text, read_people(office.folder))
        ]
        findings = [
            *self._check(office, [item for item in balances if item.cents != item.old_cents]),
            *check_manual_bookings(office, self._sum_new_amounts(balances), OPENING_BALANCE),
        ]
        digest = compute_digest((balances, self.day, self._sign))
        return Plan(balances, findings, digest)

    def apply(
        self, session: Session, preview: list[OpeningBalance]
    ) -> ActionOutcome[list[OpeningBalance]]:
        """Post the differences."""
        office = session.office
        office.finish(session.key)
        with (
            book_manually(office, session.key, self._sum_new_amounts(preview), OPENING_BALANCE),
            write_database(office.folder) as db,
        ):
            for member, _, old_cents, cents in preview:
                if cents != old_cents:
                    self._post(db, member, cents - old_cents)
        update_ledger_balances(office, session.key)
        return ActionOutcome(preview, self._summarize(office, preview))

    def _sum_new_amounts(self, balances: list[OpeningBalance]) -> dict[str, int]:
        """Return the changes in the members' favour, except those that take an amount back."""
        return {
            member: self._sign * (old_cents - cents)
            for member, _, old_cents, cents in balances
            if self._sign and not min(0, old_cents) <= cents <= max(0, old_cents)
        }

    # `SetShares` replaces the rest.

    @property
    def _sign(self) -> int:
        """The factor that turns an entered amount into one that the member owes."""
        return 1

    def _read_totals(self, office: Office) -> dict[str, int]:
        return {key: item.cents for key, item in read_opening_balances(office.folder).items()}

    def _check(self, office: Office, changes: list[OpeningBalance]) -> Iterator[Finding]:
        first = {member: item for _, member, item in reversed(payable_documents(office))}
        for change in changes:
            require_bookable(office, make_opening_reference(change.member), change.name)
            if change.cents and change.member in first:
                text = Message(
                    "{name} has documents already, from {number} on. The opening balance is added "
                    "to them, so it must contain only what was open before.",
                    name=change.name,
                    number=first[change.member].number,
                )
                # A balance from before the first document cannot include its amount.
                level = Level.NOTE if self.day < first[change.member].issued else Level.CONFIRM
                yield Finding("opening_after_invoice", level, text)

    def _post(self, db: Connection, member: str, change_cents: int) -> None:
        post_opening_balance(db, member, change_cents, self.day)

    def _summarize(self, office: Office, totals: list[OpeningBalance]) -> Message:
        owed, credits_ = (
            Money(sum(max(0, sign * item.cents) for item in totals) * NANO_PER_CENT, currency)
            for sign in (1, -1)
            for currency in (office.settings.currency,)
        )
        return Message(
            "The opening balances are set. These members owe {owed} and receive {credits}.",
            owed=owed,
            credits=credits_,
        )


def _parse_balances(text: str, people: list[Person]) -> list[tuple[Person, int]]:
    rows = [(number, line.strip()) for number, line in enumerate(text.splitlines(), 1)]
    rows = [row for row in rows if row[1]]
    while rows and COMMENT.match(rows[0][1]) and not _ROW.fullmatch(rows[0][1]):
        del rows[0]
    if rows and re.fullmatch(r"\D+[;\t]\D+", rows[0][1]):  # a header
        del rows[0]
    balances: dict[str, tuple[Person, int]] = {}
    problems = []
    for number, line in rows or [(1, "")]:
        where = Message("Line {number}", number=str(number))
        if not (match := _ROW.fullmatch(line)):
            message = Message(
                "“{line}” is not a member and an amount. Write it like “Ada Moser;-12.50”.",
                line=line,
            )
            problems.append(Problem(where, message))
            continue
        try:
            person = payer_named(people, match[1], match[1])
        except InputError as error:
            problems += error.problems
            continue
        if person.id in balances:
            message = Message("{name} is listed twice. Enter one total.", name=person.member.name)
            problems.append(Problem(where, message))
        balances[person.id] = person, int(Decimal(match[2].replace(",", ".")) * 100)
    if problems:
        raise InputError(problems)
    return list(balances.values())
