"""`community send`: documents to members, by e-mail."""

from __future__ import annotations

import os
from collections import defaultdict
from datetime import datetime
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import DryRun, Folder, open_office

PASSWORD = "GRIDPACT_MAIL_PASSWORD"  # noqa: S105 (the name of a variable)
PASSWORD_HELP = f"File with the password of the e-mail account. Default: {PASSWORD}."


def send(
    command: typer.Context,
    folder: Folder,
    period: Annotated[str, typer.Argument(help="Billing period, such as 2026-11.")],
    again: Annotated[
        list[str] | None, typer.Option(help="Number of a document to send again. Repeatable.")
    ] = None,
    password_file: Annotated[Path | None, typer.Option(help=PASSWORD_HELP)] = None,
    dry_run: DryRun = False,
) -> None:
    """E-mail a period's invoices and credit notes, and list those that must be printed.

    Each document is sent only once, unless you name it with --again.

    Example: `gridpact community send sonnfeld 2026-11 --password-file mail.txt`
    """
    from gridpact.community.office import SETTINGS
    from gridpact.community.periods.mail import Letter, letters_of, send_letters
    from gridpact.core.text.amounts import counted

    office = open_office(folder, command)
    letters = letters_of(office, period, again or ())
    mailed = [letter for letter in letters if letter.documents and letter.address]
    for letter in letters:
        for number in letter.unanswered:
            text = "the mail server did not confirm it; ask the member, and if it is missing add"
            typer.echo(f"! {number} to {letter.name}: {text} --again {number}")
        if letter.documents and not letter.address:
            typer.echo(
                f"print for {letter.name}, who has no valid e-mail address: {letter.numbers}"
            )
    if dry_run:
        for letter in mailed:
            typer.echo(f"would go to {letter.name}, {letter.address}: {letter.numbers}")
        return
    password = mail_password(password_file)
    now, failures = datetime.now().astimezone(), defaultdict[str, list[Letter]](list)
    for letter, error in send_letters(office, period, mailed, password, now) if mailed else ():
        if error:
            failures[error].append(letter)
        else:
            typer.echo(f"sent to {letter.name}: {letter.numbers}")
    for error, failed in failures.items():
        if len(failed) == len(mailed) > 1:
            typer.echo(f"! not sent to anybody, {error}; see [mail] in {SETTINGS}")
        else:
            names = ", ".join(letter.name for letter in failed)
            numbers = ", ".join(letter.numbers for letter in failed)
            typer.echo(f"! not sent to {names}, {error}: {numbers}")
    typer.echo(f"{counted(len(mailed) - sum(map(len, failures.values())), 'message')} sent")
    if failures:
        raise typer.Exit(1)


def mail_password(file: Path | None) -> str:
    """Return the password of the e-mail account, or an empty text without one."""
    from gridpact.core.files import read_text

    if file is None:
        return os.environ.get(PASSWORD, "")
    return read_text(file).rstrip("\r\n")
