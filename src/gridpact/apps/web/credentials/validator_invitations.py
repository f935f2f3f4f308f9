"""Invitations to a validator's site, for members of its ledger, its own staff and auditors."""

from typing import TYPE_CHECKING

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.credentials.invitations import invite as invite_person
from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.model import Role as PartyRole
from gridpact.node.devnet import LEDGER
from gridpact.node.duty_key import DUTY_KEY, has_duties
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.apps.web.credentials.accounts import Accounts


def invite(accounts: Accounts, home: Path, name: str, role: Role, now_s: int) -> tuple[str, str]:
    """Invite a person and return the sign-in name and the invitation path.

    Args:
        accounts: the site's account store.
        home: the validator's folder.
        name: sign-in name: a member's ledger id, or anybody else's e-mail address, which cannot
            collide with an id.
        role: role of the account.
        now_s: current time in Unix seconds.

    Raises:
        InputError: the member id is unknown, another name is not an e-mail address, or the folder
            has no key with which the role office could vote.
    """
    if role is Role.OPERATOR and not has_duties(home):
        text = (
            f"the role office needs {DUTY_KEY} to vote, which this validator lacks; "
            "choose member or auditor"
        )
        raise InputError([Problem("--role", text)])
    if role is not Role.MEMBER:
        if "@" not in name:
            text = f"{name!r} is not an e-mail address, which this role needs to sign in"
            raise InputError([Problem("NAME", text)])
        return invite_person(accounts, [], name, role, now_s)
    with read_ledger(home / LEDGER) as view:
        members = view.holders(PartyRole.MEMBER)
    if name not in members:
        text = f"no member on this ledger has the id {name!r}{closest(name, members)}"
        raise InputError([Problem("NAME", text)])
    return name, f"/invitation/{accounts.invite(name, role, name, now_s)}"
