"""Questions that detection raises when a file lacks the evidence for a decision."""

from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.energy.tables.table import Table


class UndecidedError(Exception):
    """A decision needs the user. `propose` adds the totals and raises `AmbiguousFormatError`.

    Args:
        answers: the settings that select each answer, by its description.
    """

    def __init__(self, question: Message, answers: Mapping[Message, Mapping[str, str]]) -> None:
        super().__init__(question)
        self.answers = answers


def reject(table: Table, message: Message) -> InputError:
    """Return the error for a file that has no plausible interpretation."""
    return InputError([Problem(table.name, message)])
