"""An entry of the office's to-do list, which each section contributes to."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Literal, NamedTuple

from gridpact.core.text.translation import Message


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
