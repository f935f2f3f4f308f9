"""`paper`: a paper's experiments, with its tables as data frames and its figures as plots."""

from dataclasses import asdict, dataclass, field
from os import PathLike
from pathlib import Path

import plotly.graph_objects as go
import polars as pl

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.markup import Html, text_of
from gridpact.papers.catalogue import SEEDS_MAX, SEEDS_MIN, load_paper
from gridpact.papers.notebook_plots import convert_plot
from gridpact.papers.page import MINUS, Table
from gridpact.papers.plots import Plot
from gridpact.papers.report import PaperReport, check_folder


@dataclass(frozen=True, slots=True)
class PaperResult:
    """The results of a paper's experiments, as its page shows them."""

    headlines: pl.DataFrame
    """The main results: `name`, the paper's value `theirs`, `ours`, and the reason as `gap`."""
    tables: dict[str, pl.DataFrame] = field(repr=False)
    """Tables by their place in the paper, such as `Table 2`, rounded as on the page."""
    figures: dict[str, go.Figure] = field(repr=False)
    """Plotly figures by their place in the paper, such as `Figure 3`."""
    captions: dict[str, str] = field(repr=False)
    """The caption of each table and figure, or the reason why it has no counterpart."""
    claims: pl.DataFrame = field(repr=False)
    """All claims with their verdicts."""


def paper(
    name: str, *, seeds: int | None = None, out: str | PathLike[str] | None = None
) -> PaperResult:
    """Run a paper's experiments, as `gridpact paper` does.

    Args:
        name: `xiong23`, `wang24`, `sun23`, `cesdt23` or `aeps22`.
        seeds: the number of random seeds to average over, from 2 to 1,000. By default, each
            experiment has its own number.
        out: a folder for the page and `study.json`. By default, nothing is written.

    Raises:
        InputError: the name, the number of seeds or the folder is invalid.
    """
    chosen = load_paper(name)
    if seeds is not None:
        if seeds not in range(SEEDS_MIN, SEEDS_MAX + 1):
            text = f"{seeds!r} is not an integer from {SEEDS_MIN} to {SEEDS_MAX}"
            raise InputError([Problem("seeds", text)])
        seeds = int(seeds)
    if out is not None:
        check_folder(Path(out))
    report = PaperReport.build(chosen, chosen.run(seeds), seeds)
    if out is not None:
        report.write(Path(out))
    tables, figures, captions = {}, {}, {}
    for exhibit in report.exhibits:
        match exhibit.part:
            case Table() as table:
                tables[exhibit.place] = _convert_table(table)
                captions[exhibit.place] = table.words
            case Plot() as plot:
                figures[exhibit.place] = convert_plot(plot)
                captions[exhibit.place] = plot.caption
            case reason:
                captions[exhibit.place] = reason
    headlines = pl.DataFrame([asdict(row) for row in report.headlines])
    claims = pl.DataFrame([asdict(row) | {"verdict": row.verdict.value} for row in report.claims])
    return PaperResult(headlines, tables, figures, captions, claims)


def _convert_table(table: Table) -> pl.DataFrame:
    """Return a table as a frame, in which a column of plain numbers has floats."""
    columns = []
    for heading, *cells in zip(table.head, *table.rows, strict=True):
        plain = [text_of(cell) if isinstance(cell, Html) else cell for cell in cells]
        texts = pl.Series(heading or "name", plain, pl.String)
        digits = texts.str.replace_all(r"\b,(\d{3})\b", "$1").str.replace(MINUS, "-")
        values = digits.cast(pl.Float64, strict=False)
        columns.append(texts if values.has_nulls() else values)
    return pl.DataFrame(columns)
