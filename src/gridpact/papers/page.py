"""Study reports: claims, tables and plots, rendered as HTML, JSON and terminal text."""

import json
import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from msgspec.json import decode, encode

from gridpact.core.files import write_atomically
from gridpact.core.output_files import replace_output
from gridpact.core.text.markup import Html, joined, tag, text_of
from gridpact.papers.plots import Plot
from gridpact.papers.text_table import WORDS, format_table
from gridpact.simulation.reports.page.document import document
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    build_plot_section,
    wide_table,
)

PAGE = "index.html"
NUMBERS = "study.json"
MINUS, SPACE = "\N{MINUS SIGN}", "\N{NO-BREAK SPACE}"

Progress = Callable[[int, int], object]
"""Callback that receives the number of finished steps and the total."""


@dataclass(frozen=True, slots=True)
class Claim:
    """A claim of a paper, compared with our result."""

    name: str
    theirs: str
    """The paper's value or statement, never a number of ours."""
    ours: str
    gap: str


@dataclass(frozen=True, slots=True)
class Table:
    """A table with its title."""

    title: str
    head: tuple[str, ...]
    rows: Sequence[tuple[str, ...]]
    """Cells are text, or `Html` with links."""
    words: str = ""
    """Introductory paragraphs above the table."""

    @property
    def text(self) -> str:
        """The table for a terminal."""
        head, *rows = (
            [text_of(cell) if isinstance(cell, Html) else cell for cell in row]
            for row in (self.head, *self.rows)
        )
        return format_table(head, rows)

    @property
    def html(self) -> Html:
        """The introduction and the table as HTML."""
        columns = zip(self.head, *self.rows, strict=True)
        headings = [
            Heading(head, holds="words" if any(len(cell) > WORDS for cell in cells) else "")
            for head, *cells in columns
        ]
        return joined(paragraphs(self.words), wide_table(self.title, headings, self.rows))


Part = Table | Plot


@dataclass(frozen=True, slots=True)
class Study:
    """All results of a study."""

    name: str
    """Prefix of the file names under which plots are saved."""
    title: str
    lead: str
    """Introductory paragraphs that describe the simulation."""
    parts: Sequence[Part]
    """Sections, in page order."""
    numbers: Mapping[str, object]
    """Data to write as JSON besides the claims; it may contain dataclasses and arrays."""
    claims: Sequence[Claim] = ()
    numbers_file: str = NUMBERS

    @property
    def tables(self) -> list[Table]:
        """All tables except the table of claims."""
        return [part for part in self.parts if isinstance(part, Table)]

    @property
    def json(self) -> dict[str, object]:
        """Claims and data as JSON values; infinite numbers become null."""
        content = ({"claims": self.claims} if self.claims else {}) | dict(self.numbers)
        plain: dict[str, object] = decode(encode(content, enc_hook=lambda value: value.tolist()))
        return plain

    @property
    def html(self) -> str:
        """The self-contained HTML page."""
        sections = [self._build_claims_section()] if self.claims else []
        sections += [self._section(f"part-{index}", part) for index, part in enumerate(self.parts)]
        masthead = tag("div", tag("strong", "gridpact"), class_="masthead")
        body = joined(
            tag("header", masthead, tag("h1", self.title), paragraphs(self.lead, class_="lead")),
            tag("main", *(section.html for section in sections)),
        )
        figures = [figure for section in sections for figure in section.figures]
        return document(self.title, body, figures, "study.css")

    def _section(self, name: str, part: Part) -> Section:
        if isinstance(part, Plot):
            return build_plot_section(name, part.title, part.caption, part.figure, self.name)
        return Section(name, part.title, part.html)

    def _build_claims_section(self) -> Section:
        title = "Published claims and our results"
        headings = [Heading(head, holds="words") for head in ("claim", "theirs", "ours", "gap")]
        rows = [(claim.name, claim.theirs, claim.ours, claim.gap) for claim in self.claims]
        # The stylesheet's phone layout for claims selects on this id.
        return Section("claims", title, wide_table(title, headings, rows))

    def write(self, folder: Path) -> Path:
        """Write the page and the data, and return the path of the page."""
        return write_page(folder, self.name, self.html, self.json, self.numbers_file)


def write_page(
    folder: Path, name: str, html: str, numbers: object, numbers_file: str = NUMBERS
) -> Path:
    """Write a study's page and its data, and return the path of the page.

    Raises:
        StoreError: the folder or a file could not be written.
    """
    text = json.dumps(numbers, indent=1, allow_nan=False)
    with replace_output(folder, f"study {name}") as aside:
        write_atomically(aside / numbers_file, f"{text}\n".encode())
        write_atomically(aside / PAGE, html.encode())
    return folder / PAGE


def paragraphs(text: str, **attributes: str) -> Html:
    """Render text in which empty lines separate the paragraphs."""
    return joined(
        *(tag("p", paragraph, **attributes) for paragraph in text.split("\n\n") if paragraph)
    )


def short(value: float) -> str:
    """Format a number with about three significant digits, or as `n/a` if it is not finite.

    >>> short(0.1234), short(12.34), short(1234.5), short(3.0), short(math.inf)
    ('0.12', '12.3', '1,234', '3', 'n/a')
    """
    if not math.isfinite(value):
        return "n/a"
    digits = 0 if value >= 100 or value == int(value) else 1 if value >= 10 else 2
    return f"{value:,.{digits}f}"


def percent(share: float) -> str:
    """Format a fraction as a percentage, with a no-break space before the sign.

    >>> percent(-0.0763).split(SPACE)
    ['\N{MINUS SIGN}7.6', '%']
    """
    return f"{100 * share:.1f}{SPACE}%".replace("-", MINUS)
