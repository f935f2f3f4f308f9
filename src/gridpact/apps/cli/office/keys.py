"""`community key` and `community approve`: replace the key of the office or of a member."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import (
    Folder,
    Passphrase,
    ask,
    ask_twice,
    tell_code,
)
from gridpact.apps.cli.office.runner import Runner
from gridpact.core.errors import InputError, Problem


def key(
    command: typer.Context,
    folder: Folder,
    passphrase_file: Passphrase = None,
    lost: Annotated[
        bool, typer.Option("--recover", help="Use the recovery code instead of a lost passphrase.")
    ] = False,
    member: Annotated[
        str | None,
        typer.Option(metavar="NAME", help="Replace the key of this member, not the office's."),
    ] = None,
    public_key: Annotated[
        str | None,
        typer.Option(
            metavar="HEX|FILE",
            help="Public key of a member who keeps their own private key. Without it, the office "
            "generates and keeps a new key.",
        ),
    ] = None,
) -> None:
    """Replace the office's signing key, passphrase and recovery code, or a member's key.

    The ledger records the new key. Existing documents and proofs stay valid.

    Example: `gridpact community key sonnfeld`
    """
    from gridpact.community.actions.member_devices import ReplaceMemberKey
    from gridpact.community.actions.office_key import recovered, replace_key
    from gridpact.community.office import KEY, command_line
    from gridpact.community.views.members import is_key_pending
    from gridpact.ledger.days.member_keys import KEY_DELAY_DAYS
    from gridpact.node.signer.keyfile import unlock_with

    if public_key is not None and member is None:
        raise InputError([Problem("--public-key", "applies only to a member's key; add --member")])
    if lost and member is not None:
        text = "applies only to the office's key; run it without --member first"
        raise InputError([Problem("--recover", text)])
    member_key = None if public_key is None else _read_key(public_key, "--public-key")
    runner = Runner(command, folder, passphrase_file)
    office = runner.office
    if member is not None:
        from gridpact.community.office import LEDGER
        from gridpact.node.client.submission import runs_by_itself

        person = runner.run(ReplaceMemberKey(member, member_key)).result
        if is_key_pending(office, person):
            typer.echo(
                f"{person.member.name} trades with a key of their own, which stays valid for now.\n"
                f"The ledger has announced the new key, {person.public_key}.\n"
                f"After {KEY_DELAY_DAYS} trading days, put it in force with: "
                f"{command_line('members', folder, 'FILE')}"
            )
            if runs_by_itself(folder / LEDGER):
                typer.echo(
                    "A fellow validator can end the wait with: "
                    f"gridpact community approve FOLDER {person.id} KEY"
                )
            return
        holder = "the office" if member_key is None else "the member alone"
        typer.echo(f"the ledger has the new key of {person.member.name}, {person.public_key}")
        typer.echo(f"{holder} holds the private key")
        return
    if lost:
        old = recovered(folder, ask("Recovery code: "))
    else:
        old = unlock_with(folder / KEY, passphrase_file=passphrase_file, prompt=ask)
    code = replace_key(office, old, ask_twice("New passphrase: ").encode())
    typer.echo(f"the ledger has the office's new key {office.public_key.hex()}")
    tell_code(folder, code)
    if office.settings.is_trading:
        typer.echo("restart the node with the new passphrase, or new members get no agent")


def approve(
    folder: Annotated[Path, typer.Argument(help="Folder of your running validator.")],
    member: Annotated[str, typer.Argument(help="Id of the member on the ledger, such as m7.")],
    public_key: Annotated[
        str, typer.Argument(metavar="KEY", help="The new public key, as the member confirmed it.")
    ],
) -> None:
    """Approve, as a fellow validator, the key that the office announced for a member.

    The office can then replace the member's lost key without waiting.

    Example: `gridpact community approve node m7 ada.key`
    """
    from gridpact.community.actions.voting import approve_key

    approve_key(folder, member, _read_key(public_key, "KEY"))
    typer.echo("approved; the office puts the key in force with `gridpact community members`")


def _read_key(text: str, where: str) -> bytes:
    """Read a public key from its hexadecimal digits, or from the file that has the key."""
    from gridpact.community.views.members import parse_public_key
    from gridpact.node.signer.keyfile import public_key

    hint = Problem(where, "give 64 hexadecimal digits, or the file that has the key")
    try:
        key_bytes = bytes.fromhex(text)
    except ValueError:
        try:
            key_bytes = public_key(Path(text))
        except InputError as error:
            raise InputError([*error.problems, hint]) from error
    if parse_public_key(key_bytes.hex()) is None:
        raise InputError([Problem(text, "is not an Ed25519 public key"), hint])
    return key_bytes
