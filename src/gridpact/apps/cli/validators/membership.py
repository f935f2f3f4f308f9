"""`join` and `admit`: add a validator to a network whose genesis file has no seats."""

from pathlib import Path
from typing import Annotated

import typer

from gridpact.consensus.engines import REPLICA_ENGINES
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import PROOF_BYTES_MAX
from gridpact.core.output_files import replace_file

ENGINE = "pbft"
"""Default engine, chosen so that a network's founders need not trust each other."""


def join(
    home: Annotated[Path, typer.Argument(help="Folder to create for the new validator.")],
    name: Annotated[str, typer.Option(help="Name of the validator, unique in the network.")],
    port: Annotated[int, typer.Option(help="Port on which other validators connect to it.")],
    output: Annotated[
        Path,
        typer.Option(
            "--output",
            "-o",
            help="Introduction file to write, which the other administrators pass to `validator "
            "admit`.",
        ),
    ],
    like: Annotated[
        Path | None,
        typer.Option(help="Folder with the node.json and genesis.json of an existing validator."),
    ] = None,
    genesis: Annotated[
        Path | None,
        typer.Option(help="Genesis file of a new network, instead of --like."),
    ] = None,
    engine: Annotated[
        str, typer.Option(help=f"Consensus engine of a new network: {', '.join(REPLICA_ENGINES)}.")
    ] = ENGINE,
    host: Annotated[
        str, typer.Option(help="Host name or address at which other validators reach it.")
    ] = "127.0.0.1",
) -> None:
    """Create a validator with its own keys, and a file that introduces it to the others.

    Use --like to join a running network, or --genesis to found one with other validators.

    Example: `gridpact validator join val-5 --like val-1 --name val-5 --port 7105 -o val-5.json`
    """
    from gridpact.node.membership.layout import GENESIS
    from gridpact.node.replica import make_founder, make_newcomer, write_member
    from gridpact.node.replica.folders import read_genesis

    source = genesis or (like and like / GENESIS)
    if source and read_genesis(source, PROOF_BYTES_MAX).seats:
        text = (
            "belongs to a network that admits validators by proposal; "
            "use `gridpact community candidate` and `gridpact community join`"
        )
        raise InputError([Problem(str(source), text)])
    if like is not None and genesis is None:
        member = make_newcomer(home, like, name, host, port)
    elif genesis is not None and like is None:
        member = make_founder(home, genesis, engine, name, host, port)
    else:
        text = "give either --like to join a running network or --genesis to found one"
        raise InputError([Problem("join", text)])
    with replace_file(output):
        write_member(output, member)
    typer.echo(
        f"each validator's administrator now runs `gridpact validator admit FOLDER {output}`"
    )
    typer.echo(f"then start the new validator with `gridpact node {home}`")


def admit(
    home: Annotated[
        Path, typer.Argument(help="Folder of the existing validator, which may be running.")
    ],
    newcomer: Annotated[
        Path, typer.Argument(help="Introduction file written by `gridpact validator join`.")
    ],
) -> None:
    """Add a peer to a validator of a network without seats, without a restart.

    Other networks admit validators with `gridpact validator proposal new --admit`.

    Example: `gridpact validator admit out/devnet/validator-1 val-5.json`
    """
    from gridpact.node import replica
    from gridpact.node.membership.layout import GENESIS
    from gridpact.node.replica.folders import read_genesis
    from gridpact.node.replica.newcomers import check_admits

    check_admits(home)
    member = replica.read_member(newcomer)
    replica.admit(home, member)
    typer.echo(f"{home}: added the peer {member.name} at {member.host}:{member.port}")
    if all(founder.party != member.name for founder in read_genesis(home / GENESIS).validators):
        text = f"! {member.name} has no seat, but will receive every order and reading"
        typer.echo(text, err=True)
