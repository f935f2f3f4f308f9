"""Invite people: find the member that a name means, and change no other account."""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING

from gridpact.apps.web.accounts import Role
from gridpact.community.membership.directory import person_named
from gridpact.community.periods.mail import address_of
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.apps.web.accounts import Accounts
    from gridpact.community.membership.types import Person


def invite(
    accounts: Accounts, people: Sequence[Person], name: str, role: Role, now_s: int
) -> tuple[str, str]:
    """Invite a person; return the name for signing in, and the path of the invitation.

    A member signs in with its e-mail address, or with its own name where it has none or shares one.

    Args:
        people: members of the community.
        name: for signing in; of a member also its own name, or its number on the ledger.
        role: what the account may do.
        now_s: the time.
    Raises:
        InputError: no member has the name or several do, or an account of another kind signs in
            with it.
    """
    name, member = name.strip(), ""
    if not name:
        raise InputError([Problem("NAME", "is empty; give an e-mail address or a name")])
    if role is Role.MEMBER:
        person = person_named(people, name, "NAME")
        member, name = person.id, _name_for(accounts, person)
    for one in accounts.everyone():
        if one.name.casefold() == name.casefold() and (one.role, one.member) != (role, member):
            whose = f"member {one.member}" if one.member else "the office or an auditor"
            raise InputError([Problem("NAME", f"{name!r} signs in as {whose}; choose another")])
    return name, f"/invitation/{accounts.invite(name, role, member, now_s)}"


def _name_for(accounts: Accounts, person: Person) -> str:
    """Return the name with which a member signs in already, else one that nobody has."""
    everyone, party = accounts.everyone(), person.member.party
    known = (one.name for one in everyone if (one.member, one.role) == (person.id, Role.MEMBER))
    taken = {one.name.casefold() for one in everyone}
    names = (address_of(party), party.name, f"{party.name} {person.id}")
    free = (name for name in names if name and name.casefold() not in taken)
    return next(chain(known, free), party.name)
