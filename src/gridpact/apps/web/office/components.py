"""HTML components of the operator pages: buttons, counts, lists, tables and errors."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.apps.web.layout import field, form
from gridpact.apps.web.reasons import reason
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.apps.web.words import Words
    from gridpact.core.errors import Problem, Translatable

NAMES_MAX = 4
"""Maximum number of members that a sentence lists by name."""


def button_link(text: str, address: str) -> Html:
    """Render a link styled as a button."""
    return tag("a", text, href=address, class_="button")


def button(text: str, action: str, *fields: str, quiet: bool = False) -> Html:
    """Render a button that submits a POST request; `quiet` makes it less prominent."""
    return form(action, text, *fields, class_="act quiet" if quiet else "act")


def way_back(text: str, address: str) -> Html:
    """Render a back link."""
    return tag("p", tag("a", text, href=address))


def hidden(name: str, value: str) -> Html:
    """Render a hidden form field."""
    return Html(tag("input", type="hidden", name_=name, value=value).removesuffix("</input>"))


def format_count(words: Words, key: str, number: int) -> str:
    """Format a count with the singular or plural form of a text."""
    return words(f"office.{key}.{'one' if number == 1 else 'more'}", number)


def format_names(words: Words, names: Sequence[str]) -> str:
    """List members by name, or give their number if there are too many."""
    if len(names) > NAMES_MAX:
        return format_count(words, "members_of", len(names))
    *first, last = names
    return words("office.and", ", ".join(first), last) if first else last


def bullets(texts: Iterable[str], **attributes: str | bool) -> Html:
    """Render a bulleted list; empty if there are no texts."""
    rows = [tag("li", text) for text in texts]
    return tag("ul", *rows, **attributes) if rows else Html()


def reasons(
    words: Words, problems: Iterable[Problem | Translatable | str], **attributes: str | bool
) -> Html:
    """Render a translated list of the commands' errors or warnings."""
    return bullets((reason(words, problem) for problem in problems), **attributes)


def render_messages(
    words: Words, title: str, texts: Sequence[Problem | Translatable | str]
) -> Html:
    """Render warnings under a heading; empty if there are none."""
    return tag("section", tag("h2", words(title)), reasons(words, texts)) if texts else Html()


def table(label: str, head: Sequence[str], rows: Iterable[Sequence[str]]) -> Html:
    """Render a table that scrolls on narrow screens, with row headers in the first column."""
    body = (
        tag("tr", tag("th", row[0], scope="row"), *(tag("td", cell) for cell in row[1:]))
        for row in rows
    )
    written = tag(
        "table",
        tag("thead", tag("tr", *(tag("th", name, scope="col") for name in head))),
        tag("tbody", *body),
    )
    return tag("div", written, class_="wide", role="region", aria_label=label, tabindex="0")


def file_form(label: str, action: str, button: str, *fields: Html, several: bool = True) -> Html:
    """Render a file upload form. Browsers also accept files dropped on its field."""
    return tag(
        "form",
        field(label, "files", "file", required=True, multiple=several),
        *fields,
        tag("button", button),
        action=action,
        method="post",
        enctype="multipart/form-data",
        class_="files",
    )
