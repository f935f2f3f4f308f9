"""`join` and `admit`: add a validator to a running network."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from gridpact.consensus.engines import REPLICA_ENGINES
from gridpact.core.errors import InputError, Problem

ENGINE = "pbft"
"""Default engine, chosen so that a network's founders need not trust each other."""


def join(
    home: Annotated[Path, typer.Argument(help="Folder to make, for the new validator.")],
    name: Annotated[str, typer.Option(help="That no validator there has.")],
    port: Annotated[int, typer.Option(help="On which the others reach it.")],
    output: Annotated[
        Path, typer.Option("--output", "-o", help="File for the operators of the others.")
    ],
    like: Annotated[
        Path | None,
        typer.Option(help="Folder with node.json and genesis.json of a validator there."),
    ] = None,
    genesis: Annotated[
        Path | None,
        typer.Option(help="In place of --like: the genesis file of a network that begins."),
    ] = None,
    engine: Annotated[
        str, typer.Option(help=f"With --genesis: {', '.join(REPLICA_ENGINES)}.")
    ] = ENGINE,
    host: Annotated[
        str, typer.Option(help="Where the others reach it: a name or an address.")
    ] = "127.0.0.1",
) -> None:
    """Make a validator with keys of its own, and the file that introduces it to the others.

    It joins a network that runs, or founds one with others who do the same.

    Example: `gridpact join val-5 --like val-1 --name val-5 --port 7105 -o val-5.json`
    """
    from gridpact.node.replica import make_founder, make_newcomer, write_member

    if like is not None and genesis is None:
        member = make_newcomer(home, like, name, host, port)
    elif genesis is not None and like is None:
        member = make_founder(home, genesis, engine, name, host, port)
    else:
        text = "give --like for a network that runs, or --genesis for one that begins"
        raise InputError([Problem("join", text)])
    write_member(output, member)
    typer.echo(f"{output}: for the operator of each validator: `gridpact admit FOLDER {output}`")
    typer.echo(f"{home}: then start it: `gridpact node {home}`")


def admit(
    home: Annotated[Path, typer.Argument(help="Folder of a validator; it may run.")],
    newcomer: Annotated[Path, typer.Argument(help="File that `gridpact join` wrote.")],
) -> None:
    """Let a validator know one that joins; nobody restarts.

    Example: `gridpact admit out/devnet/validator-1 val-5.json`
    """
    from gridpact.node.replica import admit as admit_member
    from gridpact.node.replica import read_member

    member = read_member(newcomer)
    admit_member(home, member)
    typer.echo(f"{home}: knows {member.name} at {member.host}:{member.port}")
