"""Questions: findings that follow from the stored state, and stay until somebody answers them."""

from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.community.findings import Finding


@dataclass(frozen=True, slots=True)
class Question:
    """An open question."""

    id: str
    """The name by which it is answered, and the subject of its stored answer."""
    finding: Finding
    value: str = ""
    """The values that an answer covers."""
    member: str = ""
    """The id of the member whom it concerns, if it concerns only one."""
    changes_documents: bool = True
    """Whether its answer can change the next documents, so that `close` repeats it."""
    first_day: date = date.min
    """The first day whose documents its answer can change."""
