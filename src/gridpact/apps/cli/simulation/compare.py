"""`compare`: markets on the same day, consensus protocols on the same network."""

from pathlib import Path
from textwrap import fill
from typing import Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, progress_bar
from gridpact.core.output_files import require_output_folder

compare = typer.Typer(
    name="compare",
    help="Compare market mechanisms or consensus protocols under equal conditions.",
    no_args_is_help=True,
)

WIDTH = 80
Out = Annotated[
    Path | None, typer.Option(help="Folder for an HTML report with plots, and for its data.")
]


@compare.command()
def markets(
    scenario: Annotated[
        Path | None,
        typer.Argument(
            help="Scenario file (TOML) whose first day is simulated. Default: the built-in day."
        ),
    ] = None,
    market: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAMES",
            help="Markets to compare, such as auction,sharing. Default: all applicable ones.",
        ),
    ] = None,
    out: Out = None,
    as_json: Json = False,
) -> None:
    """Simulate one day in every applicable market, and without a market as a baseline.

    In the baseline, members pay the retail price and receive the feed-in tariff.

    Example: `gridpact compare markets village --market auction,sharing --out out/markets`
    """
    from gridpact.apps.api.comparison import compare_markets
    from gridpact.simulation.comparison.page import NUMBERS, write_comparison
    from gridpact.simulation.comparison.summary import comparison_json
    from gridpact.simulation.comparison.terminal import ComparisonTable

    if out is not None:
        require_output_folder(out, {NUMBERS})
    names = [name.strip() for text in market or () for name in text.split(",")]
    with progress_bar("trading", quiet=as_json) as progress:
        result = compare_markets(scenario, progress, markets=names)
    page = None if out is None else write_comparison(result, out)
    if as_json:
        print_json(comparison_json(result))
        return
    from rich.console import Console

    Console().print(ComparisonTable(result, page), crop=False)


@compare.command()
def consensus(
    out: Out = None,
    as_json: Json = False,
) -> None:
    """Run every consensus protocol on one simulated network, with and without faults.

    Example: `gridpact compare consensus --out out/consensus`
    """
    from gridpact.papers.protocols import comparison

    if out is not None:
        require_output_folder(out, {comparison.NUMBERS})
    with progress_bar("simulating", quiet=as_json) as progress:
        result = comparison.compare_protocols(progress=progress)
    page = None if out is None else result.write(out)
    if as_json:
        print_json(result.json)
        return
    for table in result.tables:
        typer.echo(f"{table.title}\n\n{table.text}\n\n{fill(table.words, WIDTH)}\n")
    if page is not None:
        typer.echo(f"Open the page: {page}")
