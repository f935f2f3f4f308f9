"""HTML building blocks that several sections share."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from gridpact.core.text.amounts import count_text, counted
from gridpact.core.text.markup import Html, joined, tag
from gridpact.simulation.reports.export.tables import Table, frame_of, table_csv
from gridpact.simulation.reports.names import member_name
from gridpact.simulation.reports.page.plots import Figure

if TYPE_CHECKING:
    from gridpact.core.model import RunResult

ROWS_MAX = 20_000
"""Maximum rows embedded as CSV; a year of bills for 1,000 members would make the page 60 MB."""


@dataclass(frozen=True, slots=True)
class Section:
    """One section of the page."""

    name: str
    """HTML id of the section."""
    title: str
    body: Html
    figures: tuple[Figure, ...] = ()

    @property
    def html(self) -> Html:
        """Title and body."""
        return tag("section", tag("h2", self.title), self.body, id=self.name)

    @property
    def folded(self) -> Html:
        """The section collapsed to its title; the page's script expands it if a link targets it."""
        details = tag("details", tag("summary", tag("h2", self.title)), self.body)
        return tag("section", details, id=self.name, class_="folded")


@dataclass(frozen=True, slots=True)
class Heading:
    """Heading of a table column."""

    title: str
    unit: str = ""
    holds: str = ""
    """Content type: `words`, `time`, or empty for numbers."""


def member_link(participant: str, pages: Mapping[str, str], labels: Mapping[str, str]) -> str:
    """Render a member's name, as a link if the member has a page."""
    name = member_name(participant, labels)
    return tag("a", name, href=pages[participant]) if participant in pages else name


def pairs(facts: Mapping[str, str]) -> Html:
    """Render names and values as a definition list, in two columns if they fit."""
    items = (joined(tag("dt", name), tag("dd", value)) for name, value in facts.items())
    return tag("dl", *items, class_="pairs")


def fact_list(facts: Iterable[tuple[str, str, str]]) -> Html:
    """Render a row of key amounts, each as (name, value, comparison)."""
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
    """Render commands with their purposes; options are never split across lines."""
    items = (
        joined(tag("dt", purpose), tag("dd", tag("pre", _protect_options(line))))
        for purpose, line in commands
    )
    return tag("dl", *items, class_="commands")


def _protect_options(command: str) -> Html:
    first, *rest = command.split(" ")
    words = (tag("span", word) if word.startswith("-") else word for word in rest)
    return joined(first, *(joined(" ", word) for word in words))


def small_table(title: str, rows: Iterable[tuple[str, str]]) -> Html:
    """Render a small titled table of names and numbers."""
    body = (tag("tr", tag("td", name), tag("td", number)) for name, number in rows)
    return tag("div", tag("h3", title), tag("table", tag("tbody", *body)))


def wide_table(
    label: str,
    headings: Sequence[Heading],
    rows: Iterable[Sequence[str]],
    total: Sequence[str] = (),
) -> Html:
    """Render a table that scrolls on a narrow page and keeps its totals row in view."""
    head = (
        tag(
            "th",
            heading.title,
            tag("small", heading.unit),
            scope="col",
            class_=heading.holds or False,
        )
        for heading in headings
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
    return tag("tr", *(tag("td", cell, class_=heading.holds or False) for heading, cell in cells))


def search_field(noun: str, count: int, table_id: str) -> Html:
    """Render a hidden search field, which the page's script reveals because it needs JavaScript."""
    field = Html(
        f'<input type="search" autocomplete="off" spellcheck="false" aria-controls="{table_id}">'
    )
    counter = tag("output", "", data_all=counted(count, noun))
    return tag("p", tag("label", f"Find a {noun} ", field), counter, class_="search", hidden=True)


def rest_note(shown: int, whole: int, where: str = "the exported table has all rows") -> Html:
    """Render a note that a table is truncated; empty if it is complete."""
    if whole <= shown:
        return Html()
    text = f"{count_text(shown)} of {count_text(whole)} are shown; {where}."
    return tag("p", text, class_="note")


def plot(figure: Figure, stem: str) -> Html:
    """Render the container of a plot, with links to save it.

    `stem` is the prefix of the saved files' names.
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
            role="group",  # An image would hide the plot's zoom buttons from screen readers.
            aria_label=figure.label,
        ),
        save_row(*saves, csv_link(figure.csv, f"{stem}-{figure.name}.csv")),
    )


def build_plot_section(name: str, title: str, words: str, figure: Figure, stem: str) -> Section:
    """Build a section that consists of one paragraph and a plot."""
    return Section(name, title, joined(tag("p", words), plot(figure, stem)), (figure,))


def save_row(*links: Html) -> Html:
    """Render a row of download links."""
    return tag("div", tag("span", "Save as"), *links, class_="saves")


def csv_link(text: str, name: str) -> Html:
    """Render a download link that embeds the CSV as a data URL."""
    address = "data:text/csv;charset=utf-8," + quote(text, safe=",:+-._")
    return tag("a", "CSV", href=address, download=name)


def saved_table(result: RunResult, table: Table[Any]) -> Html:
    """Render a CSV link for a table, or name its Parquet file if it is too long to embed."""
    if len(frame_of(result, table)) > ROWS_MAX:
        return tag("p", f"tables/{table.name}.parquet has all rows.", class_="note")
    name = f"{result.scenario.name}-{table.name.replace('_', '-')}.csv"
    return save_row(csv_link(table_csv(result, table), name))
