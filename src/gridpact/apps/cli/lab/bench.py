"""`bench`: run benchmarks and report each beside a naive baseline from the same run."""

from importlib import import_module
from typing import Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, progress_bar
from gridpact.core.errors import InputError, Problem

DAYS_MAX = 365
BENCHES = {
    "clearing": "gridpact.lab.benches.clearing:bench_clearing",
    "nash": "gridpact.lab.benches.nash:bench_nash",
    "ledger": "gridpact.lab.benches.ledger:bench_ledger",
    "powerflow": "gridpact.lab.benches.powerflow:bench_powerflow",
    "agents": "gridpact.lab.benches.agents:bench_agents",
    "simulator": "gridpact.lab.benches.simulator:bench_simulator",
    "day": "gridpact.lab.benches.day:bench_day",
    "study": "gridpact.lab.benches.study:bench_study",
    "community": "gridpact.lab.benches.community:bench_community",
    "growth": "gridpact.lab.benches.growth:bench_growth",
    "certificates": "gridpact.lab.benches.certificates:bench_certificates",
    "network": "gridpact.lab.benches.network:bench_network",
    "latency": "gridpact.lab.benches.network:bench_latency",
    "idle": "gridpact.lab.benches.idle:bench_idle",
    "verify": "gridpact.lab.benches.verify:bench_verify",
    "tracing": "gridpact.lab.benches.tracing:bench_tracing",
    "outsourcing": "gridpact.lab.benches.outsourcing:bench_outsourcing",
    "web": "gridpact.apps.web.bench:bench_web",
}
"""Import path of each benchmark; they are imported lazily because some need extras."""
ONLY_BY_NAME = ("growth",)
"""Benchmarks that run only when they are named, because they take long."""
MARKET_LIFE = "gridpact.lab.benches.market_life:bench_market_life"
"""The case that `growth` runs if it is given members or months."""
WITH_DAYS = ("day", "community", "web")


def bench(
    name: Annotated[
        str | None,
        typer.Argument(help=f"Benchmark to run: {', '.join(BENCHES)}. Default: all but growth."),
    ] = None,
    days: Annotated[
        int | None,
        typer.Option(help="Days to simulate, for the benchmarks `day`, `community` and `web`."),
    ] = None,
    as_json: Json = False,
    minutes: Annotated[
        int | None, typer.Option(min=1, help="Minutes for which `idle` measures; by default 1.")
    ] = None,
    members: Annotated[
        int | None,
        typer.Option(min=4, help="Make `growth` measure each monthly step of so many members."),
    ] = None,
    months: Annotated[
        int | None,
        typer.Option(min=1, max=120, help="Make `growth` measure each step of so many months."),
    ] = None,
) -> None:
    """Run performance benchmarks.

    Absolute figures depend on the machine; ratios to the baselines depend on it less.

    Example: `gridpact lab bench clearing` or `gridpact lab bench day --days 30`
    """
    problems = []
    if name is not None and name not in BENCHES:
        problems.append(Problem("bench", f"{name!r} is not one of: {', '.join(BENCHES)}"))
    if days is not None and name not in WITH_DAYS:
        problems.append(
            Problem(
                "--days",
                "applies only to the benchmarks `day`, `community` and `web`",
            )
        )
    if days is not None and not 1 <= days <= DAYS_MAX:
        problems.append(Problem("--days", f"{days} is not in 1..{DAYS_MAX}"))
    if minutes is not None and name != "idle":
        problems.append(Problem("--minutes", "applies only to the benchmark `idle`"))
    given = {"days": days, "minutes": minutes, "members": members, "months": months}
    options = {key: value for key, value in given.items() if value}
    if name != "growth":
        text = "applies only to the benchmark `growth`"
        problems += [Problem(f"--{key}", text) for key in ("members", "months") if key in options]
    if problems:
        raise InputError(problems)
    results: dict[str, dict[str, object]] = {}
    names = [n for n in BENCHES if n not in ONLY_BY_NAME] if name is None else [name]
    for done, bench_name in enumerate(names):
        path = MARKET_LIFE if members or months else BENCHES[bench_name]
        module, _, function = path.partition(":")
        measure = getattr(import_module(module), function)
        with progress_bar(f"measuring {bench_name}", quiet=as_json, animated=False) as show:
            show(done, len(names))
            for case, figures in measure(**options).items():
                results[f"{bench_name} {case}"] = dict(figures)
    if as_json:
        print_json(results)
        return
    for case, figures in results.items():
        typer.echo(case)
        for key, value in figures.items():
            typer.echo(f"  {key:<24} {_format_value(value):>14}")


def _format_value(value: object) -> str:
    return f"{value:,.6g}" if isinstance(value, float) else str(value)
