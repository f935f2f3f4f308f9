"""`paper`: run a paper's experiments, and draw its figures."""

from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, progress_bar
from gridpact.papers.catalogue import PAPERS, SEEDS_MAX, SEEDS_MIN, load_paper

FOLDER = Path("out/papers")


def paper(
    name: Annotated[
        str | None, typer.Argument(help="Paper to run, from the list above. Default: all five.")
    ] = None,
    out: Annotated[
        Path | None,
        typer.Option(
            help="Folder for the page and its data. If all papers run, each gets a subfolder. "
            "Default: out/papers/NAME."
        ),
    ] = None,
    seeds: Annotated[
        int | None,
        typer.Option(
            min=SEEDS_MIN,
            max=SEEDS_MAX,
            help="Number of random seeds to average over. Default: set by each experiment.",
        ),
    ] = None,
    as_json: Json = False,
) -> None:
    """Run a paper's experiments, and write a page with its figures and tables.

    * `xiong23`: contracts, and Raft with scores as voting weights (Xiong et al. 2023)
    * `wang24`: a two-stage auction, and delegates elected by score (Wang et al. 2024)
    * `sun23`: carbon traced from masked data, on parent and child chains (Sun et al. 2023)
    * `cesdt23`: homes that request energy from their neighbours (Wang et al. 2023)
    * `aeps22`: microgrids that bargain, and agree on the result by SDBFT (Wang et al. 2022)

    The page works offline, and shows our results beside the paper's.
    `gridpact manual sources` has the full references.

    Example: `gridpact paper aeps22`
    """
    from gridpact.papers.report import PaperReport, check_folder

    if name is None:
        folders = {key: (out or FOLDER) / key for key in PAPERS}
    else:
        folders = {name: out or FOLDER / name.lower()}
    papers = {key: load_paper(key) for key in folders}
    for folder in folders.values():
        check_folder(folder)
    results = {}
    for key, chosen in papers.items():
        studies = chosen.run(seeds, partial(progress_bar, quiet=as_json))
        report = PaperReport.build(chosen, studies, seeds)
        page = report.write(folders[key])
        if as_json:
            results[key] = report.json
        else:
            typer.echo(f"{report.text}\nPage: {page}" + ("\n" if name is None else ""))
    if as_json:
        print_json(results if name is None else results[name])
