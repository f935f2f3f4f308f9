"""The table of answers to the office's questions."""

from __future__ import annotations

from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from collections.abc import Iterable
    from sqlite3 import Connection

LEAVE = "leave"
"""The answer that changes nothing, and keeps a question quiet while its values stay the same."""
ASKED = "asked"
"""Stands in for the answer to a question that an import has raised."""


class Answer(NamedTuple):
    """A person's decision about one subject."""

    subject: str
    member: str
    """The id of the member whom the subject concerns, if any. Its erasure deletes the answer."""
    value: str
    """The values that the answer covers. With other values, the question returns."""
    answer: str
    author: str
    day: date


@cache_query
def read_answers(db: Connection) -> dict[str, Answer]:
    """Return the latest answer for each subject."""
    rows = db.execute("SELECT * FROM answers ORDER BY id")
    return {
        subject: Answer(subject, member, value, answer, author, date.fromisoformat(day))
        for _, subject, member, value, answer, author, day in rows
    }


def insert_answers(db: Connection, answers: Iterable[Answer]) -> None:
    """Store answers, which replace earlier ones to their subjects."""
    rows = ((*item[:-1], item.day.isoformat()) for item in answers)
    db.executemany("INSERT INTO answers VALUES (NULL, ?, ?, ?, ?, ?, ?)", rows)
