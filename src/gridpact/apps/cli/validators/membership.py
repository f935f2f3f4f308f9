"""`join` and `admit`: set up the folder of a validator that founds or joins a network."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from gridpact.consensus.engines import REPLICA_ENGINES
from gridpact.core.errors import InputError, Problem

ENGINE = "pbft"
"""Default engine, chosen so that a network's founders need not trust each other."""


_WITHOUT_SEATS = "Networks without seats"


def join(
    command: typer.Context,
    home: Annotated[
        Path, typer.Argument(help="Folder from `community candidate`, or a folder to create.")
    ],
    name: Annotated[
        str | None,
        typer.Option(
            help="Name of the validator, unique in the network.", rich_help_panel=_WITHOUT_SEATS
        ),
    ] = None,
    port: Annotated[
        int | None,
        typer.Option(
            help="Port on which other validators connect to it.", rich_help_panel=_WITHOUT_SEATS
        ),
    ] = None,
    output: Annotated[
        Path | None,
        typer.Option(
            "--output",
            "-o",
            help="Introduction file to write, which the other operators pass to `admit`.",
            rich_help_panel=_WITHOUT_SEATS,
        ),
    ] = None,
    like: Annotated[
        Path | None,
        typer.Option(help="Folder with a validator's genesis.json, node.json and seats.json."),
    ] = None,
    genesis: Annotated[Path | None, typer.Option(help="Genesis file of the network.")] = None,
    engine: Annotated[
        str,
        typer.Option(
            help=f"Consensus engine of a new network: {', '.join(REPLICA_ENGINES)}.",
            rich_help_panel=_WITHOUT_SEATS,
        ),
    ] = ENGINE,
    host: Annotated[
        str,
        typer.Option(
            help="Host name or address at which other validators reach it.",
            rich_help_panel=_WITHOUT_SEATS,
        ),
    ] = "127.0.0.1",
) -> None:
    """Complete the folder of a validator that founds or joins a network.

    A folder from `community candidate` needs only --genesis, and --like once founders have left.
    For a network without seats, this creates the keys and a file for `admit`.

    Example: `gridpact join stadtwerk --genesis genesis.json`
    """
    from gridpact.node.candidacy import CANDIDATE
    from gridpact.node.replica import make_founder, make_newcomer, write_member
    from gridpact.node.replica.folders import GENESIS, read_genesis

    source = genesis or (like / GENESIS if like else None)
    if source is not None and ((home / CANDIDATE).is_file() or read_genesis(source).seats):
        _join_with_seat(command, home, source, like)
        return
    if name is None or port is None or output is None:
        text = (
            "give --genesis and a folder from `gridpact community candidate`; a network without "
            "seats needs --name, --port and --output instead of that folder"
        )
        raise InputError([Problem("join", text)])
    if like is not None and genesis is None:
        member = make_newcomer(home, like, name, host, port)
    elif genesis is not None and like is None:
        member = make_founder(home, genesis, engine, name, host, port)
    else:
        text = "give either --like to join a running network or --genesis to found one"
        raise InputError([Problem("join", text)])
    write_member(output, member)
    typer.echo(f"{output}: for the operator of each validator: `gridpact admit FOLDER {output}`")
    typer.echo(f"{home}: then start it: `gridpact node {home}`")


def _join_with_seat(command: typer.Context, home: Path, genesis: Path, like: Path | None) -> None:
    from gridpact.ledger.app.genesis_files import genesis_hash
    from gridpact.node.candidacy import CANDIDATE, join_network
    from gridpact.node.replica.folders import read_genesis

    problems = [
        Problem(f"--{option}", "was chosen with `gridpact community candidate`; leave it out")
        for option in ("name", "port", "output", "engine", "host")
        if (source := command.get_parameter_source(option)) and source.name != "DEFAULT"
    ]
    if problems and (home / CANDIDATE).is_file():
        raise InputError(problems)
    is_founder = join_network(home, genesis, like)
    chain = genesis_hash(read_genesis(genesis)).hex()
    typer.echo(f"chain {chain}: compare it with the other validators")
    if not is_founder:
        typer.echo(f"{home}: is no founder, so it takes part once a proposal has admitted it")
    typer.echo(f"{home}: start it with `gridpact node {home}`")


def admit(
    home: Annotated[
        Path, typer.Argument(help="Folder of the existing validator, which may be running.")
    ],
    newcomer: Annotated[Path, typer.Argument(help="Introduction file written by `gridpact join`.")],
) -> None:
    """Add a peer to a validator of a network without seats, without a restart.

    Other networks admit validators with `gridpact proposal new --admit`.

    Example: `gridpact admit out/devnet/validator-1 val-5.json`
    """
    from gridpact.node import replica
    from gridpact.node.replica.folders import GENESIS, read_genesis
    from gridpact.node.replica.newcomers import check_admits

    check_admits(home)
    member = replica.read_member(newcomer)
    replica.admit(home, member)
    typer.echo(f"{home}: knows {member.name} at {member.host}:{member.port}")
    if all(founder.party != member.name for founder in read_genesis(home / GENESIS).validators):
        text = f"! {member.name} has no seat, but will receive every order and reading"
        typer.echo(text, err=True)
