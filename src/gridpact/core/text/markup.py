"""HTML builder that escapes all text by construction."""

import re
from html import escape, unescape


class Html(str):
    """String that is already valid markup and must not be escaped again."""

    __slots__ = ()

    def __html__(self) -> str:
        """Mark the string as safe for Jinja2."""
        return self


def tag(name: str, *children: str, **attributes: str | bool) -> Html:
    """Build an element, escaping all attributes and all children that are not `Html`.

    Attribute names are written with underscores: `data_nano`, and `class_` for the reserved word.
    True gives a bare attribute, False none.

    >>> tag("b", "1 < 2", tag("i", "x"), title='"', class_="a", hidden=True, open=False)
    '<b title="&quot;" class="a" hidden>1 &lt; 2<i>x</i></b>'
    """
    opening = name
    for key, value in attributes.items():
        attribute = key.removesuffix("_").replace("_", "-")
        if value is True:
            opening += f" {attribute}"
        elif value is not False:
            opening += f' {attribute}="{escape(value)}"'
    return Html(f"<{opening}>{joined(*children)}</{name}>")


def joined(*children: str) -> Html:
    """Concatenate children, escaping those that are plain text."""
    return Html("".join(child if isinstance(child, Html) else escape(child) for child in children))


def text_of(markup: Html) -> str:
    """Return the visible text of markup.

    >>> text_of(tag("b", "1 < 2"))
    '1 < 2'
    """
    return unescape(re.sub(r"<[^>]*>", "", markup))
