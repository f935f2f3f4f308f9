"""The manual as a site: whole, without a dead link, and alone on a disk."""

import re
import xml.etree.ElementTree as ET
from html.parser import HTMLParser
from pathlib import Path

import pytest

from gridpact.apps.manual.parser import read_page
from gridpact.apps.manual.site import site_of
from gridpact.apps.manual.sources import manual_pages

ROOT = Path(__file__).resolve().parents[4]


class PageReferences(HTMLParser):
    """Collects a page's element ids, links and loaded resources."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.ids: list[str] = []
        self.links: list[str] = []
        self.loads: list[str] = []
        self.elsewhere: list[str] = []
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        given = {name: value or "" for name, value in attrs}
        self.ids += [given["id"]] if "id" in given else []
        self.links += [given["href"]] if tag == "a" else []
        self.loads += [given[name] for name in ("src", "href") if name in given and tag != "a"]
        if given.get("title", "").endswith(" in the repository"):
            self.elsewhere.append(given["title"].removesuffix(" in the repository"))


@pytest.fixture(scope="module")
def site() -> dict[str, bytes]:
    return site_of(manual_pages())


@pytest.fixture(scope="module")
def pages(site: dict[str, bytes]) -> dict[str, PageReferences]:
    return {
        name: PageReferences(data.decode()) for name, data in site.items() if name.endswith(".html")
    }


def test_every_link_leads_somewhere(pages: dict[str, PageReferences]) -> None:
    """To a heading, or to a file of the repository that the site does not have."""
    dead = []
    for name, page in pages.items():
        for link in page.links:
            target, _, anchor = link.partition("#")
            other = pages.get(target or name)
            if ":" not in link and (other is None or (anchor and anchor not in other.ids)):
                dead.append(f"{name}: {link}")
        dead += [f"{name}: {path}" for path in page.elsewhere if not (ROOT / path).exists()]
    assert not dead, "\n".join(dead)


@pytest.mark.parametrize(
    ("name", "shown", "hidden"),
    [
        ("wang24", {"study-book", "sweep", "reference"}, {"community-book", "vat", "server"}),
        ("vat", {"community-book", "members", "reference"}, {"study-book", "sweep", "server"}),
        ("hosting-book", {"server", "reference"}, {"study-book", "sweep", "vat"}),
        ("commands", {"study-book", "community-book", "glossary"}, {"sweep", "vat", "server"}),
    ],
)
def test_the_navigation_shows_only_the_book_of_the_page(site, name, shown, hidden):
    navigation = site[f"{name}.html"].decode().partition("<nav")[2]
    linked = {link.removesuffix(".html") for link in PageReferences(navigation).links}
    assert shown <= linked
    assert not hidden & linked


def test_nothing_is_loaded_from_elsewhere(
    site: dict[str, bytes], pages: dict[str, PageReferences]
) -> None:
    loaded = {address for page in pages.values() for address in page.loads}
    assert {"manual.css", "manual.js"} <= loaded
    assert loaded - {"data:,"} <= set(site)
    assert not re.search(rb"https?://|@import", site["manual.css"] + site["manual.js"])


def test_markdown_becomes_text_anchors_and_links_of_the_site() -> None:
    text = (
        "# A\n## `b`, c\n[x](y.md#z) [s](../src/s.py) <b>\n## `b`, c\n```console\n$ a < b\nc\n```"
    )
    page = read_page("docs/a.md", text, {"docs/a.md": "a.html", "docs/y.md": "y.html"})
    assert [section.anchor for section in page.sections] == ["a", "b-c", "b-c-1"]
    assert '<a href="y.html#z">x</a>' in page.html
    assert '<span title="src/s.py in the repository">s</span> &lt;b&gt;' in page.html
    assert "<kbd><span>a</span> <span>&lt;</span> <span>b</span></kbd>\n<samp>c</samp>" in page.html


def test_the_pictures_of_the_readme_are_copied_unchanged(site, pages):
    copies = {site[address] for address in pages["readme.html"].loads if address.endswith(".png")}
    paths = re.findall(r"docs/pictures/[\w-]+\.png", (ROOT / "README.md").read_text("utf-8"))
    assert "docs/pictures/demo.png" in paths
    assert copies == {(ROOT / path).read_bytes() for path in paths}


@pytest.mark.parametrize("path", sorted(ROOT.glob("docs/papers/*.md")), ids=lambda path: path.stem)
def test_every_equation_becomes_valid_mathml(path: Path) -> None:
    """The converter passes unknown commands and a `<` in text through."""
    text = path.read_text("utf-8")
    html = read_page("a.md", text, {"a.md": "a.html"}).html
    formulas = re.findall(r"(?s)<math.*?</math>", html)
    assert len(formulas) == text.count("```math") > 1
    for formula in formulas:
        assert "\\" not in "".join(ET.fromstring(formula).itertext())  # noqa: S314 - our own page
