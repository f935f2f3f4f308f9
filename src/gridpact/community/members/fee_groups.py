"""A member's fee groups as the text of a cell, such as `Full; Reduced from 2027-01-01`."""

from typing import TYPE_CHECKING

from gridpact.community.members.vat_statuses import split_statuses
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.member_types import GroupSteps

NO_GROUP = "-"


def format_groups(steps: GroupSteps, preposition: str = "from") -> str:
    """Return the cell with a member's groups."""
    return "; ".join(
        name if day == FIRST_DATE else f"{name or NO_GROUP} {preposition} {day}"
        for day, name in steps
    )


def parse_groups(text: str) -> dict[date, str]:
    """Return a cell's groups by first day. Only semicolons separate them, as in `Fee 2,50`.

    >>> list(parse_groups("Fee 2,50 from 2027-01-01; - from 2028-01-01").values())
    ['', 'Fee 2,50', '']
    """
    steps = split_statuses(f";{text}", ";") or split_statuses(text, ";") or {FIRST_DATE: text}
    return {day: "" if name == NO_GROUP else name for day, name in steps.items()}
