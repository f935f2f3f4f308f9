"""Router of the office's pages, with their access guard and error handling."""

from functools import cache
from typing import Any

from litestar import Router, get
from litestar.connection import ASGIConnection
from litestar.exceptions.http_exceptions import RequestEntityTooLarge
from litestar.response import Redirect
from litestar.types import ControllerRouterHandler

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.framework.errors import explain_rejection
from gridpact.apps.web.framework.request_context import only
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.office import logins
from gridpact.apps.web.office.billing import routes as billing
from gridpact.apps.web.office.books import routes as reports
from gridpact.apps.web.office.contracts import routes as contracts
from gridpact.apps.web.office.history import show_history
from gridpact.apps.web.office.launch import routes as launch
from gridpact.apps.web.office.members import routes as members
from gridpact.apps.web.office.overview import show_overview
from gridpact.apps.web.office.payments import routes as payments
from gridpact.apps.web.office.progress import show_job
from gridpact.apps.web.office.readings import routes as readings
from gridpact.apps.web.office.settings import recovery
from gridpact.apps.web.office.settings import routes as settings
from gridpact.apps.web.office.task_board import TaskBoard
from gridpact.core.errors import GridpactError, InputError

DEMO_BYTES_MAX = 10 * 2**20
_SECTIONS = (members, contracts, readings, billing, payments, reports, settings, launch)
_GUARDS = [only(Role.OPERATOR)]


def build_office_parts(folder: MarketFolder, board: TaskBoard) -> list[Part]:
    """Return the office's routes, and the background work of its sections."""
    if folder.community is None:
        return [Part([redirect_to_network])]
    parts = [section.build_part(folder.community) for section in _SECTIONS]
    handlers = tuple(handler for part in parts for handler in part.handlers)
    router = _build_router(handlers, is_demo=folder.is_demo)
    pages = Part([router, show_history], state={"task_board": board})
    return [pages, *(Part([], part.running) for part in parts)]


@cache
def _build_router(handlers: tuple[ControllerRouterHandler, ...], *, is_demo: bool) -> Router:
    return Router(
        "/office",
        route_handlers=[show_overview, show_job, *logins.HANDLERS, *recovery.HANDLERS, *handlers],
        guards=[*_GUARDS, _limit_guest_uploads] if is_demo else _GUARDS,
        # InputError is listed explicitly to override the application's handler for it.
        exception_handlers={GridpactError: explain_rejection, InputError: explain_rejection},
    )


def _limit_guest_uploads(connection: ASGIConnection[Any, Any, Any, Any], _: object) -> None:
    """Reject large or unsized bodies, since anybody can be the demo's office."""
    headers = connection.headers
    if "transfer-encoding" in headers or int(headers.get("content-length", 0)) > DEMO_BYTES_MAX:
        raise RequestEntityTooLarge


@get("/office", guards=_GUARDS)
async def redirect_to_network() -> Redirect:
    """Send the operator of a folder without an office to the network page."""
    return Redirect("/network", status_code=303)
