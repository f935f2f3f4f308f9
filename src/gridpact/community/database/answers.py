"""The table of answers to the office's questions."""

from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.database.cache import cache_query
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from pathlib import Path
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


def encode_by_day(values: Mapping[date, object]) -> str:
    """Return typed values as JSON, with the first and last day of each run of equal ones.

    >>> encode_by_day({date(2026, 5, 1): 9, date(2026, 5, 2): 9, date(2026, 5, 4): 9})
    '[["2026-05-01","2026-05-02",9],["2026-05-04","2026-05-04",9]]'
    """
    runs: list[tuple[date, date, object]] = []
    for day in sorted(values):
        is_continued = runs and runs[-1][1:] == (day - timedelta(days=1), values[day])
        first_day = runs.pop()[0] if is_continued else day
        runs.append((first_day, day, values[day]))
    return msgspec.json.encode(runs, order="deterministic").decode()


def decode_by_day(text: str) -> dict[date, object]:
    """Return the values of `encode_by_day`, or none for the text of an answer of version 0.4.0."""
    try:
        runs = msgspec.json.decode(text, type=list[tuple[date, date, object]])
    except msgspec.DecodeError:
        return {}
    return {day: value for first, last, value in runs for day in days_between(first, last)}


def read_left_items(folder: Path, subject: str) -> list[str]:
    """Return the words of the value that was left, for a question about several items."""
    answer = read_answers(folder).get(subject)
    return answer.value.split() if answer and answer.answer == LEAVE else []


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
