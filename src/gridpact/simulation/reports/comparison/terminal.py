"""The comparison at the terminal: a line for each market, so that any number of them fits."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from textwrap import wrap
from typing import TYPE_CHECKING, NamedTuple

from rich.text import Text

from gridpact.simulation.reports.comparison.metrics import Comparison, MarketDay
from gridpact.simulation.reports.comparison.rows import Measure, column_name, measures_of
from gridpact.simulation.reports.comparison.sentences import (
    heading_of,
    headline,
    lead_of,
    remarks_of,
    rules_of,
)
from gridpact.simulation.reports.terminal import GAP, Paper

if TYPE_CHECKING:
    from collections.abc import Iterator

    from rich.console import Console, ConsoleOptions, RenderResult


@dataclass(frozen=True, slots=True)
class ComparisonTable:
    """The comparison, which rich prints at any width."""

    comparison: Comparison
    page: Path | None = None

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        """Print everything."""
        comparison = self.comparison
        paper = Paper(console, options.max_width, options.encoding)
        yield Text()
        yield paper.text(headline(comparison), "bold")
        yield paper.text(heading_of(comparison), "dim")
        yield paper.text(lead_of(comparison))
        measures = measures_of(comparison)
        names = [column_name(day) for day in comparison.days]
        room = paper.width - max(map(len, names)) - GAP
        for columns in _side_by_side(_columns(comparison.days, measures, room), room):
            yield Text()
            yield from _lines(names, columns, paper)
        yield Text()
        yield from _named([(each.title, each.meaning) for each in measures], paper)
        yield Text()
        yield from _named(rules_of(comparison), paper)
        remarks = list(remarks_of(comparison))
        if remarks:
            yield Text()
            yield from _named(remarks, paper, "bold yellow")
        if self.page is not None:
            yield Text()
            yield Text("Open the page", style="dim")
            yield paper.copied(str(self.page))


class _Column(NamedTuple):
    """A figure of all markets, under a heading of as many lines as it needs."""

    heading: list[str]
    cells: list[str]
    width: int


def _columns(
    days: Sequence[MarketDay], measures: Sequence[Measure], room: int
) -> Iterator[_Column]:
    """Yield each figure as narrow as its numbers and the words of its heading allow."""
    for measure in measures:
        cells = [measure.text(day) for day in days]
        longest = max(map(len, (*cells, *measure.heading.split())))
        width = min(longest, room)
        yield _Column(wrap(measure.heading, width), cells, width)


def _side_by_side(columns: Iterable[_Column], room: int) -> Iterator[list[_Column]]:
    """Yield as many figures at a time as fit beside each other."""
    group: list[_Column] = []
    for column in columns:
        if group and sum(each.width + GAP for each in (*group, column)) > room + GAP:
            yield group
            group = []
        group.append(column)
    yield group


def _lines(names: Sequence[str], columns: Sequence[_Column], paper: Paper) -> Iterator[Text]:
    """Write headings, which end on one line, then a line for each market."""
    first = max(map(len, names)) + GAP

    def row(name: str, cells: Iterable[str]) -> Text:
        shown = (cell.rjust(each.width) for cell, each in zip(cells, columns, strict=True))
        return Text.assemble(name.ljust(first), paper.text((" " * GAP).join(shown)))

    height = max(len(each.heading) for each in columns)
    padded = ([""] * (height - len(each.heading)) + each.heading for each in columns)
    for words in zip(*padded, strict=True):
        line = row("", words)
        line.rstrip()
        line.stylize("cyan")
        yield line
    for place, name in enumerate(names):
        yield row(name, (each.cells[place] for each in columns))


def _named(
    pairs: Iterator[tuple[str, str]] | Sequence[tuple[str, str]], paper: Paper, style: str = "dim"
) -> Iterator[Text]:
    """Write names with their words beside them."""
    known = list(pairs)
    indent = max(len(name) for name, _ in known) + GAP
    for name, words in known:
        yield from paper.hanging(Text(name, style), words, indent)
