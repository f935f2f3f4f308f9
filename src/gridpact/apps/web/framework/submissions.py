"""Request ids in forms, by which a form that is sent twice has its effect once.

Each rendered form gets a random id. A double click, a reload or the back button sends the same id
with the same values, and gets the first response again.
"""

import asyncio
import re
from dataclasses import dataclass, field
from secrets import token_urlsafe
from typing import TYPE_CHECKING

from gridpact.apps.web.framework.forms import ANSWERS
from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.community.actions.requests import Request

if TYPE_CHECKING:
    from gridpact.apps.web.data.jobs import Job
    from gridpact.apps.web.framework.forms import Form
    from gridpact.apps.web.framework.toasts import Toast

FIELD = "request_id"
KEPT_MAX = 2000
"""The number of responses in memory. For older forms, the log of requests has the outcome."""
_FORM_TAG = re.compile(r'<form [^>]*method="post"[^>]*>')
SECTIONS = re.compile(r"/(office|me|network)(/|#|\?|$)")
"""The paths that change a community. Forms that sign in or out must always be executed."""


def add_hidden_fields(page: str, path: str) -> str:
    """Give each form that changes the community a new id, and the answers to the findings shown."""
    shown = " ".join(re.findall(r' data-answers="([^"]+)"', page))
    answers = f'<input type="hidden" name="{ANSWERS}" value="{shown}">' if shown else ""

    def add(tag: re.Match[str]) -> str:
        action = re.search(r' action="([^"]*)"', tag[0])
        if not SECTIONS.match(action[1] if action else path):
            return tag[0]
        return f'{tag[0]}<input type="hidden" name="{FIELD}" value="{token_urlsafe(16)}">{answers}'

    return _FORM_TAG.sub(add, page)  # Users' text is escaped, so it contains no tag.


def name_author(context: RequestContext) -> str:
    """Return the user as the history names it. A member's account name is personal data."""
    account = context.account
    if account is None:
        return ""
    return context.member or account.name


def take_request(context: RequestContext, url: str, form: Form) -> Request | None:
    """Remove the id from a submitted form, and return the request that it identifies, if any."""
    form.selections.pop(FIELD, None)
    request_id = form.values.pop(FIELD, "")
    if not (request_id and context.account):
        return None
    # Litestar yields the fields in the order of a set, which differs after a restart.
    values = repr((url, sorted(form.selections.items())))
    return Request("web", name_author(context), request_id, values)


@dataclass(slots=True)
class Submission:
    """A form that was sent, and the response to it."""

    request: Request
    answered: asyncio.Event = field(default_factory=asyncio.Event)
    location: str = ""
    """The target of the redirect. Any other response, such as a rejected form, is not repeated."""
    toast: Toast | None = None
    job: Job | None = None


class Submissions:
    """The latest submission of each form. Only the event loop's thread may use it."""

    def __init__(self) -> None:
        self._latest: dict[str, Submission] = {}

    async def find_first(self, request: Request) -> Submission | None:
        """Return the successful submission that a request repeats, after waiting for it."""
        while (first := self._latest.get(request.hashed_id)) and not first.answered.is_set():
            await first.answered.wait()
        if first is None or first.request != request or (first.job and first.job.has_failed):
            return None
        return first if first.location else None

    def add(self, request: Request) -> Submission:
        """Register a request that is about to be handled."""
        self._latest.pop(request.hashed_id, None)
        submission = self._latest[request.hashed_id] = Submission(request)
        if len(self._latest) > KEPT_MAX:
            del self._latest[next(iter(self._latest))]
        return submission
