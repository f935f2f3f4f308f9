"""Litestar application with the error handlers, headers and limits that all routes share."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urlsplit

import structlog
from litestar import Litestar, MediaType, Request, Response
from litestar.datastructures import MutableScopeHeaders, State
from litestar.exceptions import (
    ClientException,
    HTTPException,
    NotAuthorizedException,
    PermissionDeniedException,
)
from litestar.openapi.config import OpenAPIConfig
from litestar.response import Redirect

from gridpact.apps.web.api.problems import input_problems, request_problems
from gridpact.apps.web.assets import send_asset
from gridpact.apps.web.layout import POLICY, page
from gridpact.apps.web.request_context import visit_of
from gridpact.core.errors import InputError
from gridpact.core.text.markup import tag
from gridpact.core.version import __version__

if TYPE_CHECKING:
    from collections.abc import Sequence

    from litestar.types import Message, Scope

    from gridpact.apps.web.site import Site

SAFE = {"GET", "HEAD", "OPTIONS"}
BODY_BYTES_MAX = 2**20
HEADERS = {
    "content-security-policy": POLICY,
    "referrer-policy": "same-origin",
    "x-content-type-options": "nosniff",
    "cache-control": "no-store",
}
"""Default headers of every response, including errors. A handler may override them."""
API = "/api/"
SOON = 503
"""HTTP status while the server is starting."""
WORDS = {403: "frame.not_yours", 404: "frame.not_found", 413: "frame.too_large"}
"""Translation key of the error text for each HTTP status."""
_log = structlog.get_logger(__name__)


def make_app(site: Site, hosts: Sequence[str], address: str = "") -> Litestar:
    """Create the server's application.

    Args:
        site: the site to serve.
        hosts: allowed values of the Host header.
        address: public base URL for links that are shared; if empty, the request's base URL.
    """
    return _App(
        [send_asset, *(handler for part in site.parts for handler in part.handlers)],
        request_class=_Request,
        before_request=refuse_foreign,
        before_send=[add_headers],
        exception_handlers={
            HTTPException: explain,
            InputError: explain_input,
            Exception: explain_bug,
        },
        openapi_config=OpenAPIConfig(
            "gridpact", __version__, use_handler_docstrings=True, render_plugins=(), path="/unused"
        ),
        include_in_schema=False,  # API routes opt in
        request_max_body_size=BODY_BYTES_MAX,
        lifespan=[part.running for part in site.parts if part.running is not None],
        state=State({"site": site, "hosts": frozenset(hosts), "address": address}),
        logging_config=None,
    )


class _App(Litestar):
    """Application that handles HEAD like GET; the ASGI server omits the body."""

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        """Serve a request."""
        if scope["type"] == "http" and scope["method"] == "HEAD":
            scope = {**scope, "method": "GET"}
        await super().__call__(scope, receive, send)


class _Request(Request[Any, Any, Any]):
    """A request that treats too deeply nested JSON as the client's error."""

    async def json(self) -> Any:
        """Decode the body."""
        try:
            return await super().json()
        except RecursionError as error:
            raise ClientException("The JSON is nested too deeply.") from error


async def refuse_foreign(request: Request[Any, Any, Any]) -> None:
    """Reject cross-site requests that would act on behalf of the signed-in user.

    Raises:
        PermissionDeniedException: the Origin is another site, or the Host is not allowed.
    """
    host = urlsplit(f"//{request.headers.get('host', '')}").hostname
    if host not in request.app.state.hosts:
        raise PermissionDeniedException("this server has another name; --url sets it")
    origin = request.headers.get("origin")
    if request.method not in SAFE and origin and origin != str(request.base_url).rstrip("/"):
        raise PermissionDeniedException("sent by a page of another site")


async def add_headers(message: Message, _: Scope) -> None:
    """Add the default security and cache headers to a response."""
    if message["type"] == "http.response.start":
        headers = MutableScopeHeaders.from_message(message)
        for name, value in HEADERS.items():
            headers.setdefault(name, value)


def explain(request: Request[Any, Any, Any], error: HTTPException) -> Response[Any]:
    """Render an HTTP error as a page, or as JSON for API routes."""
    if request.url.path.startswith(API):
        return Response(
            request_problems(error), status_code=error.status_code, headers=error.headers
        )
    visit = visit_of(request)
    if isinstance(error, NotAuthorizedException):
        address = quote(request.url.path, safe="/")
        return Redirect(f"/sign-in?back={address}", status_code=303)
    if error.status_code == SOON:
        response = page(
            visit, visit.words("frame.begins"), tag("p", visit.words("frame.soon")), status=SOON
        )
        response.headers["refresh"] = "2"
        return response
    text = tag("p", visit.words(WORDS.get(error.status_code, "frame.refused")))
    return page(visit, visit.words("frame.sorry"), text, status=error.status_code)


def explain_input(request: Request[Any, Any, Any], error: InputError) -> Response[Any]:
    """Render an InputError, listing all problems for API routes.

    Pages handle invalid user input themselves, so on a page this error means that a file on the
    server is unreadable.
    """
    if request.url.path.startswith(API):
        return Response(input_problems(error), status_code=422)
    _log.error("cannot read what a page needs", path=request.url.path, reason=str(error))
    visit = visit_of(request)
    text = tag("p", visit.words("frame.unreadable"))
    return page(visit, visit.words("frame.sorry"), text, status=500)


def explain_bug(request: Request[Any, Any, Any], error: Exception) -> Response[Any]:
    """Log an unexpected exception and respond with status 500, without details."""
    _log.error("request failed", path=request.url.path, exc_info=error)
    return Response(
        "Something went wrong here; the server's log says what.",
        status_code=500,
        media_type=MediaType.TEXT,
    )
