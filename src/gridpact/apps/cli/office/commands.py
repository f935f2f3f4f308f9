"""The options of the `community` commands, and their access to a folder and its key."""

import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.final_copy import copy_afterwards
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Sequence
    from contextlib import AbstractContextManager

    from gridpact.community.findings import Finding
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey

Folder = Annotated[Path, typer.Argument(help="Folder of the community.")]


def _check_passphrase_file(path: Path | None) -> Path | None:
    """Reject an unusable passphrase file before the command prints or changes anything."""
    from gridpact.node.signer.keyfile import find_passphrase

    if path is not None and (path.is_file() or not path.exists()):  # a pipe is read only once
        find_passphrase("", path, None)
    return path


Passphrase = Annotated[
    Path | None,
    typer.Option(
        help="File with the passphrase of the office's key. Default: GRIDPACT_PASSPHRASE, or a "
        "prompt.",
        callback=_check_passphrase_file,
    ),
]
DryRun = Annotated[
    bool, typer.Option("--dry-run", help="Show the result without changing anything.")
]
SharingKey = Annotated[
    str,
    typer.Option(
        help="Allocation key for shared energy: dynamic (by consumption), static (by fixed "
        "shares) or static-then-dynamic."
    ),
]
FileForm = Annotated[
    list[str] | None,
    typer.Option(
        "--set",
        metavar="KEY=VALUE",
        help="Format detail that the files do not state, such as unit=wh.",
    ),
]
DRY_RUN = "a dry run: nothing is written"


def open_office(
    folder: Path,
    command: typer.Context | None = None,
    *,
    may_lack_members: bool = False,
    reported: Sequence[Finding] = (),
) -> Office:
    """Read a community. With a `command`, lock it until that has ended, and then copy it.

    Args:
        reported: as for `copy_afterwards`.
    """
    from gridpact.community.office import SETTINGS, Office

    if command is not None and (folder / SETTINGS).is_file():
        command.with_resource(copy_afterwards(folder, reported))
        command.with_resource(lock_office(folder))
    return Office.open(folder, may_lack_members=may_lack_members)


def lock_office(folder: Path) -> AbstractContextManager[None]:
    """Return the lock of a community's folder, which says so if it has to wait."""
    from gridpact.community.folder_lock import lock_folder

    waiting = "waiting for another program that is changing this community"
    return lock_folder(folder, lambda: typer.echo(waiting, err=True))


def open_key(office: Office, passphrase_file: Path | None) -> SigningKey:
    """Open the office's key with its passphrase, which is asked for unless a file has it."""
    return unlock_office_key(office.folder, passphrase_file)


def unlock_office_key(folder: Path, passphrase_file: Path | None) -> SigningKey:
    """Open the office's key as `open_key` does, without reading the community's records."""
    from gridpact.community.actions.backups.office_key import check_key
    from gridpact.community.office import KEY, command_line
    from gridpact.node.signer.keyfile import unlock_with

    check_key(folder)
    try:
        return unlock_with(folder / KEY, passphrase_file=passphrase_file, prompt=ask)
    except InputError as error:
        text = f"if it is lost: {command_line('key', folder, '--recover')}"
        raise InputError([*error.problems, Problem("passphrase", text)]) from error


def key_for_pages(folder: Path, passphrase_file: Path | None) -> SigningKey | None:
    """Unlock the office's key for the web app, or return None if no passphrase is available.

    Without the key, the office's pages are read-only.
    """
    from gridpact.community.office import KEY
    from gridpact.node.signer.keyfile import PASSPHRASE, is_sealed, read_credential

    office = open_office(folder)
    given = passphrase_file is not None or PASSPHRASE in os.environ
    if given or sys.stdin.isatty() or not is_sealed(folder / KEY):
        return open_key(office, passphrase_file)
    if read_credential() is not None:
        try:
            return open_key(office, None)
        except InputError as error:
            # The office may have changed its passphrase, which must not take the site down.
            typer.echo(f"! {error.problems[0]}")
            typer.echo(f"Run `gridpact server add {folder.name} --store-passphrase`.")
    typer.echo("Without a passphrase the office's pages are read-only; give --passphrase-file.")
    typer.echo("The office can also sign in and enter the passphrase in the browser.")
    return None


def print_recovery_code(folder: Path, code: str) -> None:
    """Print a recovery code."""
    from gridpact.community.office import command_line

    typer.echo(f"recovery code: {code}\nWrite it down, and keep it elsewhere. It replaces a lost")
    typer.echo(f"passphrase: {command_line('key', folder, '--recover')}")


def ask(text: str) -> str:
    """Prompt for a secret on the terminal.

    Raises:
        InputError: there is no terminal, as when a timer starts the command.
    """
    try:
        return str(typer.prompt(text, hide_input=True, prompt_suffix=""))
    except typer.Abort as error:
        if sys.stdin.isatty():
            raise
        message = (
            "cannot prompt without a terminal; set GRIDPACT_PASSPHRASE, or give --passphrase-file "
            "if the command has that option"
        )
        raise InputError([Problem(text.strip(" :"), message)]) from error


def ask_twice(text: str) -> str:
    """Prompt for a new passphrase and its confirmation."""
    return str(typer.prompt(text, hide_input=True, confirmation_prompt="Again: ", prompt_suffix=""))
