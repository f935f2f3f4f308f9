"""The table of members' earlier values, by which an older member table is recognised."""

from datetime import date
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.database.cache import cache_query
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterable
    from sqlite3 import Connection


class Span(NamedTuple):
    """A value of a member, or of one of its metering points, from a first to a last day."""

    point: str
    value: float | str
    first_day: date = FIRST_DATE
    last_day: date = LAST_DATE


class ReplacedValue(NamedTuple):
    """The value that one subject of a member had before a change."""

    member: str
    subject: str
    value: list[Span]
    expected: list[Span] | None
    """The last value that was not in doubt, if the office is asked about the change."""


@cache_query
def read_replaced_values(db: Connection) -> dict[tuple[str, str], list[ReplacedValue]]:
    """Return the replaced values by member id and subject, the oldest first."""
    decode = msgspec.json.Decoder(list[Span]).decode
    history: dict[tuple[str, str], list[ReplacedValue]] = {}
    rows = db.execute("SELECT * FROM replaced_values ORDER BY id")
    for _, member, subject, value, expected in rows:
        item = ReplacedValue(member, subject, decode(value), expected and decode(expected))
        history.setdefault((member, subject), []).append(item)
    return history


def insert_replaced_values(db: Connection, values: Iterable[ReplacedValue]) -> None:
    """Add the values that a change of members replaces."""
    for member, subject, *sides in values:
        texts = (None if side is None else msgspec.json.encode(side).decode() for side in sides)
        row = (member, subject, *texts)
        db.execute("INSERT INTO replaced_values VALUES (NULL, ?, ?, ?, ?)", row)
