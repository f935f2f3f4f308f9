"""Building blocks of the page that several parts use."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from gridpact.core.text.amounts import count_text
from gridpact.core.text.markup import Html, joined, tag
from gridpact.simulation.reports.export.tables import Table, frame_of, table_csv
from gridpact.simulation.reports.names import member_name
from gridpact.simulation.reports.page.plots import Figure

if TYPE_CHECKING:
    from gridpact.core.model import RunResult

ROWS_MAX = 20_000
"""That a page holds as CSV; the bills of 1,000 members over a year would make it 60 MB."""


@dataclass(frozen=True, slots=True)
class Section:
    """One part of the page."""

    name: str
    """Id in the page."""
    title: str
    body: Html
    figures: tuple[Figure, ...] = ()

    @property
    def html(self) -> Html:
        """Title and body."""
        return tag("section", tag("h2", self.title), self.body, id=self.name)

    @property
    def folded(self) -> Html:
        """Title alone, which unfolds the body; the page's script unfolds it for links to it."""
        whole = tag("details", tag("summary", tag("h2", self.title)), self.body)
        return tag("section", whole, id=self.name, class_="folded")


@dataclass(frozen=True, slots=True)
class Heading:
    """Head of a table's column."""

    title: str
    unit: str = ""
    holds: str = ""
    """`words`, `time`, or nothing for numbers."""


def member_link(participant: str, pages: Mapping[str, str], labels: Mapping[str, str]) -> str:
    """Write a member's name, as a link where it has a page."""
    name = member_name(participant, labels)
    return tag("a", name, href=pages[participant]) if participant in pages else name


def pairs(facts: Mapping[str, str]) -> Html:
    """Write names with their values, in two columns where there is room."""
    items = (joined(tag("dt", name), tag("dd", value)) for name, value in facts.items())
    return tag("dl", *items, class_="pairs")


def fact_list(facts: Iterable[tuple[str, str, str]]) -> Html:
    """Write a few amounts in a row: name, value, what to compare it with."""
    items = (
        tag(
            "div",
            tag("dt", name),
            tag("dd", value, class_="value"),
            tag("dd", beside, class_="beside"),
        )
        for name, value, beside in facts
    )
    return tag("dl", *items, class_="facts")


def command_list(commands: Iterable[tuple[str, str]]) -> Html:
    """Write purposes with commands, whose options stay whole on several lines."""
    items = (
        joined(tag("dt", purpose), tag("dd", tag("pre", _unbroken(line))))
        for purpose, line in commands
    )
    return tag("dl", *items, class_="commands")


def _unbroken(command: str) -> Html:
    first, *rest = command.split(" ")
    words = (tag("span", word) if word.startswith("-") else word for word in rest)
    return joined(first, *(joined(" ", word) for word in words))


def small_table(title: str, rows: Iterable[tuple[str, str]]) -> Html:
    """Write a few numbers with their names, under a title."""
    body = (tag("tr", tag("td", name), tag("td", number)) for name, number in rows)
    return tag("div", tag("h3", title), tag("table", tag("tbody", *body)))


def wide_table(
    label: str,
    headings: Sequence[Heading],
    rows: Iterable[Sequence[str]],
    total: Sequence[str] = (),
) -> Html:
    """Write a table that scrolls in itself on a narrow page; its row of sums stays in view."""
    head = (
        tag(
            "th",
            each.title,
            tag("small", each.unit),
            scope="col",
            class_=each.holds or False,
        )
        for each in headings
    )
    return tag(
        "div",
        tag(
            "table",
            tag("thead", tag("tr", *head)),
            tag("tbody", *(_row(headings, row) for row in rows)),
            tag("tfoot", _row(headings, total)) if total else Html(),
            class_="wide",
        ),
        class_="scroll",
        tabindex="0",
        role="region",
        aria_label=label,
    )


def _row(headings: Sequence[Heading], row: Sequence[str]) -> Html:
    cells = zip(headings, row, strict=True)
    return tag("tr", *(tag("td", cell, class_=each.holds or False) for each, cell in cells))


def rest_note(shown: int, whole: int, where: str = "the saved table has all") -> Html:
    """Say that a table is only the top of a longer one."""
    if whole <= shown:
        return Html()
    text = f"{count_text(shown)} of {count_text(whole)} are shown; {where}."
    return tag("p", text, class_="note")


def plot(figure: Figure, stem: str) -> Html:
    """Make the place of a plot, with links to save it.

    `stem` is the first part of the names of saved files.
    """
    saves = (
        tag(
            "button",
            kind.upper(),
            type="button",
            data_save=kind,
            data_plot=figure.name,
            data_file=f"{stem}-{figure.name}.{kind}",
        )
        for kind in ("png", "svg")
    )
    return tag(
        "figure",
        tag(
            "div",
            tag("noscript", "Plots need JavaScript; their numbers are in the CSV."),
            id=f"plot-{figure.name}",
            class_=f"plot {figure.name}",
            role="img",
            aria_label=figure.label,
        ),
        save_row(*saves, csv_link(figure.csv, f"{stem}-{figure.name}.csv")),
    )


def plotted(name: str, title: str, words: str, figure: Figure, stem: str) -> Section:
    """Make a section of a sentence and a plot."""
    return Section(name, title, joined(tag("p", words), plot(figure, stem)), (figure,))


def save_row(*links: Html) -> Html:
    """Write links that save something, below it."""
    return tag("div", tag("span", "Save as"), *links, class_="saves")


def csv_link(text: str, name: str) -> Html:
    """Write a link that holds the whole file."""
    address = "data:text/csv;charset=utf-8," + quote(text, safe=",:+-._")
    return tag("a", "CSV", href=address, download=name)


def saved_table(result: RunResult, table: Table[Any]) -> Html:
    """Offer a whole table as CSV, or name the file that has it where it is too long for a page."""
    if len(frame_of(result, table)) > ROWS_MAX:
        return tag("p", f"tables/{table.name}.parquet has all.", class_="note")
    name = f"{result.scenario.name}-{table.name.replace('_', '-')}.csv"
    return save_row(csv_link(table_csv(result, table), name))
