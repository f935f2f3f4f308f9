"""Self-contained HTML pages, whose content security policy blocks all external resources."""

import base64
import hashlib
from collections.abc import Sequence
from importlib.resources import files

from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.palette import css_variables


def still_document(title: str, body: Html, language: str = "en", style: str = "") -> str:
    """Return a small page without any script; `style` has additional CSS rules."""
    style = (files(__package__) / "still_page.css").read_text(encoding="utf-8") + style
    return build_page(title, style, [], body, language)


def build_page(
    title: str, style: str, scripts: Sequence[str], body: Html, language: str = "en"
) -> str:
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


def _sha256_base64(text: str) -> str:
    return base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()
