"""`sweep`: run a scenario over a grid of parameter values."""

import warnings
from collections import Counter
from itertools import islice
from math import prod
from pathlib import Path
from textwrap import fill
from typing import Annotated

import typer

from gridpact.apps.cli.output import progress_bar
from gridpact.core.errors import InputError, Problem, SettingWarning


def sweep(
    scenario: Annotated[Path, typer.Argument(help="Scenario file (TOML) or its folder.")],
    vary: Annotated[
        list[str],
        typer.Option(
            metavar="FIELD=VALUES",
            help="Scenario key and its values, such as tariff.retail=0.3,0.35 or seed=1..5. Repeat "
            "it for each key.",
        ),
    ],
    out: Annotated[
        Path,
        typer.Option(help="Folder for the results. Runs that it already contains are skipped."),
    ] = Path("out/sweep"),
    jobs: Annotated[int, typer.Option(help="Number of parallel runs; -1 uses all cores.")] = -1,
    dask: Annotated[
        str | None,
        typer.Option(help="Run on a Dask cluster with this scheduler, such as tcp://HOST:8786."),
    ] = None,
) -> None:
    """Run a scenario for every combination of parameter values, and report who gains.

    Example: `gridpact sweep village --vary battery.capacity_wh=0,5000 --vary seed=1..5`
    """
    from gridpact.node.runtime.forked_workers import can_fork, fork_workers

    forks = can_fork() and not dask and (jobs == -1 or jobs > 1)
    from gridpact.apps.api.sweep_results import PAGE
    from gridpact.apps.api.sweep_table import FILE, REASON
    from gridpact.apps.api.sweeps import sweep_gains
    from gridpact.simulation.comparison.sweep_summary import (
        TERMINAL_WIDTH,
        describe_periods,
        format_summary,
    )
    from gridpact.simulation.scenario.fields import values_from
    from gridpact.simulation.scenario.variants import VARIANTS_MAX

    problems, grid = [], {}
    for text in vary:
        field, sign, values = map(str.strip, text.partition("="))
        if not sign or not values:
            problems.append(Problem(f"--vary {text}", "has no values; write FIELD=VALUE,VALUE"))
        elif field in grid:
            problems.append(Problem(f"--vary {text}", f"{field} is given twice; remove one"))
        else:
            grid[field] = list(islice(values_from(values), VARIANTS_MAX + 1))
    if problems:
        raise InputError(problems)
    if forks and jobs == -1:
        from joblib import cpu_count  # It respects the limits of a container.

        jobs = cpu_count()
    workers = min(jobs, prod(map(len, grid.values()))) if forks else 0
    with (
        fork_workers(workers),
        progress_bar("running", quiet=False) as progress,
        warnings.catch_warnings(action="ignore", category=SettingWarning),  # printed below
    ):
        gains = sweep_gains(scenario, grid, out=out, jobs=jobs, dask=dask, progress=progress)
    typer.echo(f"{len(gains.runs):,} runs in {out / FILE}")
    reasons = Counter(filter(None, gains.runs.get_column(REASON, default=())))
    for reason, count in sorted(reasons.items()):
        typer.echo(f"{count:,} of them ran on the slower engine memory: {reason}")
    typer.echo(fill(describe_periods(gains.runs), TERMINAL_WIDTH))
    typer.echo(f"\n{format_summary(gains.summary, gains.currency)}\n")
    if gains.warning:
        typer.echo(f"{fill(gains.warning, TERMINAL_WIDTH)}\n")
    typer.echo(f"Gains by group, with charts: {out / PAGE}")
