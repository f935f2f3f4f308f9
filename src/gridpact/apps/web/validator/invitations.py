"""Invite people to the pages beside a validator: members of its ledger, and auditors."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.invitations import invite as invite_person
from gridpact.apps.web.validator.ledger_reader import reading
from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.model import Party
from gridpact.core.model import Role as PartyRole
from gridpact.ledger.rules.keys import party_key
from gridpact.node.devnet import LEDGER

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.apps.web.accounts import Accounts


def invite(accounts: Accounts, home: Path, name: str, role: Role, now_s: int) -> tuple[str, str]:
    """Invite a person; return the name for signing in, and the path of the invitation.

    Args:
        accounts: of the pages.
        home: the validator's folder.
        name: of a member its id on the ledger, with which it signs in; of an auditor its e-mail
            address, which can be nobody's id.
        role: what the account may do.
        now_s: the time.
    Raises:
        InputError: no member has this id, it is no address, or there are no pages for the role.
    """
    if role is Role.OPERATOR:
        text = "'office' has pages in communities only; give member or auditor"
        raise InputError([Problem("--role", text)])
    if role is Role.AUDITOR:
        if "@" not in name:
            text = f"{name!r} is no e-mail address; auditors sign in with theirs"
            raise InputError([Problem("NAME", text)])
        return invite_person(accounts, [], name, role, now_s)
    with reading(home / LEDGER) as ledger:
        parties = ledger.beginning(Party, party_key(""))
    members = [
        key.removeprefix(party_key(""))
        for key, party in parties.items()
        if party.roles & PartyRole.MEMBER
    ]
    if name not in members:
        text = f"no member on this ledger has the id {name!r}{closest(name, members)}"
        raise InputError([Problem("NAME", text)])
    return name, f"/invitation/{accounts.invite(name, role, name, now_s)}"
