"""The page that asks the questions of an action which the form's own page has not shown."""

from collections.abc import Sequence

from litestar import Response

from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.lost_forms import get_referrer
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest
from gridpact.community.actions.execution import UNANSWERED
from gridpact.community.findings import Finding
from gridpact.core.errors import GridpactError
from gridpact.core.text.translation import Message


class UnconfirmedError(GridpactError):
    """A form must be sent again with answers. It is no InputError, so handlers let it through."""

    def __init__(
        self, request: WebRequest, title: Message, findings: Sequence[Finding], back: str
    ) -> None:
        super().__init__(UNANSWERED)
        self.title = title
        self.findings = findings
        self.path = f"{request.url.path}?{request.url.query}".rstrip("?")
        self.fields = get_form(request).selections
        self.back = back or get_referrer(request)


def ask_for_confirmation(request: WebRequest, error: UnconfirmedError) -> Response[str]:
    """Show the findings, with a button that sends the form again."""
    return render(request, "office/confirmation.html", question=error)
