"""The lock on a finished year."""

from typing import Any

from litestar import Response, post
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import start
from gridpact.apps.web.framework.request_context import WebRequest
from gridpact.community.actions.corrections.past_periods import LockYear


@post("/reports/{year:int}/lock", sync_to_thread=True)
def lock_year(request: WebRequest, year: FromPath[int]) -> Response[Any]:
    """Lock a year."""
    return _start(request, LockYear(year))


@post("/reports/{year:int}/unlock", sync_to_thread=True)
def unlock_year(request: WebRequest, year: FromPath[int]) -> Response[Any]:
    """Unlock a year."""
    return _start(request, LockYear(year, is_locked=False))


def _start(request: WebRequest, action: LockYear) -> Response[Any]:
    back = f"/office/reports?year={action.year}"
    return start(request, action, back, strict=True)
