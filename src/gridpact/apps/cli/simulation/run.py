"""`run` and `validate`: simulate a scenario, or list its problems."""

from __future__ import annotations

import sys
import time
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.jit_notice import announce_compilation
from gridpact.apps.cli.output import numbered, print_json, program, trading_display
from gridpact.consensus.engines import ENGINES, NETWORK_ENGINES
from gridpact.core.errors import InputError, Problem
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.registry import MARKETS

VALIDATORS_MAX = 16
"""Maximum number of validator processes on one machine."""


def run(
    scenario: Annotated[
        Path | None,
        typer.Argument(
            help="A scenario (TOML) or its folder, or a day of microgrids (JSON, aeps22, "
            "rural-quarters); the built-in day when left out."
        ),
    ] = None,
    out: Annotated[
        Path | None,
        typer.Option(help="Folder for ledger and report; out/NAME, numbered, when left out."),
    ] = None,
    days: Annotated[int | None, typer.Option(help="Trade this many days.")] = None,
    seed: Annotated[int | None, typer.Option(help="Another seed than the scenario's.")] = None,
    engine: Annotated[
        str, typer.Option(help=f"What orders transactions: {', '.join(ENGINES)}.")
    ] = "embedded",
    validators: Annotated[
        int | None,
        typer.Option(help="Processes that decide together; 4 when left out."),
    ] = None,
    market: Annotated[
        str | None,
        typer.Option(
            help=f"Market mechanism: {', '.join(MARKETS)}; the scenario's own when left out."
        ),
    ] = None,
    certificates: Annotated[
        str | None,
        typer.Option(
            help=f"Certificates for generation: {', '.join(SCHEMES)}; the scenario's own when "
            "left out."
        ),
    ] = None,
    replace: Annotated[
        bool, typer.Option("--replace", help="Replace an earlier run in --out.")
    ] = False,
    as_json: Annotated[bool, typer.Option("--json", help="One JSON object on stdout.")] = False,
) -> None:
    """Trade whole days on real profiles: orders, clearing, ledger, settlement, report.

    Example: `gridpact run --out out/first` or `gridpact run --market microgrid --engine raft`
    """
    started = time.perf_counter()
    from gridpact.apps.api import choose_scenario
    from gridpact.apps.api.run_folder import run_into_folder

    chosen = choose_scenario(
        scenario,
        days=days,
        seed=seed,
        market=market,
        certificates=certificates,
        prefix="--",
        problems=_wrong_engine(engine, validators),
    )
    target = _target(out, chosen.name, replace)
    with (
        trading_display(chosen, quiet=as_json) as progress,
        announce_compilation(quiet=as_json),
    ):
        result, summary = run_into_folder(
            chosen, target, progress, started=started, engine=engine, validators=validators
        )
    if as_json:
        print_json(summary)
        return
    from rich.console import Console

    from gridpact.simulation.reports.terminal import RunTable

    Console().print(RunTable(result, target / "report.html", program()), crop=False)


def _wrong_engine(engine: str, validators: int | None) -> list[Problem]:
    if engine not in ENGINES:
        return [Problem("--engine", f"{engine!r} is not one of: {', '.join(ENGINES)}")]
    if validators is None:
        return []
    most = VALIDATORS_MAX if engine in NETWORK_ENGINES else 1
    if not 1 <= validators <= most:
        return [Problem("--validators", f"{validators} is not in 1..{most} for {engine}")]
    return []


def _target(out: Path | None, name: str, replace: bool) -> Path:
    """Return the output folder: a new one, an empty one, or an earlier run to replace."""
    from gridpact.apps.api.run_folder import MANIFEST

    if out is None:
        return numbered(name)
    if not out.exists() or (out.is_dir() and not any(out.iterdir())):
        return out
    if replace and (out / MANIFEST).is_file():
        return out
    remedy = "name another, or add --replace" if (out / MANIFEST).is_file() else "name another"
    raise InputError([Problem("--out", f"{out} is not empty; {remedy}")])


def validate(
    scenario: Annotated[Path, typer.Argument(help="A scenario (TOML) or its folder.")],
    as_json: Annotated[bool, typer.Option("--json", help="One JSON object on stdout.")] = False,
) -> None:
    """List all problems of a scenario and its data at once; exit code 2 when there are any.

    Example: `gridpact validate village.toml`
    """
    from gridpact.simulation.scenario import check_scenario

    problems, remarks = check_scenario(scenario)
    if as_json:
        shown = [{"where": problem.where, "message": problem.message} for problem in problems]
        print_json({"ok": not problems, "problems": shown, "remarks": list(remarks)})
        sys.exit(2 if problems else 0)
    for remark in remarks:
        typer.echo(f"! {remark}")
    if problems:
        raise InputError(list(problems))
    typer.echo(f"{scenario}: no problems")
