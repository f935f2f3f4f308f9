"""Litestar application with the error handlers, headers and limits that all routes share."""

from contextlib import AsyncExitStack, asynccontextmanager
from typing import TYPE_CHECKING, Any

from litestar import Litestar, Request, Response, Router
from litestar.datastructures import MutableScopeHeaders, State
from litestar.exceptions import ClientException, HTTPException
from litestar.openapi.config import OpenAPIConfig

from gridpact.apps.web.assets import send_asset
from gridpact.apps.web.data.uploads import FILES_MAX
from gridpact.apps.web.framework.confirmation import UnconfirmedError, ask_for_confirmation
from gridpact.apps.web.framework.errors import (
    API,
    explain_bug,
    explain_http_error,
    explain_input_error,
)
from gridpact.apps.web.framework.forms import get_form, receive_form
from gridpact.apps.web.framework.lost_forms import keep_lost_form
from gridpact.apps.web.framework.proxy import SAFE, reject_foreign
from gridpact.apps.web.framework.request_context import SUBMISSION
from gridpact.apps.web.framework.submissions import FIELD, Submissions
from gridpact.apps.web.repeats import answer_repeat, record_response
from gridpact.core.errors import InputError
from gridpact.core.version import __version__

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from litestar.types import Message, Scope

    from gridpact.apps.web.framework.site import Site

BODY_BYTES_MAX = 2**20
POLICY = (
    "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self' data:; "
    "connect-src 'self'; manifest-src 'self'; form-action 'self'; base-uri 'none'; "
    "frame-ancestors 'none'"
)
"""Content security policy: no resources from other hosts, and no inline scripts."""
HEADERS = {
    "content-security-policy": POLICY,
    "referrer-policy": "same-origin",
    "x-content-type-options": "nosniff",
    "cache-control": "no-store",
}
"""Default headers of every response, including errors. A handler may override them."""


def make_app(
    site: Site, hosts: Sequence[str], address: str = "", local_address: str = ""
) -> Litestar:
    """Create the server's application.

    Args:
        site: the site to serve.
        hosts: allowed values of the Host header.
        address: public base URL for links that are shared; if empty, the request's base URL.
        local_address: base URL of a server that only its own machine can reach.
    """
    app = build_routes(site)
    attach_site(app, site, hosts, address, local_address)
    return app


def build_routes(site: Site) -> Litestar:
    """Create an application with a site's routes, which takes most of a server's start."""
    # Litestar wraps a synchronous handler each time it is registered. A router registers a copy,
    # so that module-level handlers can serve several applications.
    router = Router("/", route_handlers=[item for part in site.parts for item in part.handlers])
    return _App(
        [send_asset, router],
        request_class=_Request,
        before_request=_prepare_or_repeat,
        before_send=[add_headers, record_response, keep_lost_form],
        exception_handlers={
            HTTPException: explain_http_error,
            InputError: explain_input_error,
            UnconfirmedError: ask_for_confirmation,
            Exception: explain_bug,
        },
        openapi_config=OpenAPIConfig(
            "gridpact", __version__, use_handler_docstrings=True, render_plugins=(), path="/unused"
        ),
        include_in_schema=False,  # API routes opt in
        request_max_body_size=BODY_BYTES_MAX,
        multipart_form_part_limit=FILES_MAX,
        lifespan=[_run_parts],
        logging_config=None,
    )


def attach_site(
    app: Litestar, site: Site, hosts: Sequence[str], address: str, local_address: str = ""
) -> None:
    """Let an application that is not running serve a site with the same routes."""
    app.state = State({"site": site, "hosts": frozenset(hosts), "address": address})
    app.state.local_address = local_address
    app.state.submissions = Submissions()
    for part in site.parts:
        app.state.update(part.state or {})


@asynccontextmanager
async def _run_parts(app: Litestar) -> AsyncIterator[None]:
    async with AsyncExitStack() as stack:
        for part in app.state.site.parts:
            if part.running is not None:
                await stack.enter_async_context(part.running(app))
        yield


class _App(Litestar):
    """Application that handles HEAD like GET; the ASGI server omits the body."""

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        """Serve a request."""
        if scope["type"] == "http" and scope["method"] == "HEAD":
            scope = {**scope, "method": "GET"}
        try:
            await super().__call__(scope, receive, send)
        finally:  # Repetitions of a form wait for this, however the first one ends.
            if submission := scope.get("state", {}).get(SUBMISSION):
                submission.answered.set()


class _Request(Request[Any, Any, Any]):
    """A request that treats too deeply nested JSON as the client's error."""

    async def json(self) -> Any:
        """Decode the body."""
        try:
            return await super().json()
        except RecursionError as error:
            raise ClientException("The JSON is nested too deeply.") from error


async def prepare_request(request: Request[Any, Any, Any]) -> None:
    """Check a request's origin, and read its form."""
    reject_foreign(request)
    if request.method not in SAFE and not request.url.path.startswith(API):
        await receive_form(request)


async def _prepare_or_repeat(request: Request[Any, Any, Any]) -> Response[Any] | None:
    await prepare_request(request)
    return await answer_repeat(request) if FIELD in get_form(request).values else None


async def add_headers(message: Message, _: Scope) -> None:
    """Add the default security and cache headers to a response."""
    if message["type"] == "http.response.start":
        headers = MutableScopeHeaders.from_message(message)
        for name, value in HEADERS.items():
            headers.setdefault(name, value)
