"""Self-contained HTML documents with embedded plot data.

A page depends only on the run, and contains no clock time or random ids. Its content security
policy allows scripts by hash and blocks all external resources.
"""

from collections.abc import Sequence
from functools import lru_cache
from importlib.resources import files

import msgspec

from gridpact.core.text.html_page import build_page
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.palette import DARK, LIGHT
from gridpact.simulation.reports.page.plots import Figure


def document(title: str, body: Html, figures: Sequence[Figure], style: str = "") -> str:
    """Return a page with plots; the scripts come last, so that the text appears first.

    `style` names an additional stylesheet file.
    """
    data = _page_data(figures)
    scripts = [_plotly_script(), _asset("page.js")]
    end = Html("\n".join(f"<script>{script}</script>" for script in scripts))
    css = _asset("page.css") + (_asset(style) if style else "")
    return build_page(title, css, scripts, joined(body, data, end))


def _page_data(figures: Sequence[Figure]) -> Html:
    """Embed plot specifications and colours as JSON, escaping `<` so it cannot end the tag."""
    drawn = {figure.name: {"data": figure.data, "layout": figure.layout} for figure in figures}
    content = msgspec.json.encode({"figures": drawn, "colours": {"light": LIGHT, "dark": DARK}})
    text = content.decode().replace("<", "\\u003c")
    return tag("script", Html(text), type="application/json", id="page-data")


@lru_cache(maxsize=1)
def _plotly_script() -> str:
    """Read Plotly's script from the installed package."""
    from plotly.offline import get_plotlyjs

    return str(get_plotlyjs())


@lru_cache(maxsize=4)
def _asset(name: str) -> str:
    """Read a file from this package."""
    return (files(__package__) / name).read_text(encoding="utf-8")
