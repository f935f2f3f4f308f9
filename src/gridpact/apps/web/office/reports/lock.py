"""The lock on a finished year."""

from __future__ import annotations

from litestar import post
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.actions import start
from gridpact.apps.web.request_context import WebRequest
from gridpact.community.actions.past_periods import LockYear


@post("/reports/{year:int}/lock", sync_to_thread=True)
def lock_year(request: WebRequest, year: FromPath[int]) -> Redirect:
    """Lock a year."""
    return start(request, LockYear(year), f"/office/reports?year={year}")


@post("/reports/{year:int}/unlock", sync_to_thread=True)
def unlock_year(request: WebRequest, year: FromPath[int]) -> Redirect:
    """Unlock a year."""
    return start(request, LockYear(year, is_locked=False), f"/office/reports?year={year}")
