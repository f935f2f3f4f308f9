"""Self-contained HTML documents with embedded plot data.

A page depends only on the run, and contains no clock time or random ids. Its content security
policy allows scripts by hash and blocks all external resources.
"""

from __future__ import annotations

import base64
import hashlib
from collections.abc import Sequence
from functools import lru_cache
from importlib.resources import files

import msgspec

from gridpact.core.text.markup import Html, joined, tag
from gridpact.simulation.reports.page.palette import DARK, LIGHT, css_variables
from gridpact.simulation.reports.page.plots import Figure


def document(title: str, body: Html, figures: Sequence[Figure], style: str = "") -> str:
    """Return a page with plots; the scripts come last, so that the text appears first.

    `style` names an additional stylesheet file.
    """
    data = _page_data(figures)
    scripts = [_plotly_script(), _asset("page.js")]
    end = Html("\n".join(f"<script>{script}</script>" for script in scripts))
    css = _asset("page.css") + (_asset(style) if style else "")
    return _page(title, css, scripts, joined(body, data, end))


def still_document(title: str, body: Html, language: str = "en") -> str:
    """Return a small page without any script."""
    return _page(title, _asset("member.css"), [], body, language)


def _page(title: str, style: str, scripts: Sequence[str], body: Html, language: str = "en") -> str:
    """Assemble head and body, with a content security policy that allows only these scripts."""
    allowed = " ".join(f"'sha256-{_sha256_base64(script)}'" for script in scripts) or "'none'"
    # Plotly needs inline styles, and image export needs data and blob URLs.
    policy = (
        f"default-src 'none'; script-src {allowed}; style-src 'unsafe-inline'; "
        "img-src data: blob:; base-uri 'none'; form-action 'none'"
    )
    head = joined(
        Html('<meta charset="utf-8">'),
        Html(f'<meta http-equiv="Content-Security-Policy" content="{policy}">'),
        Html('<meta name="viewport" content="width=device-width, initial-scale=1">'),
        Html('<meta name="color-scheme" content="light dark">'),
        tag("title", title),
        tag("style", Html("\n" + css_variables() + style)),
    )
    page = tag("html", tag("head", head), tag("body", body), lang=language)
    return f"<!DOCTYPE html>\n{page}\n"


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


def _sha256_base64(text: str) -> str:
    return base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()
