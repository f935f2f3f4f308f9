"""`community advance`: move the clock of a stepped rehearsal."""

from datetime import datetime
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, Passphrase
from gridpact.apps.cli.office.final_copy import copy_afterwards


def advance(
    command: typer.Context,
    folder: Folder,
    until: Annotated[
        datetime,
        typer.Argument(
            formats=["%Y-%m-%d", "%Y-%m-%dT%H:%M"],
            metavar="DAY",
            help="Stop when this day begins in market time, or at a time such as 2026-11-02T12:00.",
        ),
    ],
    passphrase_file: Passphrase = None,
) -> None:
    """Advance a stepped rehearsal's clock to a day, and do all market work that falls due.

    Example: `gridpact community advance sonnfeld 2026-12-01`
    """
    from gridpact.apps.cli.validators.duties import advance_rehearsal

    command.with_resource(copy_afterwards(folder))
    for line in advance_rehearsal(folder, until, passphrase_file):
        typer.echo(line)
