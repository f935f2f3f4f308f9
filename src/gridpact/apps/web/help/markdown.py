"""Conversion of Markdown pages to HTML."""

from markdown_it import MarkdownIt
from markupsafe import Markup


def convert_markdown(text: str) -> tuple[str, Markup]:
    """Return the title in a page's first line, and the rest as HTML."""
    heading, _, text = text.partition("\n")
    html = MarkdownIt("commonmark", {"html": False}).enable("table").render(text)
    return heading.lstrip("# "), Markup(html)  # noqa: S704 - the parser escapes HTML
