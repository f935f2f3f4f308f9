"""`duty-key`: replace the key with which a node votes on proposals and runs the market."""

from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.final_copy import copy_afterwards
from gridpact.core.errors import InputError, Problem

duty_key = typer.Typer(
    name="duty-key",
    help="Replace the key with which a node votes on proposals and runs the market.",
    no_args_is_help=True,
)
Home = Annotated[Path, typer.Argument(help="Folder of a trading community or its validator.")]


@duty_key.command()
def rotate(command: typer.Context, home: Home) -> None:
    """Replace the duty key with a new one, while the node keeps running.

    Example: `gridpact validator duty-key rotate stadtwerk`
    """
    from gridpact.node.duty_key import DUTY_KEY, has_duties
    from gridpact.operations.duty_key_rotation import rotate_duty_key

    if not has_duties(home):
        text = f"has no {DUTY_KEY}; if it is lost, see `gridpact validator duty-key new {home}`"
        raise InputError([Problem(str(home), text)])
    command.with_resource(copy_afterwards(home))
    typer.echo(f"The ledger has the new duty key {rotate_duty_key(home).hex()}.")
    typer.echo(f"It has replaced {home / DUTY_KEY}. Earlier backups have the old key.")


@duty_key.command()
def new(command: typer.Context, home: Home) -> None:
    """Create a duty key in place of a lost or stolen one, for the other validators to approve.

    Example: `gridpact validator duty-key new stadtwerk`
    """
    from gridpact.operations.duty_key_rotation import prepare_duty_key

    command.with_resource(copy_afterwards(home))
    party, public_key = prepare_duty_key(home)
    typer.echo("The node installs the new key by itself once the validators have approved it.")
    typer.echo("Confirm it with them by telephone, and ask one of them to run:")
    typer.echo(f"gridpact validator proposal new FOLDER --replace-key {party}={public_key.hex()}")
