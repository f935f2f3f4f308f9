"""The history's record of changes to who can open the office."""

from contextlib import AbstractContextManager

from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.apps.web.framework.submissions import name_author
from gridpact.community.actions.access_log import log_access_change
from gridpact.community.actions.requests import Request
from gridpact.core.text.translation import Message


def log_change(context: RequestContext, summary: Message) -> AbstractContextManager[None]:
    """Return a block whose change appears in the history under the current user's name."""
    request = Request("web", name_author(context))
    return log_access_change(context.folder.path, request, context.now, summary)
