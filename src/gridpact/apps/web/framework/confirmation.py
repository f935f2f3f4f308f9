"""The question that a form without a preview asks if its action has warnings."""

from litestar import Response

from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.community.actions.execution import require_confirmed_digest
from gridpact.community.actions.types import Action, compute_digest
from gridpact.community.findings import Level

_ACCEPTED = "accepted-warnings"


def ask_about_warnings[Preview, Result](
    request: WebRequest, action: Action[Preview, Result], back: str, seen: str = ""
) -> Response[str] | None:
    """Return a page that sends the form again; None without warnings, or if they were accepted.

    Raises:
        InputError: the action is not possible, or its plan does not have the digest `seen`.
    """
    context = get_context(request)
    plan = action.plan(context.community.read().office, context.today)
    require_confirmed_digest(action, plan, seen)
    warnings = [finding for finding in plan.findings if finding.level is not Level.NOTE]
    digest = compute_digest([str(finding) for finding in warnings])
    form = get_form(request)
    if not warnings or form.values.get(_ACCEPTED) == digest:
        return None
    fields = form.selections | {_ACCEPTED: [digest]}
    page = "office/confirmation.html"
    return render(request, page, title=action.title, findings=warnings, fields=fields, back=back)
