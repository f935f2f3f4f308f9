"""`market outsource`: delegate carbon tracing to untrusted providers, arbitrated on a ledger."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import choose_numbered_folder, print_json, print_rows, progress_bar
from gridpact.consensus.engines import REPLICA_ENGINES
from gridpact.core.errors import InputError, Problem
from gridpact.core.units import NANO_PER_CURRENCY

if TYPE_CHECKING:
    from gridpact.energy.carbon.io.flow_series import FlowSeries
    from gridpact.simulation.outsourcing.jobs import Hosts, OutsourcedRun
    from gridpact.simulation.outsourcing.packages import Part

MODES = ("double", "residual")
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
    from gridpact.core.model.trace_jobs import TraceMode
    from gridpact.energy.carbon.io.flow_series import Intensities, parse_factor
    from gridpact.energy.carbon.io.solved_flow_reference import ReadOptions, load_flow_series
    from gridpact.lab.faulty_providers import command_of
    from gridpact.simulation.outsourcing.jobs import Hosts, JobTerms, outsource_on_ledger

    behaviours = [name.strip() for name in providers.split(",")]
    hosts = Hosts(engine, slaves=chains, child_engine=child_engine)
    _validate_options(behaviours, mode, substations, fee, centre_cost, timeout_s, hosts)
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
        run = outsource_on_ledger(
            _build_network(series),
            [command_of(behaviour) for behaviour in behaviours],
            substations,
            target,
            JobTerms(
                TraceMode.DOUBLE if mode == "double" else TraceMode.RESIDUAL,
                fee * NANO_PER_CURRENCY,
                centre_cost * NANO_PER_CURRENCY,
                timeout_s,
            ),
            seed,
            hosts,
        )
    result = {**_encode_job(file, behaviours, run), "left_out": list(series.left_out)}
    if as_json:
        print_json(result)
        return
    _print_job(result)
    for element in series.left_out:
        typer.echo(f"left out: {element}")


def _validate_options(
    behaviours: list[str],
    mode: str,
    substations: int,
    fee: int,
    cost: int,
    timeout_s: float,
    hosts: Hosts,
) -> None:
    """Validate the options and raise one InputError with all problems."""
    from gridpact.core.model.trace_jobs import PROVIDERS_MAX, SUBSTATIONS_MAX
    from gridpact.lab.faulty_providers import KINDS

    choices = [("--providers", behaviour, ("honest", *KINDS)) for behaviour in behaviours]
    choices += [("--engine", hosts.engine, ENGINES), ("--mode", mode, MODES)]
    if hosts.child_engine is not None:
        choices.append(("--child-engine", hosts.child_engine, ENGINES))
    problems = [
        Problem(option, f"{value!r} is not one of: {', '.join(known)}")
        for option, value, known in choices
        if value not in known
    ]
    if hosts.child_engine is not None and not hosts.slaves:
        message = f"there are no child chains to run on {hosts.child_engine!r}; add --chains"
        problems.append(Problem("--child-engine", message))
    for option, number, low, high in (
        ("--providers", len(behaviours), 1, PROVIDERS_MAX),
        ("--substations", substations, 1, SUBSTATIONS_MAX),
        ("--fee", fee, 0, 1_000_000),
        ("--centre-cost", cost, 0, 1_000_000),
        ("--timeout", timeout_s, 0.1, 3_600),
    ):
        if not low <= number <= high:
            problems.append(Problem(option, f"{number} is not in {low}..{high}"))
    if problems:
        raise InputError(problems)


def _choose_folder(out: Path | None) -> Path:
    if out is None:
        return choose_numbered_folder("outsource")
    if out.exists() and (not out.is_dir() or any(out.iterdir())):
        raise InputError([Problem("--out", f"{out} is not empty; name another")])
    return out


def _build_network(series: FlowSeries) -> Part:
    """Return the network whose tracing is outsourced, with each active source's intensity."""
    from gridpact.simulation.outsourcing.packages import GridPart, part_of_flow

    part = next(series.parts)
    names = part.flow.network.source_ids
    columns = part.flow.p_source_mw, part.low_t_per_mwh, part.high_t_per_mwh
    rows = zip(names, *(column[0].tolist() for column in columns), strict=True)
    problems, numbers = [], []
    for name, p_mw, low, high in rows:
        if p_mw > 0.0 and low != high:
            problems.append(Problem(f"source {name}", f"{low}..{high} t/MWh; give one number"))
        numbers.append(low if p_mw > 0.0 else 0.0)
    if problems:
        raise InputError(problems)
    if series.grid is None:
        return part_of_flow(part.flow, numbers)
    return GridPart(series.grid, dict(zip(names, numbers, strict=True)))


def _encode_job(file: str, behaviours: list[str], outcome: OutsourcedRun) -> dict[str, object]:
    """Return the `--json` object of an outsourced carbon tracing job."""
    job = outcome.job
    names = job.terms.providers
    return {
        "file": file,
        "job": outcome.key,
        "providers": dict(zip(names, behaviours, strict=True)),
        "steps": [
            {
                "phase": step.phase,
                "state": step.state.name.lower(),
                "waits_for": step.need.name.lower(),
            }
            for step in outcome.steps
        ],
        "runs": [
            {
                "run": index,
                "provider": run.provider,
                "result": run.result.hex() or None,
                "right": outcome.right[index],
                "stands": index == job.stands,
            }
            for index, run in enumerate(job.runs)
        ],
        "payments": [
            {"payer": payment.payer, "payee": payment.payee, "amount_nano": payment.amount_nano}
            for payment in job.payments
        ],
        "accounts": [
            {
                "account": name,
                "gained_nano": gain_nano,
                "strikes": job.strikes.count(name),
                "blacklisted": name in outcome.standings
                and outcome.standings[name].back_in_cycle > 0,
            }
            for name, gain_nano in outcome.gained_nano.items()
        ],
        "sum_of_accounts_nano": outcome.residual_nano,
        "load_t_per_h": outcome.load_t_per_h,
        "loss_t_per_h": outcome.loss_t_per_h,
        "rates_hash": job.rates.hex() or None,
        "folder": str(outcome.folder),
        "chains": sorted(map(str, outcome.folder.glob("chains/*"))),
    }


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
