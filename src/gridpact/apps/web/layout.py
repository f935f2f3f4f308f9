"""Common page layout: head, navigation, language switch and current user."""

from __future__ import annotations

from typing import TYPE_CHECKING
from urllib.parse import quote

from litestar import MediaType, Response

from gridpact.apps.web.assets import asset_address
from gridpact.apps.web.words import LANGUAGES
from gridpact.core.text.markup import Html, joined, tag

if TYPE_CHECKING:
    from gridpact.apps.web.request_context import Visit

POLICY = (
    "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self' data:; "
    "connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
)
"""Content security policy: no resources from other hosts, and no inline scripts."""
ACCOUNT = "/account"
"""Path of the account page."""


def page(visit: Visit, title: str, *body: str, status: int = 200) -> Response[str]:
    """Return a whole page with a title and its parts."""
    words = visit.words
    head = joined(
        Html('<meta charset="utf-8">'),
        Html('<meta name="viewport" content="width=device-width, initial-scale=1">'),
        Html('<meta name="color-scheme" content="light dark">'),
        tag("title", f"{title} · {visit.site.name}"),
        Html(f'<link rel="stylesheet" href="{asset_address("style.css")}">'),
        Html('<link rel="icon" href="data:,">'),
        tag("script", src=asset_address("live.js"), defer=True),
    )
    notice = tag("p", words("frame.rehearsal"), class_="problem") if visit.site.is_rehearsal else ""
    body_element = tag(
        "body",
        tag("a", words("frame.skip"), href="#content", class_="skip"),
        tag("header", tag("a", visit.site.name, href="/", class_="name"), _render_links(visit)),
        tag("main", notice, tag("h1", title), *body, id="content"),
        tag("footer", _render_languages(visit), _render_account(visit)),
    )
    text = f"<!DOCTYPE html>\n{tag('html', tag('head', head), body_element, lang=words.language)}\n"
    return Response(text, media_type=MediaType.HTML, status_code=status)


def form(action: str, button: str, *fields: str, class_: str = "") -> Html:
    """Render a POST form with a submit button."""
    parts = (*fields, tag("button", button))
    return tag("form", *parts, action=action, method="post", class_=class_ or False)


def field(label: str, name: str, kind: str = "text", **attributes: str | bool) -> Html:
    """Render an input field with its label above it."""
    settings = {"type": kind, "name_": name, **attributes}
    written = tag("input", **settings).removesuffix("</input>")
    return tag("label", tag("span", label), Html(written))


def _render_links(visit: Visit) -> Html:
    role = visit.account.role if visit.account else None
    links = visit.site.links(role)
    return tag("nav", *(_render_link(visit, link.path, visit.words(link.text)) for link in links))


def _render_link(visit: Visit, path: str, text: str) -> Html:
    here = "page" if visit.path == path else False
    return tag("a", text, href=path, aria_current=here)


def _render_languages(visit: Visit) -> Html:
    back = quote(visit.path, safe="")
    others = {key: name for key, name in LANGUAGES.items() if key != visit.words.language}
    links = (
        tag("a", name, href=f"/language/{key}?back={back}", lang=key, hreflang=key)
        for key, name in others.items()
    )
    return tag("p", *links)


def _render_account(visit: Visit) -> Html:
    if visit.account is None:
        return tag("p", tag("a", visit.words("frame.sign_in"), href="/sign-in"))
    button = form("/sign-out", visit.words("frame.sign_out"), class_="plain")
    name = visit.account.name
    if name == "office":  # as the first start names it in any language
        name = visit.words("account.office")
    return tag("div", _render_link(visit, ACCOUNT, name), button, class_="account")
