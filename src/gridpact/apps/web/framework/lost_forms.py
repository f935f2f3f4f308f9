"""The way to the sign-in page, on which a form keeps its text."""

import re
from contextlib import suppress
from typing import TYPE_CHECKING
from urllib.parse import unquote, urlencode

from litestar.exceptions import HTTPException
from litestar.response import Redirect

from gridpact.apps.web.framework.addresses import own_path
from gridpact.apps.web.framework.drafts import Draft
from gridpact.apps.web.framework.forms import build_form
from gridpact.apps.web.framework.proxy import reject_foreign
from gridpact.apps.web.framework.request_context import BROWSER, WebRequest, get_context
from gridpact.apps.web.framework.submissions import FIELD, SECTIONS

if TYPE_CHECKING:
    from litestar.types import Message, Scope

BODY_BYTES_MAX = 2**20
"""A longer body is an upload, which is not read for a user who is not signed in."""
_LOST = "lost_form"
"""Key of a request's state, with the request and the page to which the sign-in returns."""
_ORIGIN = re.compile(r"^https?://[^/]*")


def get_referrer(request: WebRequest) -> str:
    """Return the path of the page from which a request came, or `/`."""
    return own_path(_ORIGIN.sub("", request.headers.get("referer", "")))


def send_to_sign_in(request: WebRequest) -> Redirect:
    """Redirect to the sign-in page, which then returns to the page or to the form."""
    query = {"back": f"{request.url.path}?{request.url.query}".rstrip("?")}
    if request.method != "GET":
        # Many forms post to an address without a page, so the user returns to the form's page.
        query = {"lost": "true"}
        for path in (request.url.path, get_referrer(request)):
            with suppress(HTTPException):
                request.app.asgi_router.handle_routing(path.partition("?")[0], "GET")
                query |= {"back": path} if path != "/" else {}
        # An exception handler cannot wait for the body, so `keep_lost_form` reads it.
        request.scope["state"][_LOST] = request, unquote(query.get("back", "").partition("?")[0])
    return Redirect(f"/sign-in?{urlencode(query, safe='/')}", status_code=303)


async def keep_lost_form(message: Message, scope: Scope) -> None:
    """Keep the text of a form before the redirect to the sign-in page leaves."""
    if message["type"] != "http.response.start" or _LOST not in scope.get("state", {}):
        return
    request, page = scope["state"].pop(_LOST)
    site, browser = get_context(request).site, request.cookies.get(BROWSER, "")
    # The session is gone, but the browser is known for the account that last signed in with it.
    account = site.accounts.find_holder(browser, "browser", site.now_s())
    if account is None or not SECTIONS.match(request.url.path):
        return
    with suppress(HTTPException):
        # Guards run before this check. Without it, another site could prepare a form with its IBAN.
        reject_foreign(request)
        if (request.content_length or BODY_BYTES_MAX) >= BODY_BYTES_MAX:
            return
        body = await request.form()
        values = build_form(body.multi_items()).selections
        await body.close()
        values.pop(FIELD, None)
        site.drafts.add(account.id, Draft(browser, page, request.url.path, values, site.now_s()))
