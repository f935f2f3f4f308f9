"""The action that enters the real balance of a bank account or of the cash."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session
from gridpact.community.banking.readers.options import compact
from gridpact.community.database.connection import write_database
from gridpact.community.database.journal import Account
from gridpact.community.database.statements import save_entered_balance
from gridpact.community.database.year_lock import require_open_year
from gridpact.community.members.directory import read_people
from gridpact.community.views.books.money_accounts import list_bank_accounts
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from gridpact.community.office import Office

_BANK_NAMES, _CASH_NAMES = ("BANK", "BANKACCOUNT", "BANKKONTO"), ("CASH", "KASSE", "KASSA")
# Three decimals are rejected, because 1.250 can also mean 1250.
_AMOUNT = re.compile(r"[-+]?[0-9]{1,9}(?:[.,][0-9]{1,2})?")


@dataclass(frozen=True)
class SetAccountBalances(Action[dict[str, int | None], None]):
    """Enter balances at the end of a day. An account's first opens it, and later ones check it."""

    balances: Mapping[str, int | None]
    """Cents by `bank`, `cash` or a bank account's IBAN. None removes the balance of that day."""
    day: date
    name = "account-balances"
    title = Message("Balances of bank and cash")

    def plan(self, office: Office, today: date) -> Plan[dict[str, int | None]]:
        """Check the day, and find the accounts."""
        if not FIRST_DATE <= self.day <= today:
            raise InputError([Problem("day", Message("Enter a date up to {day}.", day=today))])
        require_open_year(office.folder, self.day)
        numbers, balances = _index_accounts(office), {}
        for name, cents in self.balances.items():
            if (number := numbers.get(compact(name))) is None:
                text = Message("The books have no such account. Import one of its statements.")
                raise InputError([Problem(name, text)])
            if number == Account.CASH and (cents or 0) < 0:
                raise InputError([Problem("amount", Message("Counted cash cannot be negative."))])
            balances[number] = cents
        return Plan(balances, needs_key=False)

    def apply(self, session: Session, preview: dict[str, int | None]) -> ActionOutcome[None]:
        """Store the balances."""
        with write_database(session.office.folder) as db:
            for number, cents in preview.items():
                save_entered_balance(db, number, self.day, cents)
        summary = Message("The balances of bank and cash on {day} are updated.", day=self.day)
        return ActionOutcome(None, summary)


def split_account_lines(office: Office, text: str) -> tuple[dict[str, int | None], str]:
    """Return the balances in lines like `Bank account;500.00`, and the table without these lines.

    Raises:
        InputError: such a line has an invalid amount, or repeats an account.
    """
    numbers, lines = _index_accounts(office), text.splitlines()
    # A line for a member whose name is Cash keeps its meaning.
    members = {compact(person.member.name) for person in read_people(office.folder)}
    balances: dict[str, int | None] = {}
    for index, line in enumerate(lines):
        name, *cells = (cell.strip(' "') for cell in re.split(r"[;\t]", line))
        if len(cells) != 1 or not name or compact(name) not in numbers.keys() - members:
            continue
        where, amount = Message("Line {number}", number=str(index + 1)), cells[0]
        if amount and not _AMOUNT.fullmatch(amount):
            raise InputError([Problem(where, Message("Write the amount like 1250.00."))])
        if (number := numbers[compact(name)]) in balances:
            message = Message("{name} is listed twice. Enter one total.", name=name)
            raise InputError([Problem(where, message)])
        balances[number] = int(Decimal(amount.replace(",", ".")) * 100) if amount else None
        lines[index] = ""  # The other lines keep their numbers for messages.
    return balances, "\n".join(lines)


def _index_accounts(office: Office) -> dict[str, str]:
    """Return the accounts' numbers by each name that they can be given, in its compact form."""
    banks = [account.number for account in list_bank_accounts(office)]
    names = dict.fromkeys(_BANK_NAMES, banks[0]) | dict.fromkeys(_CASH_NAMES, Account.CASH.value)
    return names | {number: number for number in banks}
