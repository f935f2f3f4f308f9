"""`node`, `signer` and `load-test`: run a validator, manage its keys, and load-test a network."""

import asyncio
import getpass
import os
import re
from collections.abc import Coroutine
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.apps.cli.proofs.statement_text import plain
from gridpact.consensus.engines import REPLICA_ENGINES
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_bytes

if TYPE_CHECKING:
    from gridpact.node.rpc import RemoteEngine

CONNECT_TIMEOUT_S = 10.0

signer = typer.Typer(
    name="signer", help="Manage a validator's signing key and double-sign protection."
)


def node(
    home: Annotated[Path, typer.Argument(help="Folder of a trading community or a validator.")],
) -> None:
    """Run a market's duties and agents, or a validator, until it is stopped.

    It reads passphrases from GRIDPACT_PASSPHRASE or a prompt, and logs to standard error. With
    GRIDPACT_METRICS set to PORT or HOST:PORT, a validator serves /metrics and /health there. See
    `gridpact manual serving` and `gridpact manual validators`.

    Example: `gridpact node sonnfeld`, `gridpact node out/devnet/validator-1`
    """
    from gridpact.node.candidacy import require_joined
    from gridpact.node.duty_key import has_duties

    require_joined(home)
    metrics = os.environ.get("GRIDPACT_METRICS")
    address = _parse_address(metrics) if metrics else None
    if has_duties(home):
        from gridpact.apps.cli.validators.duties import run_node

        run_node(home, address)
        return
    if not (home / "node.json").is_file():
        text = "contains neither a validator (node.json) nor a trading community"
        raise InputError([Problem(str(home), text)])
    from gridpact.node.devnet import serve_home
    from gridpact.node.runtime.logs import log_as_json

    log_as_json()
    asyncio.run(serve_home(home, metrics=address))


def _parse_address(text: str) -> tuple[str, int]:
    match = re.fullmatch(r"(?:([0-9A-Za-z_-]{1,63}(?:\.[0-9A-Za-z_-]{1,63})*):)?([0-9]{1,5})", text)
    if match is None or not 0 < int(match[2]) < 2**16:
        problem = f"{text!r} is not an address; give a port such as 9464, or 10.0.0.2:9464"
        raise InputError([Problem("GRIDPACT_METRICS", problem)])
    return match[1] or "127.0.0.1", int(match[2])


def alerts() -> None:
    """Print Prometheus alert rules for validators that run with GRIDPACT_METRICS.

    `gridpact manual runbook` says what to do about each alert.

    Example: `gridpact validator alerts > gridpact-alerts.yml`
    """
    from importlib.resources import files

    typer.echo((files("gridpact") / "data" / "alerts.yml").read_text("utf-8"), nl=False)


def load(
    network: Annotated[
        Path, typer.Argument(help="Folder of a network that `validator devnet` runs.")
    ] = Path("out/devnet"),
    orders: Annotated[int, typer.Option(min=1, help="Number of orders to submit.")] = 20_000,
    clients: Annotated[
        int, typer.Option(min=1, max=1_000, help="Number of concurrent clients.")
    ] = 4,
    batch: Annotated[
        int, typer.Option(min=1, max=10_000, help="Orders that each client submits at a time.")
    ] = 250,
    as_json: Json = False,
) -> None:
    """Load-test a running network with signed orders, and report throughput and commit latency.

    Example: `gridpact lab load-test out/devnet --orders 50000`
    """
    from gridpact.lab.load import find_network, put_load, workload_of
    from gridpact.node.client.outages import await_node

    devnet = find_network(network)
    home, *others = devnet.homes.values()

    async def run() -> dict[str, object]:
        from gridpact.node.rpc import RemoteEngine

        engine = await _connect_with_timeout(RemoteEngine.connect(devnet.sockets), network)
        try:
            workload = await await_node(
                home, workload_of(devnet, engine), submits=True, others=others
            )
            if workload.room() < orders:
                text = (
                    f"this network has capacity for {workload.room()} more orders, not {orders}; "
                    "create a new one"
                )
                raise InputError([Problem("--orders", text)])
            test = put_load(engine, workload.orders(orders), clients=clients, batch=batch)
            result = await await_node(home, test, submits=True, others=others)
        finally:
            await engine.close()
        return {
            "accepted": result.accepted,
            "refused": result.refused,
            "seconds": round(result.seconds, 3),
            "orders_per_s": round(result.per_s, 1),
            "latency_p50_ms": round(result.latency_ms(50), 2),
            "latency_p99_ms": round(result.latency_ms(99), 2),
        }

    figures = asyncio.run(run())
    if as_json:
        print_json(figures)
        return
    for name, value in figures.items():
        typer.echo(f"{name:<16} {value:>12,}")


async def _connect_with_timeout(
    connecting: Coroutine[Any, Any, RemoteEngine], network: Path
) -> RemoteEngine:
    try:
        return await asyncio.wait_for(connecting, CONNECT_TIMEOUT_S)
    except TimeoutError as error:
        text = f"no validator answers; start them with `gridpact validator devnet --out {network}`"
        raise InputError([Problem(str(network), text)]) from error


