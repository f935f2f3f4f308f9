"""`community backup`: a copy of everything, with which a community goes on."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import Folder


def backup(
    folder: Folder,
    target: Annotated[Path, typer.Argument(help="Where backups lie, a folder for each.")],
    thin: Annotated[
        bool,
        typer.Option(
            "--thin", help="Remove earlier ones but the last of 7 days, 4 weeks and 12 months."
        ),
    ] = False,
) -> None:
    """Copy the whole folder, also while commands and `gridpact serve` run, and check the copy.

    To restore it, stop `gridpact serve` and put the copy in the folder's place.

    Example: `gridpact community backup sonnfeld /media/usb`
    """
    from gridpact.community.backup import back_up, thin_out

    copy, height = back_up(folder, target, datetime.now().astimezone())
    typer.echo(f"{copy}: whole, with a sound ledger of {height} blocks")
    for path in thin_out(folder, target) if thin else []:
        typer.echo(f"removed: {path}")
