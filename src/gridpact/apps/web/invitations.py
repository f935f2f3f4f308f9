"""Invitations: resolve a name to a member without modifying any other account."""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING

from gridpact.apps.web.accounts import Role
from gridpact.community.mail_server import address_of
from gridpact.community.views.members import person_named
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, verbatim

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.apps.web.accounts import Accounts
    from gridpact.community.member_types import Person


def invite(
    accounts: Accounts, people: Sequence[Person], name: str, role: Role, now_s: int
) -> tuple[str, str]:
    """Invite a person and return the sign-in name and the invitation path.

    Members sign in with their e-mail address, or with their name if the address is missing or
    shared.

    Args:
        people: members of the community.
        name: sign-in name; for a member, also the member's name or ledger id.
        role: role of the account.
        now_s: current time in Unix seconds.

    Raises:
        InputError: the name matches no member or several, or belongs to a different account.
    """
    where = verbatim("NAME").in_browser(Message("Name"))
    name, member = name.strip(), ""
    if not name:
        raise InputError([Problem(where, Message("is empty; give an e-mail address or a name"))])
    if role is Role.MEMBER:
        person = person_named(people, name, "NAME")
        member, name = person.id, _choose_sign_in_name(accounts, person)
    for existing in accounts.list_all():
        if existing.name.casefold() == name.casefold() and (existing.role, existing.member) != (
            role,
            member,
        ):
            whose = (
                Message("member {member}", member=existing.member)
                if existing.member
                else Message("the office or an auditor")
            )
            text = Message(
                "{name} is already the sign-in name of {owner}; choose another",
                name=repr(name),
                owner=whose,
            )
            raise InputError([Problem(where, text)])
    return name, f"/invitation/{accounts.invite(name, role, member, now_s)}"


def _choose_sign_in_name(accounts: Accounts, person: Person) -> str:
    """Return the member's existing sign-in name, or else an unused one."""
    everyone, party = accounts.list_all(), person.member.party
    own_names = (
        account.name
        for account in everyone
        if (account.member, account.role) == (person.id, Role.MEMBER)
    )
    used_names = {account.name.casefold() for account in everyone}
    names = (address_of(party), party.name, f"{party.name} {person.id}")
    free = (name for name in names if name and name.casefold() not in used_names)
    return next(chain(own_names, free), party.name)
