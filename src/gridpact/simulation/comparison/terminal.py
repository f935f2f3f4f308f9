"""Terminal output of the comparison, with one row per market so that any number fits."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from textwrap import wrap
from typing import TYPE_CHECKING, NamedTuple

from rich.text import Text

from gridpact.simulation.comparison.metrics import Comparison, MarketDay
from gridpact.simulation.comparison.rows import Measure, column_name, measures_of
from gridpact.simulation.comparison.sentences import (
    heading_of,
    headline,
    lead_of,
    list_comparison_notes,
    rules_of,
)
from gridpact.simulation.reports.terminal import GAP, Terminal

if TYPE_CHECKING:
    from collections.abc import Iterator

    from rich.console import Console, ConsoleOptions, RenderResult


@dataclass(frozen=True, slots=True)
class ComparisonTable:
    """The comparison, which rich prints at any width."""

    comparison: Comparison
    page: Path | None = None

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        """Yield the whole comparison."""
        comparison = self.comparison
        paper = Terminal(console, options.max_width, options.encoding)
        yield Text()
        yield paper.text(headline(comparison), "bold")
        yield paper.text(heading_of(comparison), "dim")
        yield paper.text(lead_of(comparison))
        measures = measures_of(comparison)
        names = [column_name(day) for day in comparison.days]
        width = paper.width - max(map(len, names)) - GAP
        for columns in _group_columns(_columns(comparison.days, measures, width), width):
            yield Text()
            yield from _lines(names, columns, paper)
        yield Text()
        yield from _render_definitions(
            [(measure.title, measure.meaning) for measure in measures], paper
        )
        yield Text()
        yield from _render_definitions(rules_of(comparison), paper)
        remarks = list(list_comparison_notes(comparison))
        if remarks:
            yield Text()
            yield from _render_definitions(remarks, paper, "bold yellow")
        if self.page is not None:
            yield Text()
            yield Text("Open the page", style="dim")
            yield paper.format_copyable(str(self.page))


class _Column(NamedTuple):
    """One metric for all markets, under a wrapped heading."""

    heading: list[str]
    cells: list[str]
    width: int


def _columns(
    days: Sequence[MarketDay], measures: Sequence[Measure], room: int
) -> Iterator[_Column]:
    """Yield a column per metric, as narrow as its numbers and heading words allow."""
    for measure in measures:
        cells = [measure.text(day) for day in days]
        longest = max(map(len, (*cells, *measure.heading.split())))
        width = min(longest, room)
        yield _Column(wrap(measure.heading, width), cells, width)


def _group_columns(columns: Iterable[_Column], room: int) -> Iterator[list[_Column]]:
    """Yield groups of columns that fit side by side."""
    group: list[_Column] = []
    for column in columns:
        if group and sum(grouped.width + GAP for grouped in (*group, column)) > room + GAP:
            yield group
            group = []
        group.append(column)
    yield group


def _lines(names: Sequence[str], columns: Sequence[_Column], paper: Terminal) -> Iterator[Text]:
    """Yield the bottom-aligned headings, then a line for each market."""
    first = max(map(len, names)) + GAP

    def row(name: str, cells: Iterable[str]) -> Text:
        shown = (cell.rjust(column.width) for cell, column in zip(cells, columns, strict=True))
        return Text.assemble(name.ljust(first), paper.text((" " * GAP).join(shown)))

    height = max(len(column.heading) for column in columns)
    padded = ([""] * (height - len(column.heading)) + column.heading for column in columns)
    for words in zip(*padded, strict=True):
        line = row("", words)
        line.rstrip()
        line.stylize("cyan")
        yield line
    for index, name in enumerate(names):
        yield row(name, (column.cells[index] for column in columns))


def _render_definitions(
    pairs: Iterator[tuple[str, str]] | Sequence[tuple[str, str]],
    paper: Terminal,
    style: str = "dim",
) -> Iterator[Text]:
    """Yield names with their descriptions beside them."""
    known = list(pairs)
    indent = max(len(name) for name, _ in known) + GAP
    for name, words in known:
        yield from paper.hanging(Text(name, style), words, indent)
