"""HTML parser for inspecting report pages in tests, built on the standard library."""

import json
from dataclasses import dataclass, field
from html.parser import HTMLParser
from typing import Any
from urllib.parse import unquote

from gridpact.core.model import RunResult
from gridpact.simulation.reports.page.report import report_page


@dataclass
class Element:
    name: str
    attributes: dict[str, str]
    pieces: list[str] = field(default_factory=list)
    parents: tuple[str, ...] = ()

    @property
    def text(self) -> str:
        """The text inside, joined on demand because a page has megabytes of scripts."""
        return "".join(self.pieces)


@dataclass
class Page(HTMLParser):
    """Elements in the order of their tags, each with the text inside it."""

    elements: list[Element] = field(default_factory=list)
    open: list[Element] = field(default_factory=list)

    def __post_init__(self) -> None:
        super().__init__()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        element = Element(tag, {name: value or "" for name, value in attrs})
        element.parents = tuple(parent.name for parent in self.open)
        self.elements.append(element)
        if tag not in {"meta", "input"}:
            self.open.append(element)

    def handle_endtag(self, tag: str) -> None:
        assert self.open[-1].name == tag
        self.open.pop()

    def handle_data(self, data: str) -> None:
        for element in self.open:
            element.pieces.append(data)

    def all(self, name: str, **attributes: str) -> list[Element]:
        return [
            element
            for element in self.elements
            if element.name == name
            and all(element.attributes.get(key) == value for key, value in attributes.items())
        ]


def parse_report(result: RunResult) -> Page:
    page = Page()
    page.feed(report_page(result))
    page.close()
    assert page.open == []
    return page


def figures_of(page: Page) -> dict[str, Any]:
    (data,) = page.all("script", id="page-data")
    figures = json.loads(data.text)["figures"]
    assert isinstance(figures, dict)
    return figures


def trace(figure: dict[str, Any], name: str) -> dict[str, Any]:
    (match,) = (candidate for candidate in figure["data"] if candidate["name"] == name)
    assert isinstance(match, dict)
    return match


def plain(text: str) -> str:
    return text.replace("\N{NO-BREAK SPACE}", " ")


def embedded_files(page: Page, name: str) -> dict[str, str]:
    """Return the files embedded in the page, keyed by their name without the scenario prefix."""
    return {
        link.attributes["download"].removeprefix(name): unquote(
            link.attributes["href"].partition(",")[2]
        )
        for link in page.all("a")
        if "download" in link.attributes
    }


def words(page: Page, section: str) -> str:
    """Return all text of one section of the page."""
    (element,) = page.all("section", id=section)
    return plain(element.text)
