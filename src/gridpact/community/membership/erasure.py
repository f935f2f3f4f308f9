"""Forget a member that has left: what goes at once, and what law keeps for some years."""

from __future__ import annotations

from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.invoicing import Party
from gridpact.community.membership.directory import read_people, write_people
from gridpact.community.membership.types import Member, Person
from gridpact.community.office import LEDGER, MARKET, Task
from gridpact.community.periods.issue_log import issued_documents
from gridpact.core.errors import InputError, Problem
from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.keys import closure_key
from gridpact.ledger.rules.transactions import CloseAccount, Kind
from gridpact.markets.sharing.days.types import issued_key
from gridpact.node.privacy.erasure import remove_closed

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.node.privacy.erasure import Forgotten
    from gridpact.node.signer.keyfile import SigningKey


class Left(NamedTuple):
    """What is still there of a member."""

    removed: Forgotten
    documents: list[Path]
    until: date | None
    """When the last of its documents may go."""


def forget(office: Office, name: str, key: SigningKey) -> Left:
    """Close a member's account, and remove what the ledger and the member list have about it.

    Raises:
        InputError: no such member, or it takes part, owes or is owed something.
    """
    office.finish(key)
    people = read_people(office.folder)
    person = next((one for one in people if name in (one.id, one.member.name)), None)
    if person is None:
        raise InputError([Problem(name, "is no member; name one as the member table does")])
    if closure_key(person.id) not in office.entries:
        _check(office, person)
        closing = Task(Kind.CLOSE_ACCOUNT, CloseAccount(person.id, 0), None, name)
        office.write([closing], key)
    removed = remove_closed(office.folder / LEDGER, person.id)
    office.read()
    empty = Member(Party(id=person.id, name=""), ())
    write_people(
        office.folder,
        [Person(one.id, "", "", empty) if one.id == person.id else one for one in people],
    )
    documents = [one.document for one in issued_documents(office) if one.member == person.id]
    last = max((one.issued.year for one in documents), default=None)
    return Left(
        removed,
        [path for one in documents for path in office.folder.glob(f"*/*/{one.number}.pdf")],
        None
        if last is None
        else date(last + office.settings.general_profile.retention_years + 1, 1, 1),
    )


def _check(office: Office, person: Person) -> None:
    """Refuse to forget a member whose days may be corrected, or whose account is not even."""
    days = sorted(
        key.split("/")[3]
        for key in office.entries
        if key.startswith((f"energy/{person.id}/{MARKET}/", f"member-day/{person.id}/{MARKET}/"))
    )
    account = office.value(account_key(person.id), Account)
    nano = account.available_nano if account is not None else 0
    problems = []
    if days:
        ends = date.fromisoformat(days[-1]) + timedelta(days=office.settings.correction_days + 1)
        text = f"possible from {ends}, when its energy of {days[-1]} can no longer be corrected"
        problems.append(f"{text}; run `community close` for any period then, and this again")
    bills = {key.split("/")[2] for key in office.entries if key.startswith(f"bill/{person.id}/")}
    if waiting := [one for one in bills if issued_key(person.id, one) not in office.entries]:
        problems.append(f"has a bill of {', '.join(waiting)}; `community close` that first")
    elif nano:
        amount = f"{abs(nano) / NANO_PER_CURRENCY:,.2f} {office.settings.currency}"
        text = "book the payment first; `community pay --write-off` writes off up to 1.00"
        problems.append(f"{'owes' if nano < 0 else 'is owed'} {amount}; {text}")
    if problems:
        raise InputError([Problem(person.member.name, each) for each in problems])
