"""`market outsource`: delegate carbon tracing to untrusted providers, arbitrated on a ledger."""

from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import choose_numbered_folder, print_json, print_rows, progress_bar
from gridpact.consensus.engines import REPLICA_ENGINES
from gridpact.core.errors import InputError, Problem

ENGINES = ("embedded", *REPLICA_ENGINES)
FIRST_SEED = 1


def outsource(
    file: Annotated[
        str,
        typer.Argument(
            help="Power flow to trace: solved-flow JSON, pandapower JSON, a CSV folder, or a "
            "network such as csv:FOLDER or pgm:FILE."
        ),
    ],
    factor: Annotated[
        list[str] | None,
        typer.Option(
            help="Emission factor of a source, as ID=t/MWh or ID=technology. ID may also be import "
            "or generation. Repeatable."
        ),
    ] = None,
    providers: Annotated[
        str,
        typer.Option(
            help="Comma-separated behaviour of each simulated provider: honest, or one of the "
            "faults zeros, scaled, single and silent. The first two start the job."
        ),
    ] = "honest,honest,honest",
    mode: Annotated[
        str,
        typer.Option(
            help="Verification method: double (compare two providers) or residual (substitute the "
            "result into the equations)."
        ),
    ] = "double",
    substations: Annotated[
        int,
        typer.Option(help="Number of substations, each of which packages a part of the network."),
    ] = 2,
    chains: Annotated[
        bool, typer.Option("--chains", help="Give each substation its own child chain.")
    ] = False,
    engine: Annotated[
        str, typer.Option(help=f"Consensus engine of each chain: {', '.join(ENGINES)}.")
    ] = ENGINES[0],
    child_engine: Annotated[
        str | None,
        typer.Option(
            help="Consensus engine of the child chains, if it differs from --engine. Needs "
            "--chains."
        ),
    ] = None,
    fee: Annotated[
        int, typer.Option(help="Fee for a correct result, in whole currency units.")
    ] = 1,
    centre_cost: Annotated[
        int, typer.Option(help="Cost of a computation by the data centre, in whole currency units.")
    ] = 5,
    timeout_s: Annotated[
        float, typer.Option("--timeout", help="Time limit per provider, in seconds.")
    ] = 30.0,
    out: Annotated[
        Path | None,
        typer.Option(help="Folder for the ledger. Default: a new folder out/outsource-N."),
    ] = None,
    seed: Annotated[
        int, typer.Option(help="Seed from which the simulated keys derive.")
    ] = FIRST_SEED,
    as_json: Json = False,
) -> None:
    """Delegate carbon tracing to untrusted providers, with arbitration on a ledger [SUN23].

    Example: `gridpact market outsource flow.json --providers honest,zeros,honest --out out/traced`,
    then `gridpact ledger audit out/traced`
    """
    from gridpact.apps.api import outsourcing
    from gridpact.energy.carbon.io.flow_series import COMMAND_NAMES, Intensities, parse_factor
    from gridpact.energy.carbon.io.solved_flow_reference import ReadOptions, load_flow_series
    from gridpact.simulation.outsourcing.jobs import Hosts

    behaviours = [name.strip() for name in providers.split(",")]
    hosts = Hosts(engine, slaves=chains, child_engine=child_engine)
    options = outsourcing.JobOptions(
        behaviours, mode, fee, centre_cost, hosts, substations, timeout_s, seed
    )
    if problems := outsourcing.find_problems(options, COMMAND_NAMES):
        raise InputError(problems)
    target = _choose_folder(out)
    factors = dict(parse_factor(text) for text in factor or [])
    series = load_flow_series(file, ReadOptions(), Intensities(factors, None))
    if series.many:
        message = (
            f"{file} has several snapshots, but a job traces one; give a file with a single "
            "snapshot"
        )
        raise InputError([Problem("FILE", message)])
    with progress_bar("outsourcing", quiet=as_json):
        run = outsourcing.run_job(outsourcing.build_network(series), options, target)
    result: dict[str, object] = {
        "file": file,
        **outsourcing.encode_job(options, run),
        "left_out": list(series.left_out),
    }
    if as_json:
        print_json(result)
        return
    _print_job(result)
    for element in series.left_out:
        typer.echo(f"left out: {element}")


def _choose_folder(out: Path | None) -> Path:
    if out is None:
        return choose_numbered_folder("outsource")
    if out.exists() and (not out.is_dir() or any(out.iterdir())):
        raise InputError([Problem("--out", f"{out} is not empty; name another")])
    return out


def _print_job(result: dict[str, object]) -> None:
    from gridpact.simulation.outsourcing.driver import CURRENCY

    for name in ("steps", "runs", "payments", "accounts"):
        rows = result[name]
        if not isinstance(rows, list) or not rows:
            continue
        typer.echo(name)
        cells = ([_format_cell(key, value) for key, value in row.items()] for row in rows)
        head = [key.replace("_nano", f" ({CURRENCY})") for key in rows[0]]
        print_rows([head, *cells])
    total = _format_cell("sum_of_accounts_nano", result["sum_of_accounts_nano"])
    typer.echo(f"sum of all accounts {total} {CURRENCY}")
    loads, losses = result["load_t_per_h"], result["loss_t_per_h"]
    typer.echo(f"carbon of loads {loads:.6f} t/h, of losses {losses:.6f} t/h")
    folder = result["folder"]
    typer.echo(f"check it with: gridpact ledger audit {folder}")
    typer.echo(
        f"prove it with: gridpact ledger prove {folder} --state {result['job']} -o job.proof"
    )
    chains = result["chains"]
    for chain in chains if isinstance(chains, list) else ():
        typer.echo(f"and its chain with: gridpact ledger audit {chain} --anchored {folder}")


def _format_cell(name: str, value: object) -> str:
    from gridpact.core.text.amounts import money_text

    if value is None:
        return "-"
    if isinstance(value, bool):
        return "yes" if value else "no"
    if name == "result":
        return str(value)[:12]
    if name.endswith("_nano") and isinstance(value, int):
        return money_text(value)
    return str(value)
