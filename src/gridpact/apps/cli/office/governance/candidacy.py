"""`community candidate` and `community join`: set up the folder of a partner validator."""

import os
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.apps.server import MANAGED
from gridpact.core.files import PROOF_BYTES_MAX


def candidate(
    folder: Annotated[Path, typer.Argument(help="Folder to create for your validator.")],
    name: Annotated[str, typer.Option(help="Name of your validator, unique in the community.")],
    output: Annotated[
        Path, typer.Option("--output", "-o", help="Public file to write for the others.")
    ],
    host: Annotated[
        str, typer.Option(help="Host name or address at which the other validators reach it.")
    ] = "127.0.0.1",
    port: Annotated[
        int,
        typer.Option(
            min=1, max=65_535, help="Port on which they connect; CometBFT takes the next too."
        ),
    ] = 7101,
    engine: Annotated[str, typer.Option(help="Consensus engine of the network.")] = "pbft",
    replace: Annotated[
        bool,
        typer.Option(
            "--replace",
            help="Replace the lost or removed validator in this folder; other files are kept.",
        ),
    ] = False,
) -> None:
    """Create all keys of a validator, and the public file with which it applies for a seat.

    The file goes to `community init --validator`, or later to `validator proposal new --admit`. The
    private keys stay in the folder.

    Example: `gridpact community candidate node --name werk --host 10.0.0.2 -o werk.candidate`
    """
    from gridpact.community.trading.validators import create_candidate
    from gridpact.core.output_files import replace_file
    from gridpact.node.candidacy import read_candidate, write_candidate

    candidate = create_candidate(folder, name, engine, host, port, replace=replace)
    with replace_file(output):
        write_candidate(output, candidate)
    typer.echo(f"{output}: send it to the office, or to a validator of a running network")
    fingerprint = read_candidate(output).to_admission().compute_fingerprint()
    typer.echo(f"fingerprint, which the others compare before they approve: {fingerprint}")
    if MANAGED in os.environ:
        return
    typer.echo(
        f"with their genesis file, run `gridpact community join {folder} --genesis genesis.json`"
    )


def join(
    folder: Annotated[Path, typer.Argument(help="Folder from `community candidate`.")],
    genesis: Annotated[Path, typer.Option(help="Genesis file of the network.")],
    like: Annotated[
        Path | None,
        typer.Option(help="Folder with a validator's seats.json, needed once founders have left."),
    ] = None,
    as_json: Json = False,
) -> None:
    """Complete a candidate's folder with the genesis file of the network that it founds or joins.

    Example: `gridpact community join node --genesis genesis.json`
    """
    from gridpact.community.governance.carried_policy import describe_policy, encode_policy
    from gridpact.ledger.app.genesis_files import genesis_hash
    from gridpact.ledger.rules.witness import list_first_witnesses
    from gridpact.ledger.scores.elections import FIXED
    from gridpact.node.candidacy import CANDIDATE, join_network, read_candidate
    from gridpact.node.membership.layout import GENESIS
    from gridpact.node.replica.folders import read_genesis

    if (folder / CANDIDATE).is_file() and not (folder / GENESIS).exists():
        _reject_derived_genesis(read_candidate(folder / CANDIDATE).name, genesis)
    is_founder = join_network(folder, genesis, like)
    network = read_genesis(genesis, PROOF_BYTES_MAX)
    chain = genesis_hash(network).hex()
    if as_json:
        # A proposal may have changed the policy by the time that a newcomer joins.
        policy = encode_policy(network) if is_founder else None
        print_json({"chain": chain, "is_founder": is_founder, "policy": policy})
        return
    typer.echo(f"chain {chain}: compare it with the other validators")
    for line in describe_policy(network) if is_founder else ():
        typer.echo(line)
    if network.voting != FIXED:
        typer.echo("members decide on this validator's vote; see `gridpact manual elections`")
    # A proposal may have named another witness by the time that a newcomer joins.
    for witness in list_first_witnesses(network) if is_founder else ():
        if witness == read_candidate(folder / CANDIDATE).name:
            typer.echo("you are the witness: a day is billed once you have confirmed its readings")
            typer.echo(
                f"get the meter files from the grid operator, never from the office, and put them "
                f"into {folder / 'inbox'}; see `gridpact manual witness`"
            )
        else:
            typer.echo(
                f"{witness} is the witness, which confirms the readings; if it does not, you can "
                f"accept a day's readings with `gridpact validator approval approve {folder} DAY`"
            )
    if not is_founder:
        typer.echo(
            f"{folder}: not a founding validator; it takes part once a proposal has admitted it"
        )
    if MANAGED not in os.environ:
        typer.echo(f"{folder}: start it with `gridpact node {folder}`")


def _reject_derived_genesis(name: str, path: Path) -> None:
    """Keep an office from importing decisions that its founding partners have never seen."""
    from gridpact.core.errors import InputError, Problem
    from gridpact.ledger.policy.moves import is_agreed_successor
    from gridpact.node.replica.folders import read_genesis

    genesis = read_genesis(path, PROOF_BYTES_MAX)
    if is_agreed_successor(genesis) and any(seat.name == name for seat in genesis.seats):
        text = (
            f"claims that {name} has voted for a move, but this folder has never joined a network; "
            "do not use it, and ask to be admitted by proposal under a new name"
        )
        raise InputError([Problem(str(path), text)])
