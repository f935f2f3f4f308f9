"""`run` and `validate`: simulate a scenario, or list its problems."""

import shlex
import sys
import time
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.jit_notice import announce_compilation
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import choose_numbered_folder, print_json, program, trading_display
from gridpact.consensus.engines import ENGINES, NETWORK_ENGINES, check_engine
from gridpact.core.errors import InputError, Problem
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.registry import MARKETS
from gridpact.core.units import SECONDS_PER_DAY

if TYPE_CHECKING:
    from gridpact.core.model import Scenario

LONG_RUN = 40_000
"""Members times slots from which a run on a ledger takes about a minute."""


def run(
    context: typer.Context,
    scenario: Annotated[
        Path | None,
        typer.Argument(
            help="Scenario file (TOML) or its folder, a built-in scenario (five-papers, xiong23, "
            "wang24 or cesdt23), or a microgrid day (a JSON file, aeps22 or rural-quarters). "
            "Default: the built-in day."
        ),
    ] = None,
    out: Annotated[
        Path | None,
        typer.Option(help="Folder for the ledger and report. Default: a new folder out/NAME-N."),
    ] = None,
    days: Annotated[
        int | None, typer.Option(help="Number of days to simulate. Default: set by the scenario.")
    ] = None,
    seed: Annotated[
        int | None, typer.Option(help="Random seed. Default: set by the scenario.")
    ] = None,
    engine: Annotated[
        str | None,
        typer.Option(
            help=f"Consensus engine that orders transactions: {', '.join(ENGINES)}. Default: set "
            "by the scenario, or else embedded."
        ),
    ] = None,
    validators: Annotated[
        int | None,
        typer.Option(
            help="Number of validator processes of a network engine, by default 4. With "
            "--profile, number of members that vote, by default all up to 30."
        ),
    ] = None,
    profile: Annotated[
        str | None,
        typer.Option(
            help="Start no validators, but let the members commit the run on a simulated network, "
            "with the engine's protocol as in its paper or as we hardened it: paper, hardened or "
            "none. Default: set by the scenario."
        ),
    ] = None,
    market: Annotated[
        str | None,
        typer.Option(help=f"Market mechanism: {', '.join(MARKETS)}. Default: set by the scenario."),
    ] = None,
    certificates: Annotated[
        str | None,
        typer.Option(
            help=f"Green certificate scheme: {', '.join(SCHEMES)}. Default: set by the scenario."
        ),
    ] = None,
    replace: Annotated[
        bool,
        typer.Option(
            "--replace", help="Replace an earlier run in --out, with its ledger and pages."
        ),
    ] = False,
    verbose: Annotated[
        bool,
        typer.Option(
            "--verbose", "-v", help="Print all key figures, and commands that prove a bill."
        ),
    ] = False,
    as_json: Json = False,
) -> None:
    """Simulate a scenario's days of trading, and write the ledger and a report.

    Each day goes through orders, clearing, metering and settlement on real load and generation
    profiles.

    Example: `gridpact run --out out/first` or `gridpact run --market microgrid --engine raft`
    """
    started = time.perf_counter()
    from gridpact.apps.api import choose_scenario
    from gridpact.apps.api.engines import check_engine_arguments, choose_engine
    from gridpact.apps.api.run_folder import run_into_folder

    chosen = choose_scenario(
        scenario,
        days=days,
        seed=seed,
        market=market,
        certificates=certificates,
        prefix="--",
        problems=check_engine_arguments(scenario, engine, validators, profile, "--"),
    )
    choice = choose_engine(chosen, engine, validators, profile, "--")
    # Python ignores the number on other engines, so that a loop over engines can pass one value.
    if choice.engine not in NETWORK_ENGINES and validators not in {None, 1}:
        message = f"{validators} is not in 1..1 for {choice.engine}"
        raise InputError([Problem("--validators", message)])
    target = _choose_folder(out, chosen.name, replace)
    # A sweep runs no consensus, so it cannot replace a run on a network engine.
    if scenario is not None and choice.engine not in NETWORK_ENGINES and not as_json:
        _suggest_sweep(scenario, chosen, {"days": days, "market": market})
    with (
        trading_display(chosen, quiet=as_json) as progress,
        announce_compilation(quiet=as_json),
    ):
        result, summary = run_into_folder(chosen, target, progress, started=started, choice=choice)
    if as_json:
        print_json(summary)
        return
    from rich.console import Console

    from gridpact.simulation.reports.terminal import RunSummary, RunTable
    from gridpact.simulation.runner.stored_results import keep_ledgers_open

    # The flag also counts before the command's name, where it turns on the log as well.
    output = RunTable if verbose or context.find_root().params.get("verbose") else RunSummary
    with keep_ledgers_open():
        Console().print(output(result, target / "report.html", program()), crop=False)


def _suggest_sweep(path: Path, chosen: Scenario, overrides: dict[str, int | str | None]) -> None:
    """Before a long run, print the sweep that computes its gains without a ledger, if one does."""
    slots = chosen.days * SECONDS_PER_DAY // chosen.slot_length_s
    if len(chosen.members) * slots < LONG_RUN:
        return
    from gridpact.simulation.study import list_uncovered

    if not list_uncovered(chosen):
        fields = {key: value for key, value in overrides.items() if value is not None}
        varied = (f"{key}={value}" for key, value in {"seed": chosen.seed, **fields}.items())
        words = ["sweep", str(path), *(word for item in varied for word in ("--vary", item))]
        typer.echo(
            "If you need only the members' costs and gains, and no ledger, this is much faster:\n"
            f"  {program()} {shlex.join(words)}",
            err=True,
        )


def _choose_folder(out: Path | None, name: str, replace: bool) -> Path:
    """Return the output folder: a new one, an empty one, or an earlier run to replace."""
    from gridpact.apps.api.run_folder import is_run_folder
    from gridpact.core.output_files import is_unused

    if out is None:
        return choose_numbered_folder(name)
    if is_unused(out) or (replace and is_run_folder(out)):
        return out
    remedy = "name another, or add --replace" if is_run_folder(out) else "name another"
    raise InputError([Problem("--out", f"{out} is not empty; {remedy}")])


def validate(
    scenario: Annotated[Path, typer.Argument(help="Scenario file (TOML) or its folder.")],
    as_json: Json = False,
    engine: Annotated[
        str | None, typer.Option(help="Also check that the settings suit this consensus engine.")
    ] = None,
) -> None:
    """Check a scenario and its data files, and list all problems.

    The exit code is 2 if there are any. Settings that would have no effect give warnings.

    Example: `gridpact validate village.toml`
    """
    from gridpact.simulation.scenario import check_scenario

    if engine is not None and (unknown := check_engine(engine, None, "--")):
        raise InputError(unknown)
    problems, remarks = check_scenario(scenario, engine)
    if as_json:
        shown = [{"where": problem.where, "message": problem.message} for problem in problems]
        print_json({"ok": not problems, "problems": shown, "remarks": list(remarks)})
        sys.exit(2 if problems else 0)
    for remark in remarks:
        typer.echo(f"! {remark}")
    if problems:
        raise InputError(list(problems))
    typer.echo(f"{scenario}: no problems")
