"""`parent`: found a parent chain, ask it to admit a community, and list its communities."""

import shlex
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.trading.market_options import Engine, Host, LocalValidators, Port
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.core.errors import InputError, Problem

parent = typer.Typer(
    name="parent",
    no_args_is_help=True,
    help="Found a parent chain, on which communities anchor their blocks, or apply to one.",
)


@parent.command()
def init(
    folder: Annotated[Path, typer.Argument(help="Folder to create for your validator.")],
    validator: Annotated[
        list[Path] | None,
        typer.Option(metavar="FILE", help="A partner validator's file from `community candidate`."),
    ] = None,
    local_validators: LocalValidators = None,
    engine: Engine = None,
    host: Host = "127.0.0.1",
    port: Port = 7101,
) -> None:
    """Found a parent chain. Without partner validators, this computer keeps it alone.

    Example: `gridpact ledger parent init region --local-validators 4`
    """
    from gridpact.community.actions.governance.parent_chain import create_parent_chain
    from gridpact.community.trading.validators import Consortium, locate_local_validators
    from gridpact.ledger.app.genesis_files import genesis_hash
    from gridpact.node.candidacy import read_candidate

    candidates = [read_candidate(path) for path in validator or ()]
    default = candidates[0].engine if candidates else "pbft" if local_validators else "embedded"
    consortium = Consortium(engine or default, candidates, (local_validators or 1) - 1, host, port)
    genesis = create_parent_chain(folder, consortium)
    typer.echo(f"parent chain {genesis_hash(genesis).hex()}")
    for partner in candidates:
        fingerprint = partner.to_admission().compute_fingerprint()
        typer.echo(f"  {partner.name} at {partner.host}:{partner.port}, fingerprint {fingerprint}")
    if candidates:
        typer.echo(f"send {folder / 'genesis.json'} to the partner validators")
        typer.echo("each runs `gridpact community join FOLDER --genesis genesis.json`")
    homes = [folder] if genesis.seats else []
    if local_validators:
        partners = locate_local_validators(folder if folder.name else folder.resolve())
        homes += [partners / seat.name for seat in genesis.seats[1:]]
    typer.echo("start it, with the web app whose address communities set as `parent`:")
    for command, home in (*(("node", home) for home in homes), ("serve", folder)):
        typer.echo("  " + shlex.join(["gridpact", command, str(home)]))


@parent.command()
def request(
    folder: Annotated[Path, typer.Argument(help="Folder of a community that has set `parent`.")],
    output: Annotated[
        Path, typer.Option("--output", "-o", help="Public file for the parent's validators.")
    ],
    name: Annotated[
        str, typer.Option(help="The community's name on the parent chain; needed the first time.")
    ] = "",
    discard_anchors: Annotated[
        bool,
        typer.Option(
            "--discard-anchors", help="Ask to discard the anchors that a restored ledger has lost."
        ),
    ] = False,
    new_key: Annotated[
        bool, typer.Option("--new-key", help="Replace the key that signs the anchors.")
    ] = False,
) -> None:
    """Write the request with which a parent chain admits a community.

    A new request is needed after a restore, a takeover or a move.

    Example: `gridpact ledger parent request sonnfeld --name sonnfeld -o sonnfeld.request`
    """
    from gridpact.community.actions.governance.anchoring import build_request
    from gridpact.community.governance.child_requests import write_request

    change = build_request(folder, name, discards=discard_anchors, replaces_key=new_key)
    write_request(output, change)
    typer.echo(f"{output}: send it to a validator of the parent chain")
    typer.echo("it runs `gridpact validator proposal new FOLDER --admit-community FILE`")
    fingerprint = change.compute_fingerprint()
    typer.echo(f"fingerprint, which the validators compare before they approve: {fingerprint}")


@parent.command("list")
def list_(
    folder: Annotated[Path, typer.Argument(help="Folder of a validator of the parent chain.")],
    as_json: Json = False,
) -> None:
    """List a parent chain's communities, with their ledgers and latest anchors.

    Example: `gridpact ledger parent list region`
    """
    from gridpact.apps.cli.proofs.audit import ledger_folder
    from gridpact.ledger.anchoring.communities import is_parent_chain
    from gridpact.node.candidacy import require_started
    from gridpact.node.verification.anchor_history import summarize_ledgers
    from gridpact.operations.view import read_ledger

    require_started(folder)
    with read_ledger(ledger_folder(folder)) as view:
        if not is_parent_chain(view.genesis):
            raise InputError(
                [Problem(str(folder), "is not a folder of `gridpact ledger parent init`")]
            )
        ledgers = list(summarize_ledgers(view.store))
    if as_json:
        rows = [
            {
                "community": row.community,
                "active": row.is_active,
                "chain": row.chain.hex(),
                "anchors": row.anchors,
                "height": row.latest.height if row.latest else 0,
                "time_s": row.latest.time_s if row.latest else None,
                "restores": row.restores,
            }
            for row in ledgers
        ]
        print_json({"ledgers": rows})
        return
    if not ledgers:
        typer.echo(
            "no communities; `gridpact validator proposal new --admit-community FILE` admits one"
        )
    for row in ledgers:
        latest = row.latest
        facts = [f"block {latest.height} anchored on {latest.time}" if latest else "no anchor"]
        facts += [f"once restored to block {height}" for height in row.restores]
        facts += [] if row.is_active else ["expelled"]
        typer.echo(f"{row.community}, ledger {row.chain.hex()[:16]}: {'; '.join(facts)}")
