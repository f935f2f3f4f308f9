"""What all studies give: claims, tables and plots, on one page, as JSON, and on a terminal."""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from msgspec.json import decode, encode

from gridpact.core.errors import StoreError
from gridpact.core.files import write_atomically
from gridpact.core.text.markup import Html, joined, tag, text_of
from gridpact.lab.studies.plots import Plot
from gridpact.simulation.reports.page.document import document
from gridpact.simulation.reports.page.elements import Heading, Section, pairs, plotted, wide_table

PAGE = "index.html"
MINUS, SPACE = "\N{MINUS SIGN}", "\N{NO-BREAK SPACE}"
TERMINAL = 80
"""Columns."""
WORDS = 20
"""Cells that are longer are words, which are wrapped."""

Progress = Callable[[int, int], object]
"""Given how many steps are done, and how many there are."""


@dataclass(frozen=True, slots=True)
class Claim:
    """One line of a comparison."""

    name: str
    theirs: str
    """Of the paper; or, marked (N), of our own earlier reading of its formulas."""
    ours: str
    gap: str

    @property
    def cells(self) -> tuple[str, ...]:
        """What a table of claims has of it, in the order of `Claims.head`."""
        return (self.name, self.theirs, self.ours, self.gap)


@dataclass(frozen=True, slots=True)
class Table:
    """A table with its title."""

    title: str
    head: tuple[str, ...]
    rows: Sequence[tuple[str, ...]]
    """Cells are text, or `Html` with links."""
    words: str = ""
    """Paragraphs above it."""

    @property
    def text(self) -> str:
        """The rows for a terminal: columns where these fit, else a paragraph for each row."""
        plain = [
            tuple(text_of(cell) if isinstance(cell, Html) else cell for cell in row)
            for row in self.rows
        ]
        rows = [self.head, *plain]
        first, *others = (max(map(len, column)) for column in zip(*rows, strict=True))
        if first + sum(others) + 2 * len(others) <= TERMINAL:
            return "\n".join(
                "  ".join((row[0].ljust(first), *map(str.rjust, row[1:], others))) for row in rows
            )
        return "\n".join(f"  {row[0]}\n    {'; '.join(filter(None, row[1:]))}" for row in rows)

    @property
    def html(self) -> Html:
        """The words and the rows."""
        columns = zip(self.head, *self.rows, strict=True)
        headings = [
            Heading(head, holds="words" if any(len(cell) > WORDS for cell in cells) else "")
            for head, *cells in columns
        ]
        return joined(_paragraphs(self.words), wide_table(self.title, headings, self.rows))


@dataclass(frozen=True, slots=True)
class Claims:
    """A table of claims, on the page alone; a page has one."""

    claims: Sequence[Claim]
    head: tuple[str, ...] = ("claim", "theirs", "ours", "gap")
    title: str = "Theirs, ours, the gap"

    @property
    def html(self) -> Html:
        """A row for each claim."""
        headings = [Heading(head, holds="words") for head in self.head]
        return wide_table(self.title, headings, [each.cells for each in self.claims])


@dataclass(frozen=True, slots=True)
class Pairs:
    """Terms with what is said of each, on the page alone."""

    title: str
    words: Mapping[str, str]

    @property
    def html(self) -> Html:
        """The terms, beside what is said of them where there is room."""
        return pairs(self.words)


Part = Table | Plot | Claims | Pairs


@dataclass(frozen=True, slots=True)
class Study:
    """All results of a study."""

    name: str
    """First part of the names of files that plots are saved as."""
    title: str
    lead: str
    """Paragraphs that say what is played."""
    parts: Sequence[Part]
    """In the order of the page."""
    numbers: Mapping[str, object]
    """For JSON, besides claims: also dataclasses and arrays."""
    claims: Sequence[Claim] = ()
    numbers_file: str = "study.json"
    pages: Mapping[str, Study] = field(default_factory=dict)
    """What is written into folders of these names beside the page."""

    @property
    def tables(self) -> list[Table]:
        """All tables but that of the claims."""
        return [part for part in self.parts if isinstance(part, Table)]

    @property
    def json(self) -> dict[str, object]:
        """Claims and numbers as JSON has them; what is infinite becomes null."""
        found = ({"claims": self.claims} if self.claims else {}) | dict(self.numbers)
        plain: dict[str, object] = decode(encode(found, enc_hook=lambda value: value.tolist()))
        return plain

    @property
    def html(self) -> str:
        """The page, which needs nothing from elsewhere."""
        sections = [self._section("", Claims(self.claims))] if self.claims else []
        sections += [self._section(f"part-{place}", part) for place, part in enumerate(self.parts)]
        masthead = tag("div", tag("strong", "gridpact"), class_="masthead")
        body = joined(
            tag("header", masthead, tag("h1", self.title), _paragraphs(self.lead, class_="lead")),
            tag("main", *(section.html for section in sections)),
        )
        figures = [figure for section in sections for figure in section.figures]
        return document(self.title, body, figures, "study.css")

    def _section(self, name: str, part: Part) -> Section:
        if isinstance(part, Plot):
            return plotted(name, part.title, part.caption, part.figure, self.name)
        # The style of claims on a phone goes by this name.
        return Section("claims" if isinstance(part, Claims) else name, part.title, part.html)

    def write(self, folder: Path) -> Path:
        """Write the page and the numbers, and return the page's path.

        Raises:
            StoreError: the disk refused.
        """
        try:
            folder.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            message = f"{folder}: cannot be made: {error.strerror}; name a folder that can"
            raise StoreError(message) from error
        text = json.dumps(self.json, indent=1, allow_nan=False)
        write_atomically(folder / self.numbers_file, f"{text}\n".encode())
        write_atomically(folder / PAGE, self.html.encode())
        for name, page in self.pages.items():
            page.write(folder / name)
        return folder / PAGE


def _paragraphs(text: str, **attributes: str) -> Html:
    return joined(*(tag("p", each, **attributes) for each in text.split("\n\n") if each))


def short(value: float) -> str:
    """Return a figure with three digits, or with all before the point; `n/a` where there is none.

    >>> short(0.1234), short(12.34), short(1234.5), short(3.0), short(math.inf)
    ('0.12', '12.3', '1,234', '3', 'n/a')
    """
    if not math.isfinite(value):
        return "n/a"
    digits = 0 if value >= 100 or value == int(value) else 1 if value >= 10 else 2
    return f"{value:,.{digits}f}"


def percent(share: float) -> str:
    """Return a share as a percentage that does not break across lines.

    >>> percent(-0.0763).split(SPACE)
    ['\N{MINUS SIGN}7.6', '%']
    """
    return f"{100 * share:.1f}{SPACE}%".replace("-", MINUS)


def points(difference: float) -> str:
    """Return the difference of two shares.

    >>> points(0.0123)
    '+1.2 points'
    """
    return f"{100 * difference:+.1f} points".replace("-", MINUS)