@signer.command()
def allow(
    home: Annotated[Path, typer.Argument(help="Folder of the restored validator.")],
) -> None:
    """Allow a validator that was restored from an older backup to take part again.

    It first catches up with everything that it confirmed before, unless the others cannot commit
    without it. Do this only if no other copy of the validator is running.

    Example: `gridpact validator signer allow out/devnet/validator-2`
    """
    from gridpact.node.signer import allow as allow_signer
    from gridpact.node.signer import show as show_signer

    folder = _signer_folder(home)
    first, second = allow_signer(folder).reach
    # (term, height) of our replicas, (height, round) of CometBFT
    height = second if show_signer(folder).settings.kind in REPLICA_ENGINES else first
    typer.echo(f"allowed: it votes again once its log has reached height {height}")


@signer.command()
def show(
    home: Annotated[Path, typer.Argument(help="Folder of a validator.")],
    as_json: Json = False,
) -> None:
    """Show a validator's public key and the last position that it signed.

    Example: `gridpact validator signer show out/devnet/validator-2`
    """
    from gridpact.node.guard.report import read_report
    from gridpact.node.signer import show as show_signer

    shown = show_signer(_signer_folder(home))
    facts = {
        "name": shown.settings.name,
        "kind": shown.settings.kind,
        "public_key": shown.public.hex(),
        "position": plain(shown.position),
        "behind": plain(shown.behind),
        "allowed": plain(shown.allowed),
        "silent": read_report(_signer_folder(home)).silence or None,
    }
    if as_json:
        print_json(facts)
        return
    for name, value in facts.items():
        typer.echo(f"{name:<12} {'no' if value is None else value}")


@signer.command()
def passphrase(
    home: Annotated[Path, typer.Argument(help="Folder of a stopped validator.")],
) -> None:
    """Set or change the passphrase that encrypts a validator's key.

    The validator reads it from GRIDPACT_PASSPHRASE or from a file; see `gridpact manual
    keys`.

    Example: `gridpact validator signer passphrase out/devnet/validator-2`
    """
    from gridpact.node.signer import reseal

    reseal(_signer_folder(home), lambda question: getpass.getpass(f"{question}: "))
    typer.echo("sealed")


@signer.command()
def rotate(
    home: Annotated[Path, typer.Argument(help="Folder of a validator.")],
    out: Annotated[
        Path, typer.Option("-o", "--out", help="Statement file to write in a fixed validator set.")
    ] = Path("rotation.json"),
    again: Annotated[
        bool,
        typer.Option("--again", help="Write the statement of the last rotation once more."),
    ] = False,
) -> None:
    """Replace a validator's signing key. It keeps its name, its seat and its roles.

    Run it once while the validator is running. If the ledger does not carry the keys, it
    writes a statement, which every validator, this one last, passes to
    `gridpact validator signer accept`. See `gridpact manual keys`.

    Example: `gridpact validator signer rotate stadtwerk`
    """
    import msgspec

    from gridpact.apps.cli.office.commands import ask
    from gridpact.core.output_files import write_output
    from gridpact.node.candidacy import require_joined
    from gridpact.node.signer.folder import endorse_successor, read_settings
    from gridpact.node.signer.keyfile import find_passphrase, is_sealed, key_path
    from gridpact.operations.key_rotation import has_key_on_ledger, rotate_signing_key

    folder = _signer_folder(home)
    home = home if folder != home else home.resolve().parent
    require_joined(home)
    settings = read_settings(folder)
    is_on_ledger = folder.name == "signer" and has_key_on_ledger(home)
    if not is_on_ledger and settings.kind not in REPLICA_ENGINES:
        text = "its CometBFT genesis fixes its key; only a validator with a seat can rotate it"
        raise InputError([Problem(str(home), text)])
    if again and (is_on_ledger or settings.key == 1):
        raise InputError([Problem("--again", f"{home} has no statement to repeat; omit it")])
    path = key_path(folder, settings.key)
    secret = find_passphrase(str(path), None, ask) if is_sealed(path) else None
    if is_on_ledger:
        if settings.kind not in ("pbft", "cometbft"):
            # Scripts from before rules 9 pass this file to `signer accept`.
            statement = endorse_successor(folder, settings.key, secret)
            write_output(out, msgspec.json.encode(statement) + b"\n")
        key = rotate_signing_key(home, secret)
        typer.echo(f"{settings.name} now signs with {key.hex()}; its old key is erased")
        return
    rotation = endorse_successor(folder, settings.key - 1 if again else settings.key, secret)
    write_output(out, msgspec.json.encode(rotation) + b"\n")
    typer.echo(f"{out}: key {rotation.number} is {rotation.new_public.hex()}")
    typer.echo(
        f"each validator, this one last, runs `gridpact validator signer accept FOLDER {out}`"
    )


@signer.command()
def accept(
    home: Annotated[Path, typer.Argument(help="Folder of a stopped validator.")],
    statement: Annotated[
        Path, typer.Argument(help="Statement written by `gridpact validator signer rotate`.")
    ],
) -> None:
    """Accept a validator's new key in a fixed validator set, effective from the next start.

    Example: `gridpact validator signer accept out/devnet/validator-1 rotation.json`
    """
    import msgspec

    from gridpact.node.replica import accept_rotation
    from gridpact.node.signer import Rotation

    try:
        rotation = msgspec.json.decode(read_bytes(statement), type=Rotation)
    except (OSError, msgspec.MsgspecError) as error:
        raise InputError(
            [Problem(str(statement), f"is not a key rotation statement: {error}")]
        ) from error
    typer.echo(f"{home}: accepted the new key of {accept_rotation(home, rotation)}")


def _signer_folder(home: Path) -> Path:
    return home / "signer" if (home / "signer").is_dir() else home
