"""The manual's pages, so that a page can link to them for users who have no terminal."""

import re
from functools import cache
from typing import Any
from urllib.parse import urljoin

from litestar import Response, get
from litestar.connection import ASGIConnection
from litestar.exceptions import NotFoundException
from litestar.handlers import BaseRouteHandler
from litestar.params import FromPath
from markupsafe import Markup

from gridpact.apps.manual.sources import manual_pages, read_markdown
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, only
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.help.markdown import convert_markdown

_IMAGE_TYPES = {".png": "image/png", ".svg": "image/svg+xml"}
_RELATIVE_LINK = re.compile(r'<a href="([^":#]+)(?:#[^"]*)?">(.*?)</a>', re.DOTALL)


def _admit_readers(connection: ASGIConnection[Any, Any, Any, Any], route: BaseRouteHandler) -> None:
    """Admit every user, and also the visitors of a paper's demo, whose first page links here."""
    if get_context(connection).folder.paper is None:
        only(*Role)(connection, route)


@get("/manual/{name:path}", guards=[_admit_readers], include_in_schema=False, sync_to_thread=True)
def show_manual(request: WebRequest, name: FromPath[str]) -> Response[Any]:
    """Show a page or an image. Addresses follow the manual's folders, so its links work."""
    source = f"docs{name}"
    if (path := manual_pages().get(source)) is None:
        raise NotFoundException
    if path.suffix in _IMAGE_TYPES:
        return Response(path.read_bytes(), media_type=_IMAGE_TYPES[path.suffix])
    title, body = _convert_page(source)
    return render(request, "manual.html", title=title, body=body)


@cache
def _convert_page(source: str) -> tuple[str, Markup]:
    title, html = convert_markdown(read_markdown(manual_pages()[source]))

    def unlink_missing(link: re.Match[str]) -> str:
        """Keep only the text of a link to a file of the repository that is not served."""
        target = urljoin(source, link[1])
        return link[0] if target.startswith("docs/") and target in manual_pages() else link[2]

    return title, Markup(_RELATIVE_LINK.sub(unlink_missing, html))  # noqa: S704 - only drops tags


MANUAL = Part([show_manual])
