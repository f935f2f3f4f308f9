"""`study`: run a single study of a source paper."""

from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, progress_bar
from gridpact.core.errors import InputError, Problem
from gridpact.papers.catalogue import SEEDS_MAX, SEEDS_MIN

if TYPE_CHECKING:
    from gridpact.papers.page import Study

STUDIES = {
    "consensus": "gridpact.papers.xiong23.consensus.study",
    "microgrids": "gridpact.papers.aeps22.microgrids.study",
    "byzantine": "gridpact.papers.aeps22.byzantine.study",
    "contracts": "gridpact.papers.xiong23.contracts.study",
    "community": "gridpact.papers.cesdt23.community.study",
    "auction": "gridpact.papers.wang24.auction.study",
    "chains": "gridpact.papers.sun23.chains.study",
    "delegates": "gridpact.papers.wang24.delegates.study",
    "tracing": "gridpact.papers.sun23.tracing.study",
    "ethereum": "gridpact.papers.wang24.ethereum.study",
}
"""Modules by name; each has a function `run_study`."""
SEEDED_STUDIES = ("consensus", "microgrids", "community", "delegates")
"""Studies that average over random seeds."""


def study(
    name: Annotated[str, typer.Argument(help="Study to run, from the list above.")],
    out: Annotated[
        Path | None, typer.Option(help="Folder for an HTML report with plots, and for its data.")
    ] = None,
    seeds: Annotated[
        int | None,
        typer.Option(
            min=SEEDS_MIN,
            max=SEEDS_MAX,
            help="Number of random seeds to average over. Default: consensus 40, microgrids 10, "
            "community 3, delegates 100.",
        ),
    ] = None,
    day: Annotated[
        Path | None,
        typer.Option(
            help="For the microgrids study: actual data of the day (JSON). Default: the built-in "
            "substitute."
        ),
    ] = None,
    as_json: Json = False,
) -> None:
    """Run a single study of a paper, with checks that go beyond the paper's own experiments.

    * `consensus`: weighted Raft (Xiong et al. 2023, XIONG23)
    * `contracts`: bilateral contracts (XIONG23)
    * `auction`: gains in the double auction (Wang et al. 2024, WANG24)
    * `delegates`: elections with malicious delegates (WANG24)
    * `ethereum`: the auction as a smart contract, and its gas (WANG24)
    * `chains`: parent and child chains (Sun et al. 2023, SUN23)
    * `tracing`: carbon traced from masked data (SUN23)
    * `community`: energy requests (Wang et al. 2023, CESDT23)
    * `microgrids`: bargaining microgrids (Wang et al. 2022, AEPS22)
    * `byzantine`: faulty delegates in SDBFT (AEPS22)

    `gridpact paper` draws a paper's own figures, and `gridpact manual sources` has the references.

    Example: `gridpact lab study consensus --out out/consensus`
    """
    if name not in STUDIES:
        raise InputError([Problem("study", f"{name!r} is not one of: {', '.join(STUDIES)}")])
    if seeds is not None and name not in SEEDED_STUDIES:
        raise InputError([Problem(f"study {name}", "does not average over seeds; omit --seeds")])
    if day is not None and name != "microgrids":
        raise InputError([Problem(f"study {name}", "uses fixed data; omit --day")])
    chosen: dict[str, Any] = {"seeds": seeds, "day": day}
    options = {option: value for option, value in chosen.items() if value is not None}
    with progress_bar("studying", quiet=as_json) as progress:
        result: Study = import_module(STUDIES[name]).run_study(progress=progress, **options)
    page = None if out is None else result.write(out)
    if as_json:
        print_json(result.json)
        return
    for claim in result.claims:
        typer.echo(claim.name)
        typer.echo(f"  theirs  {claim.theirs}\n  ours    {claim.ours}\n  gap     {claim.gap}")
    print_tables(result)
    if page is not None:
        typer.echo(f"\nPage: {page}")


def print_tables(result: Study) -> None:
    """Print all tables with their titles."""
    for table in result.tables:
        typer.echo(f"\n{table.title}\n{table.text}")
