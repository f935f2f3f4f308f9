"""An entry of the office's to-do list, which each section contributes to."""

from collections.abc import Mapping
from typing import Literal, NamedTuple

from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.core.text.translation import Message

_URGENCY = {"bad": 0, "ok": 1, "wait": 2}


class Task(NamedTuple):
    """Work that waits for the office, with the page on which it is done."""

    title: Message
    """A short statement, such as "3 invoices are overdue"."""
    detail: Message
    action: Message
    """Label of the button, which starts with a verb."""
    path: str
    icon: str
    tone: Literal["ok", "wait", "bad"] = "wait"
    """Whether the work is ready to do, needs attention, or is overdue."""
    answer: Mapping[str, str] | None = None
    """For a question that can be left as it is, the fields of the form that does so."""
    code: str = ""
    """For a question, the code of its finding."""


def list_open_tasks(request: WebRequest) -> list[Task]:
    """Return the tasks of all sections, the most urgent first."""
    site = get_context(request).site
    if site.is_preparing():  # The days that a demo has yet to enter would be listed as gaps.
        return []
    sections = request.app.state.task_board.list_tasks(site.now_s())
    tasks = (task for section in sections.values() for task in section)
    return sorted(tasks, key=lambda task: _URGENCY[task.tone])
