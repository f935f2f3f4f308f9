"""HTML builders of the pages that have no template yet."""

from __future__ import annotations

from typing import TYPE_CHECKING

from litestar import MediaType, Response

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.navigation import find_current, list_links
from gridpact.apps.web.templating import build_environment
from gridpact.core.text.markup import Html, joined, tag

if TYPE_CHECKING:
    from gridpact.apps.web.request_context import RequestContext

ACCOUNT = "/account"


def page(context: RequestContext, title: str, *body: str, status: int = 200) -> Response[str]:
    """Return a whole page with a title and its parts."""
    links = list_links(context)
    layout = {None: "public", Role.MEMBER: "member"}.get(context.role, "office")
    template = build_environment(context.words).get_template("old_page.html")
    text = template.render(
        context=context,
        site=context.site,
        folder=context.folder,
        layout=f"layouts/{layout}.html",
        links=links,
        current_section=find_current(links, context.path),
        own_address=context.path,
        toast=None,
        title=title,
        body=joined(*body),
    )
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
