"""`community invite`: a link with which a person chooses a password for the pages."""

from contextlib import closing
from pathlib import Path
from typing import Annotated, Literal

import typer

from gridpact.apps.cli.office.final_copy import copy_afterwards
from gridpact.apps.server import PUBLIC_URL


def invite(
    command: typer.Context,
    folder: Annotated[Path, typer.Argument(help="Folder of the community, or of a validator.")],
    name: Annotated[
        str,
        typer.Argument(
            help="A member's name, e-mail address or number; for anyone else, a user name. "
            "In a validator's folder, an e-mail address."
        ),
    ],
    role: Annotated[
        Literal["member", "office", "auditor", "cash-auditor"],
        typer.Option(
            help="Access to grant. An auditor checks the ledger and sees no names; a cash auditor "
            "reads the books. Neither need be a member. "
            "In a validator's folder, office votes on proposals."
        ),
    ] = "member",
    url: Annotated[
        str,
        typer.Option(
            help="Public URL of `gridpact serve`, used in the link.",
            envvar=PUBLIC_URL,
            show_envvar=False,
        ),
    ] = "http://127.0.0.1:8420",
) -> None:
    """Print an invitation link with which a person sets a password for the web app.

    The link works once and expires after two weeks. Use it also after a forgotten password or a
    lost phone: it removes the person's passkeys and second factor.

    Example: `gridpact community invite sonnfeld anna@example.org --role auditor`
    """
    import time
    from datetime import datetime

    from gridpact.apps.web.credentials.accounts import Role
    from gridpact.apps.web.credentials.invitations import invite as invite_person
    from gridpact.apps.web.credentials.restored_accounts import open_accounts
    from gridpact.apps.web.credentials.roles import describe_invitation
    from gridpact.apps.web.credentials.validator_invitations import invite as invite_party
    from gridpact.apps.web.framework.addresses import is_local
    from gridpact.community.actions.access_log import log_access_change
    from gridpact.community.actions.requests import Request, get_system_user
    from gridpact.community.members.directory import read_people
    from gridpact.community.office import SETTINGS, command_line
    from gridpact.core.errors import InputError, Problem
    from gridpact.node.candidacy import require_joined
    from gridpact.node.membership.settings import NODE

    # An office on validators has both files, and knows its members by name.
    beside_validator = not (folder / SETTINGS).is_file()
    if beside_validator and not (folder / NODE).is_file():
        require_joined(folder)
        text = f"has no {SETTINGS}; create a community with `{command_line('init', folder)}`"
        raise InputError([Problem(str(folder), text)])
    if beside_validator and role == "cash-auditor":
        text = "a validator's folder has no books; invite a cash auditor in the office's folder"
        raise InputError([Problem("--role", text)])
    command.with_resource(copy_afterwards(folder))
    with closing(open_accounts(folder)) as accounts:
        rights, now_s = Role.OPERATOR if role == "office" else Role(role), int(time.time())
        if beside_validator:
            invitee, path = invite_party(accounts, folder, name, rights, now_s)
        elif rights is Role.MEMBER:
            invitee, path = invite_person(accounts, read_people(folder), name, rights, now_s)
        else:
            request, now = Request("command", get_system_user()), datetime.now().astimezone()
            with log_access_change(
                folder, request, now, describe_invitation(accounts, name, rights)
            ):
                invitee, path = invite_person(accounts, [], name, rights, now_s)
    typer.echo(f"{invitee} can set a password with this link, once and within two weeks:")
    if is_local(url):
        typer.echo(
            "Only this computer can open it; for others, or another port, give --url; see "
            "`gridpact manual serving`:"
        )
    typer.echo(f"{url.rstrip('/')}{path}")
