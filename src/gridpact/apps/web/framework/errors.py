"""Error responses: pages for people, and JSON for the API."""

import re
from traceback import format_exception
from typing import Any

from litestar import MediaType, Response
from litestar.exceptions import HTTPException, NotAuthorizedException

from gridpact.apps.web.framework.forms import describe_effect
from gridpact.apps.web.framework.lost_forms import get_referrer, send_to_sign_in
from gridpact.apps.web.framework.problems import input_problems, request_problems
from gridpact.apps.web.framework.proxy import ForeignRequestError
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest
from gridpact.community.views.backups.office_copy import UNCONFIRMED
from gridpact.core.errors import InputError, Problem
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message
from gridpact.node.client.outages import NodeDownError

API = "/api/"
STARTING = 503
_FAILED = Message("That did not work")
_EXPLANATIONS = {
    403: Message("Your account cannot open this page."),
    404: Message("This page does not exist, or has expired."),
    413: Message("The form or file is too large."),
}
_UNREADABLE_REQUEST = Message("The request could not be read. Reload the page and try again.")
_log = get_logger(__name__)


def render_error(
    request: WebRequest,
    text: Message,
    status: int,
    problems: list[Problem] | None = None,
    title: Message = _FAILED,
) -> Response[str]:
    """Render an error page, with a link to the page from which the request came."""
    is_starting = status == STARTING and not problems
    return render(
        request,
        "error.html",
        status=status,
        title=title,
        text=text,
        tone="wait" if is_starting else "bad",
        problems=problems or [],
        back="" if is_starting else get_referrer(request),
    )


def list_problems(error: Exception) -> list[Problem]:
    """Return the reasons why an operation failed."""
    if isinstance(error, InputError):
        return list(error.problems)
    if error.args and isinstance(error.args[0], Message):
        return [Problem("", error.args[0])]
    return [Problem("", line) for line in str(error).splitlines()]


def explain_http_error(request: WebRequest, error: HTTPException) -> Response[Any]:
    """Render an HTTP error, or send a visitor to the sign-in page."""
    status = error.status_code
    if request.url.path.startswith(API):
        return Response(request_problems(error), status_code=status, headers=error.headers)
    if isinstance(error, NotAuthorizedException):
        return send_to_sign_in(request)
    if isinstance(error, ForeignRequestError):
        return render_error(request, error.fault.text, status, title=error.fault.title)
    if status == STARTING:
        text = Message("This page reloads by itself in a few seconds.")
        response = render_error(request, text, status, title=Message("The market is starting"))
        response.headers["refresh"] = "1"
        return response
    return render_error(request, _EXPLANATIONS.get(status, _UNREADABLE_REQUEST), status)


def explain_rejection(request: WebRequest, error: Exception) -> Response[Any]:
    """Show the office why its request was rejected."""
    problems = list_problems(error)
    status = 503 if isinstance(error, NodeDownError) else 422
    return render_error(request, describe_effect(problems), status, problems)


def explain_input_error(request: WebRequest, error: InputError) -> Response[Any]:
    """Render an InputError, listing all problems for API routes.

    Pages handle invalid user input themselves, so on a page this error means that a file on the
    server is unreadable. Its details may name other members, and go only to the log.
    """
    is_outage = isinstance(error, NodeDownError)
    if request.url.path.startswith(API):
        return Response(input_problems(error), status_code=503 if is_outage else 422)
    if is_outage:
        return explain_rejection(request, error)
    if error.problems[0].code == UNCONFIRMED:  # Its text has no personal values.
        text = Message("This file is not available yet. Please try again later.")
        return render_error(request, text, 409, list_problems(error))
    _log.error("cannot read the data of a page", path=_describe_path(request), reason=str(error))
    text = Message("The community's files could not be read. Please tell the office.")
    return render_error(request, text, 500)


def explain_bug(request: WebRequest, error: Exception) -> Response[Any]:
    """Log an unexpected exception and respond with status 500, without details."""
    # The logger's own tracebacks show local variables, which may hold passwords.
    _log.error(
        "request failed", path=_describe_path(request), exception="".join(format_exception(error))
    )
    text = "The server could not complete this request. Its log has the details."
    return Response(text, status_code=500, media_type=MediaType.TEXT)


def _describe_path(request: WebRequest) -> str:
    """Return the path for the log, without the token of an invitation or a password reset."""
    return re.sub("^/invitation/.*", "/invitation/TOKEN", request.scope["path"], flags=re.DOTALL)
