"""A member's VAT statuses as the text of a cell, such as `private, standard from 2027-01-01`."""

import re
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.invoicing.tax_profile import DEFAULT_STATUS
from gridpact.community.member_types import key_of
from gridpact.community.members import cells
from gridpact.community.members.columns import plain_name
from gridpact.core.errors import shown
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.member_types import Member
    from gridpact.community.members.rows import Row

_STEP = re.compile(r"(.+) (?:from|ab|seit) (\d\S+)", re.IGNORECASE)
_EXAMPLE = "private, standard from 2027-01-01"


def format_statuses(member: Member, names: Mapping[str, str], preposition: str = "from") -> str:
    """Return the cell with a member's statuses, using other `names` for some of them."""
    first, *later = member.vat_steps or [(FIRST_DATE, member.vat)]
    steps = (f"{names.get(status, status)} {preposition} {day}" for day, status in later)
    return ", ".join([names.get(first[1], first[1]), *steps])


def split_statuses(text: str, separators: str = ",;") -> dict[date, str] | None:
    """Return a cell's words by first day, or None unless all but the first have rising dates."""
    first, *later = re.split(rf"\s*[{separators}]\s*", text)
    words = {FIRST_DATE: first}
    for part in later:
        match = _STEP.fullmatch(part)
        day = cells.parse_day(match[2]) if match else None
        if not (match and day and max(words) < day < LAST_DATE):
            return None
        words[day] = match[1]
    return words


def read_statuses(name: str, rows: Sequence[Row], known: Mapping[str, str]) -> dict[date, str]:
    """Return the statuses that a member's rows give, by first day; none if the cells are empty.

    Args:
        known: the status for each word that a cell may have.
    """

    def parse(text: str) -> dict[date, str] | None:
        words = split_statuses(text) or {FIRST_DATE: text}
        steps = {day: known.get(plain_name(word), "") for day, word in words.items()}
        return steps if steps and all(steps.values()) else None

    rule = Message(
        "{statuses}; or a change, such as “{example}”",
        statuses=", ".join(known),
        example=_EXAMPLE,
    )
    empty: dict[date, str] = {}
    filled = [(row, own) for row in rows if (own := row.read("vat", parse, empty, rule))]
    # Rows differ by their first days, unless a cell has dates of its own.
    has_dates = any(len(own) > 1 for _, own in filled)
    if filled and not has_dates:
        earlier = _list_earlier_rows(rows, [row for row, _ in filled])
        filled += ((row, {FIRST_DATE: DEFAULT_STATUS}) for row in earlier)
    if all(own == filled[0][1] for _, own in filled):
        return filled[0][1] if filled else {}
    steps: dict[date, tuple[Row, dict[date, str]]] = {}
    for row, own in filled:
        day = FIRST_DATE if has_dates else _read_first_day(row)
        first, other = steps.setdefault(day, (row, own))
        if own != other:
            row.reject(
                Message(
                    "{name} has {column} {value}, but {other} in row {row}. Correct one of them. "
                    "If the status changes, write both in each row, as in “{example}”.",
                    name=name,
                    column=row.columns["vat"],
                    value=shown(row.text("vat")),
                    other=shown(first.text("vat")),
                    row=str(first.line),
                    example=_EXAMPLE,
                )
            )
    return {day: own[FIRST_DATE] for day, (_, own) in steps.items()}


def _list_earlier_rows(rows: Sequence[Row], filled: Sequence[Row]) -> list[Row]:
    """Return the rows without a status that the first row with one continues.

    An empty cell usually means the status of the member's other rows. But somebody who splits a
    metering point's row, and enters a status only in the later part, means a change.
    """
    first_day = min(map(_read_first_day, filled))
    points = {key_of(row.text("point")) for row in filled}
    return [
        row
        for row in rows
        if row.text("to") and key_of(row.text("point")) in points
        if (cells.parse_last_day(row.text("to")) or LAST_DATE) < first_day
    ]


def _read_first_day(row: Row) -> date:
    # `read_holdings` reports an invalid day.
    return (cells.parse_day(row.text("from")) if row.text("from") else None) or FIRST_DATE
