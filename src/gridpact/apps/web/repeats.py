"""The response to a form that was sent before."""

from typing import TYPE_CHECKING, Any

from litestar import Response
from litestar.concurrency import sync_to_thread
from litestar.datastructures import MutableScopeHeaders

from gridpact.apps.web.framework.errors import list_problems, render_error
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import SUBMISSION, WebRequest, get_context
from gridpact.apps.web.framework.submissions import Submission, take_request
from gridpact.apps.web.sign_in.auth import HOME
from gridpact.community.actions.execution import find_outcome
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message, Parameter

if TYPE_CHECKING:
    from litestar.types import Message as AsgiMessage
    from litestar.types import Scope


async def answer_repeat(request: WebRequest) -> Response[Any] | None:
    """Return the first outcome of a repeated form; None if the form is to be handled."""
    context = get_context(request)
    sent = take_request(context, f"{request.url.path}?{request.url.query}", get_form(request))
    if sent is None or context.role is None:
        return None
    submissions = request.app.state.submissions
    if first := await submissions.find_first(sent):
        toast = first.toast
        return redirect(
            request, first.location, toast and _confirm(toast.text), toast.undo if toast else ""
        )
    # Nothing is awaited since the search, so no second submission can slip in between.
    request.scope["state"][SUBMISSION] = submissions.add(sent)
    try:  # The server may have restarted since the first submission.
        stored = await sync_to_thread(find_outcome, context.folder.path, sent)
    except InputError as error:
        text = Message("Nothing was changed.")
        return await sync_to_thread(render_error, request, text, 409, list_problems(error))
    if stored is None or stored.summary is None:
        return None
    request.scope["state"].pop(SUBMISSION).answered.set()  # This response is not the first one.
    return redirect(request, HOME[context.role], _confirm(stored.summary))


async def record_response(message: AsgiMessage, scope: Scope) -> None:
    """Remember the redirect that answers a form."""
    submission: Submission | None = scope.get("state", {}).get(SUBMISSION)
    if submission and message["type"] == "http.response.start":
        submission.location = MutableScopeHeaders.from_message(message).get("location", "")


def _confirm(summary: Parameter) -> Message:
    return Message("{summary} The form was sent again, but counts once.", summary=summary)
