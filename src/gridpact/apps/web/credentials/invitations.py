"""Invitations: resolve a name to a member without modifying any other account."""

from typing import TYPE_CHECKING

from gridpact.apps.web.credentials.accounts import Role
from gridpact.community.mail.server import address_of
from gridpact.community.members.directory import person_named
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, verbatim

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.apps.web.credentials.accounts import Accounts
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
    if not (name := name.strip()):
        raise InputError([Problem(where, Message("is empty; give an e-mail address or a name"))])
    if role is Role.MEMBER:
        person = person_named(people, name, "NAME")
        name, token = accounts.invite_member(person.id, list_sign_in_names(person), now_s)
        return name, f"/invitation/{token}"
    existing = accounts.find_named(name)
    if existing and existing.role is not role:
        whose = (
            Message("member {member}", member=existing.member)
            if existing.role is Role.MEMBER
            else Message("the office or an auditor")
        )
        text = Message(
            "{name} is already the sign-in name of {owner}; choose another",
            name=repr(name),
            owner=whose,
        )
        raise InputError([Problem(where, text)])
    # An office user who is also a member stays one.
    name, member = (existing.name, existing.member) if existing else (name, "")
    return name, f"/invitation/{accounts.invite(name, role, member, now_s)}"


def list_sign_in_names(person: Person) -> tuple[str, ...]:
    """Return the names with which a member could sign in, in order of preference."""
    party = person.member.party
    return address_of(party), party.name, f"{party.name} {person.id}"
