"""Build the manual's site: page layout, navigation by book, previous and next links, search."""

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from importlib.resources import files
from pathlib import Path

import msgspec

from gridpact.apps.manual.parser import Page, Section, read_page
from gridpact.apps.manual.sources import read_markdown
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.palette import css_variables

_START = "index.html"
"""The start page. Each of its headings links to the contents of a book."""
_POLICY = (
    "default-src 'none'; script-src 'self' file:; style-src 'self' file: 'unsafe-inline'; "
    "img-src 'self' file: data:; base-uri 'none'; form-action 'none'"
)
"""Content security policy that blocks other hosts.

`file:` is needed by browsers that do not treat local files as same-origin.
"""
_CONTENTS_FROM = 3
"""Minimum number of headings for a page to get a table of contents."""


def site_of(sources: Mapping[str, Path]) -> dict[str, bytes]:
    """Render all files of the site.

    Args:
        sources: pages and pictures by their path in the repository.

    Returns:
        Content by file name, all in one folder.
    """
    names = {source: _file_name(source) for source in sources}
    pages, pictures = [], {}
    for source, path in sources.items():
        if source.endswith(".md"):
            pages.append(read_page(source, read_markdown(path), names))
        else:
            pictures[names[source]] = path.read_bytes()
    books = _collect_books({page.name: page for page in pages})
    assets = files(__package__)
    texts = {
        **{page.name: _page(page, books) for page in pages},
        "manual.css": css_variables() + (assets / "manual.css").read_text(encoding="utf-8"),
        "manual.js": (assets / "manual.js").read_text(encoding="utf-8"),
        "search-index.js": _search_index(pages, books),
    }
    return {name: text.encode() for name, text in texts.items()} | pictures


def _collect_books(pages: Mapping[str, Page]) -> list[Page]:
    """Return the pages of contents that the start page links to; the last is the reference's."""
    return [pages[section.links[0][1]] for section in pages[_START].sections[1:]]


def _find_book(page: Page, books: Sequence[Page]) -> Page:
    """Return the book that lists a page. Unlisted pages belong to the reference."""
    for book in books:
        listed = {address for group in book.sections[1:] for _, address in group.links}
        if page is book or page.name in listed:
            return book
    return books[-1]


def _file_name(source: str) -> str:
    """Return the file name of a page in the site's single flat folder.

    >>> _file_name("docs/adr/README.md"), _file_name("src/gridpact/consensus/raft/PROTOCOL.md")
    ('adr-readme.html', 'raft-protocol.html')
    >>> _file_name("docs/reference/scenario.md")
    'scenario.html'
    """
    short = re.sub(r"^docs/((?!adr/)[^/]+/)?|^src/gridpact/consensus/", "", source)
    return short.replace("/", "-").lower().replace(".md", ".html")


def _page(page: Page, books: Sequence[Page]) -> str:
    book = _find_book(page, books)
    title = page.sections[0].title
    head = joined(
        Html('<meta charset="utf-8">'),
        Html(f'<meta http-equiv="Content-Security-Policy" content="{_POLICY}">'),
        Html('<meta name="viewport" content="width=device-width, initial-scale=1">'),
        Html('<meta name="color-scheme" content="light dark">'),
        tag("title", f"{title} · gridpact"),
        Html('<link rel="icon" href="data:,"><link rel="stylesheet" href="manual.css">'),
        tag("script", src="manual.js", defer=True),
    )
    # The search field is useless without JavaScript, so the script unhides it.
    field = Html(
        '<input type="search" id="search" placeholder="Search" aria-label="Search" hidden>'
    )
    parts = (
        Html() if page is book else _contents(page),
        page.html,
        _neighbours(page, book.sections[1:]),
    )
    body = tag(
        "body",
        tag("a", "Skip to the text", href="#content", class_="skip"),
        tag("header", tag("a", "gridpact manual", href=_START, class_="name"), field),
        Html('<ol id="found" hidden></ol>'),
        tag("main", *parts, id="content"),
        tag("nav", *_navigation(page, books), aria_label="Contents"),
        data_book=book is not books[-1] and book.name,
    )
    return f"<!DOCTYPE html>\n{tag('html', tag('head', head), body, lang='en')}\n"


def _contents(page: Page) -> Html:
    """Render a collapsed table of contents for a long page."""
    headings = [section for section in page.sections[1:] if section.level == 2]
    if len(headings) < _CONTENTS_FROM or page.name == _START:
        return Html()
    rows = (tag("li", tag("a", each.title, href=f"#{each.anchor}")) for each in headings)
    return tag("details", tag("summary", "On this page"), tag("ul", *rows), class_="contents")


def _navigation(page: Page, books: Sequence[Page]) -> Iterator[Html]:
    """Render the contents of the page's book. A book also links the reference, and it the books."""
    own_book = _find_book(page, books)
    reference = books[-1]
    for book in books if own_book is reference else (own_book, reference):
        is_current = book is page and "page"
        yield tag("h2", tag("a", book.sections[0].title, href=book.name, aria_current=is_current))
        if book is own_book and page.name != _START:
            yield from map(partial(_group, page), book.sections[1:])


def _group(page: Page, group: Section) -> Html:
    """Render a navigation group, expanded if it contains the current page."""
    rows = (
        tag("li", tag("a", text, href=address, aria_current=address == page.name and "page"))
        for text, address in group.links
    )
    is_open = any(address == page.name for _, address in group.links)
    return tag("details", tag("summary", group.title), tag("ul", *rows), open=is_open)


def _neighbours(page: Page, groups: Sequence[Section]) -> Html:
    """Link the pages before and after this one in its group."""
    links = list(_neighbour_links(page, groups))
    return tag("footer", *links) if links else Html()


def _neighbour_links(page: Page, groups: Sequence[Section]) -> Iterator[Html]:
    for group in groups:
        addresses = [address for _, address in group.links]
        if page.name in addresses:
            place = addresses.index(page.name)
            for other, rel in ((place - 1, "prev"), (place + 1, "next")):
                if 0 <= other < len(addresses):
                    text, address = group.links[other]
                    yield tag("a", text, href=address, rel=rel)


def _search_index(pages: Sequence[Page], books: Sequence[Page]) -> str:
    """Render the search index as a script, because pages opened from disk cannot fetch files."""
    rows = []
    for page in pages:
        book = _find_book(page, books)
        book_name = "" if book is books[-1] else book.name
        for section in page.sections:
            text = " ".join(section.texts[1:])
            title = page.sections[0].title
            rows.append((page.name, section.anchor, title, section.title, text, book_name))
    return f"const sections = {msgspec.json.encode(rows).decode()};\n"
