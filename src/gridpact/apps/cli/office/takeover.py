"""`community deputy` and `takeover`, and a partner's rehearsal with `copy --extract`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import ask, ask_twice, print_recovery_code
from gridpact.apps.cli.output import progress_bar

Home = Annotated[Path, typer.Argument(help="Folder of your validator.")]
Recover = Annotated[
    bool, typer.Option("--recover", help="Open the copy with the office's recovery code.")
]
KeyPassphrase = Annotated[
    Path | None,
    typer.Option(help="File with the key's passphrase. Default: GRIDPACT_PASSPHRASE, or a prompt."),
]


def deputy(folder: Home, passphrase_file: KeyPassphrase = None) -> None:
    """Create the key with which your validator can read the copy and take over the office.

    A proposal then names the deputy. If the key exists, the command prints it again.

    Example: `gridpact community deputy node`
    """
    import shlex

    from gridpact.community.actions.backups import takeover

    takeover.require_validator(folder)
    if not (folder / takeover.DEPUTY_KEY).exists():
        takeover.create_deputy_key(folder, _choose_passphrase(passphrase_file))
    nomination = takeover.format_nomination(folder)
    typer.echo(f"{folder / takeover.DEPUTY_KEY}: keep a copy of it and its passphrase elsewhere")
    typer.echo(
        f"propose it: gridpact validator proposal new {shlex.quote(str(folder))} --deputy "
        f"{nomination}"
    )


def takeover(
    folder: Home,
    recover: Recover = False,
    accept_older: Annotated[
        bool,
        typer.Option("--accept-older", help="Continue even if a partner may have a newer copy."),
    ] = False,
    passphrase_file: KeyPassphrase = None,
) -> None:
    """Make your running validator the office, with the newest copy of the office's records.

    The deputy does this once a proposal has handed the office over. The office itself does it on a
    new computer, with --recover.

    Example: `gridpact community takeover node`
    """
    from gridpact.community.actions.backups import takeover as steps
    from gridpact.community.views.office_copy import format_time
    from gridpact.core.text.amounts import counted
    from gridpact.node.signer.keyfile import find_passphrase, is_sealed, unlock

    with progress_bar("asking the partners"):
        head = steps.wait_for_newest(folder, accepts_older=accept_older)
    reader = steps.open_with_code(folder, head, _ask_code()) if recover else None
    renews_key = reader is not None and steps.is_office_key(folder, reader)
    if renews_key:
        passphrase = _choose_passphrase(passphrase_file)
    elif is_sealed(path := steps.require_key_file(folder)):
        passphrase = find_passphrase(str(path), passphrase_file, ask) or b""
    else:
        passphrase = None
    reader = reader or unlock(steps.find_reader_file(folder, head), passphrase)
    with progress_bar("taking over"):
        result = steps.take_over(folder, reader, passphrase, renews_key=renews_key)
    typer.echo(f"{folder} is the office, with the records of {format_time(result.copy)}")
    typer.echo(f"{counted(result.renewed_keys, 'key')} of members replaced")
    for finding in result.findings:
        typer.echo(f"! {finding}")
    if result.retired is not None:
        typer.echo(f"! {result.retired} has the earlier records; erasure skips it, so delete it")
    print_recovery_code(folder, result.code)
    typer.echo("Restart the node with this key's passphrase, unless GRIDPACT_PASSPHRASE gives it")
    typer.echo("that one already. Until then, the members' agents do not trade.")
    typer.echo("If a lost validator still has a seat, replace it. `gridpact validator doctor`")
    typer.echo("shows whether a standby or a deputy is missing; see `gridpact manual office-loss`.")


def extract_partner_copy(
    folder: Path, target: Path, passphrase_file: Path | None, *, recover: bool
) -> list[str]:
    """Decrypt a validator's copy into a new folder, and return the lines to print."""
    from gridpact.community.actions.backups import takeover
    from gridpact.node.signer.keyfile import unlock_with

    head = takeover.read_own_copy(folder)
    if recover:
        key = takeover.open_with_code(folder, head, _ask_code())
    else:
        path = takeover.find_reader_file(folder, head)
        key = unlock_with(path, passphrase_file=passphrase_file, prompt=ask)
    takeover.extract_copy(folder, key, target)
    return [f"{target}: has personal data in clear text; delete it when you are done"]


def _ask_code() -> str:
    return ask("Recovery code: ")


def _choose_passphrase(file: Path | None) -> bytes:
    from gridpact.node.signer.keyfile import find_passphrase

    passphrase = find_passphrase("", file, None)
    return ask_twice("New passphrase: ").encode() if passphrase is None else passphrase
