"""Parse Markdown pages into HTML, searchable sections and links between pages."""

import posixpath
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise

from markdown_it import MarkdownIt
from markdown_it.renderer import RendererHTML
from markdown_it.token import Token
from markdown_it.utils import EnvType, OptionsDict

from gridpact.core.text.markup import Html, tag

_PROSE_FROM = 60
"""A table is styled as prose if a cell has more characters than this."""
_PARSER = MarkdownIt("commonmark", {"html": False}).enable("table")


@dataclass(slots=True)
class Section:
    """A heading and its content, up to the next heading."""

    level: int
    """Heading level; 1 is the page title."""
    title: str
    anchor: str
    links: list[tuple[str, str]] = field(default_factory=list)
    """Text and address of each link."""
    texts: list[str] = field(default_factory=list)
    """Plain text without markup: the title, followed by the content."""


@dataclass(frozen=True, slots=True)
class Page:
    """One page of the manual."""

    name: str
    """File name in the generated site."""
    html: Html
    sections: list[Section]
    """Sections in page order; the first carries the page title."""


def read_page(source: str, text: str, names: Mapping[str, str]) -> Page:
    """Parse a Markdown page.

    Args:
        source: the page's repository path, against which relative links are resolved.
        text: the Markdown source.
        names: site file names by repository path. Links to other files become plain text.
    """
    tokens = _PARSER.parse(text)
    _label_cells(tokens)
    sections = [Section(1, "", "")]
    for token, following in zip(tokens, [*tokens[1:], None], strict=True):
        if token.type == "heading_open" and following is not None:
            title = _text_of(following.children or [])
            anchor = _anchor(title, [section.anchor for section in sections])
            token.attrSet("id", anchor)
            sections.append(Section(int(token.tag[1:]), title, anchor))
        elif token.type in {"fence", "code_block"}:
            sections[-1].texts.append(token.content)
        elif token.type == "inline":
            _point_into_site(token.children or [], posixpath.dirname(source), names)
            sections[-1].links += _links(token.children or [])
            sections[-1].texts.append(_text_of(token.children or []))
    html = Html(_PARSER.renderer.render(tokens, _PARSER.options, {}))
    return Page(names[source], html, sections[1:])


def _anchor(title: str, taken: Sequence[str]) -> str:
    """Build a heading anchor as Git hosts do, so that links work there and in the site.

    >>> _anchor("What `init` finds, and asks", ["what-init-finds-and-asks"])
    'what-init-finds-and-asks-1'
    """
    anchor = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
    same = sum(re.fullmatch(rf"{re.escape(anchor)}(-\d+)?", each) is not None for each in taken)
    return f"{anchor}-{same}" if same else anchor


def _text_of(tokens: Sequence[Token]) -> str:
    """Return the plain text of inline tokens."""
    breaks = {"softbreak": " ", "hardbreak": " "}
    return "".join(breaks.get(token.type, token.content) for token in tokens)


def _point_into_site(tokens: Sequence[Token], folder: str, names: Mapping[str, str]) -> None:
    """Rewrite repository-relative links and images to point to the site's files."""
    closing = None
    for token in tokens:
        if token.type == "link_close" and closing:
            token.tag, closing = closing, None
        attribute = {"link_open": "href", "image": "src"}.get(token.type)
        if attribute is None or ":" in (address := str(token.attrs[attribute])):
            continue
        path, mark, anchor = address.partition("#")
        if not path:
            continue
        target = posixpath.normpath(posixpath.join(folder, path))
        if target in names:
            token.attrs[attribute] = names[target] + mark + anchor
        else:  # source code and the like, which the site does not have
            token.tag = closing = "span"
            token.attrs = {"title": f"{target} in the repository"}


def _label_cells(tokens: Sequence[Token]) -> None:
    """Mark prose tables and label cells with their column heading, for stacking on phones."""
    table, headings, column = None, list[str](), 0
    for token, following in pairwise(tokens):
        text = _text_of(following.children or [])
        if token.type == "table_open":
            table, headings = token, []
        elif token.type == "tr_open":
            column = 0
        elif token.type == "th_open":
            headings.append(text)
        elif token.type == "td_open" and table is not None:
            if len(headings) > 2 and headings[column] and text and column:
                token.attrSet("data-label", headings[column])
            if len(text) > _PROSE_FROM:
                table.attrSet("class", "prose")
            column += 1


def _links(tokens: Sequence[Token]) -> list[tuple[str, str]]:
    """Return the text and URL of each link among inline Markdown tokens."""
    found, begins = [], 0
    for place, token in enumerate(tokens):
        if token.type == "link_open":
            begins = place
        elif token.type == "link_close" and token.tag == "a":
            address = str(tokens[begins].attrs["href"])
            found.append((_text_of(tokens[begins + 1 : place]), address))
    return found


def _write_fence(
    _: RendererHTML, tokens: Sequence[Token], place: int, options: OptionsDict, env: EnvType
) -> str:
    """Render a formula or a code block; CSS draws shell prompts, so that they are not copied."""
    content = tokens[place].content
    if tokens[place].info == "math":
        # Its tables take a while to load, and only the papers' pages need them.
        from latex2mathml.converter import convert

        # Browsers show MathML without a script, and so also offline.
        return tag("div", Html(convert(content, display="block")), class_="scroll") + "\n"
    if not content.startswith("$ "):
        return tag("pre", tag("code", content)) + "\n"
    shown = (
        _command(line[2:]) if line.startswith("$ ") else tag("samp", line)
        for line in content.splitlines()
    )
    return tag("pre", tag("code", Html("\n".join(shown)))) + "\n"


def _command(line: str) -> Html:
    """Render a command that wraps only between words, never after a hyphen."""
    return tag("kbd", Html(" ".join(tag("span", word) for word in line.split(" "))))


def _open_table(
    renderer: RendererHTML, tokens: Sequence[Token], place: int, options: OptionsDict, env: EnvType
) -> str:
    """Wrap a table in a container that scrolls horizontally."""
    return '<div class="scroll">' + renderer.renderToken(tokens, place, options, env)


_PARSER.add_render_rule("fence", _write_fence)
_PARSER.add_render_rule("table_open", _open_table)
_PARSER.add_render_rule("table_close", lambda *_: "</table></div>\n")
