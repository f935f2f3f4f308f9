"""Store of circulars, the office's letters to all members, with the state of each delivery.

It has members' ids, but no names or addresses, which are read when a letter is sent or printed.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import date
from pathlib import Path
from typing import Literal, NamedTuple

from gridpact.community.members.side_tables import SideTable

FILE = "circulars.sqlite"
State = Literal["pending", "unconfirmed", "sent", "rejected", "paper"]
"""Only a `pending` letter is e-mailed. An `unconfirmed` one may have arrived."""
_CIRCULARS = SideTable(
    FILE,
    "circulars",
    """
    CREATE TABLE IF NOT EXISTS circulars (
        number INTEGER PRIMARY KEY,
        day TEXT NOT NULL,
        subject TEXT NOT NULL,
        text TEXT NOT NULL
    ) STRICT;
    CREATE TABLE IF NOT EXISTS deliveries (
        number INTEGER NOT NULL,
        member_id TEXT NOT NULL,
        state TEXT NOT NULL,
        PRIMARY KEY (number, member_id)
    ) STRICT;
    """,
)
_DELIVERIES = replace(_CIRCULARS, name="deliveries")


class Circular(NamedTuple):
    """A letter to all members."""

    number: int
    day: date
    subject: str
    text: str
    states: Mapping[str, State]
    """The state of each delivery, by member id."""

    def count_in(self, *states: State) -> int:
        """Return the number of deliveries that have one of these states."""
        return sum(state in states for state in self.states.values())


def read_circulars(folder: Path) -> list[Circular]:
    """Return all circulars, the latest first."""
    rows = _CIRCULARS.select(folder, "SELECT * FROM circulars ORDER BY number DESC")
    states: dict[int, dict[str, State]] = {}
    for number, member_id, state in _DELIVERIES.select(folder, "SELECT * FROM deliveries"):
        states.setdefault(number, {})[member_id] = state
    return [
        Circular(number, date.fromisoformat(day), subject, text, states.get(number, {}))
        for number, day, subject, text in rows
    ]


def find_circular(folder: Path, number: int) -> Circular | None:
    """Return the circular with a number."""
    return next((item for item in read_circulars(folder) if item.number == number), None)


def insert_circular(folder: Path, circular: Circular) -> None:
    """Store a circular with all its deliveries."""
    number = circular.number
    with _CIRCULARS.write(folder) as db:
        row = (number, circular.day.isoformat(), circular.subject, circular.text)
        db.execute("INSERT INTO circulars VALUES (?, ?, ?, ?)", row)
        rows = [(number, *delivery) for delivery in circular.states.items()]
        db.executemany("INSERT INTO deliveries VALUES (?, ?, ?)", rows)


def update_delivery(folder: Path, number: int, member_id: str, state: State) -> None:
    """Store the state of a delivery durably."""
    with _DELIVERIES.write(folder) as db:
        query = "UPDATE deliveries SET state = ? WHERE number = ? AND member_id = ?"
        db.execute(query, (state, number, member_id))


def edit_circulars(folder: Path, edit: Callable[[str], str]) -> None:
    """Replace the subject and the text of every circular."""
    if (folder / FILE).exists():
        with _CIRCULARS.write(folder) as db:
            db.create_function("edit", 1, edit)
            db.execute("UPDATE circulars SET subject = edit(subject), text = edit(text)")


def export_deliveries(folder: Path, member_id: str) -> list[dict[str, object]]:
    """Return the circulars that were addressed to a member, for the export of its data."""
    return [
        {"day": item.day, "subject": item.subject, "state": item.states[member_id]}
        for item in read_circulars(folder)
        if member_id in item.states
    ]


def erase_deliveries(folder: Path, member_id: str) -> None:
    """Delete the deliveries to a member who is being erased."""
    _DELIVERIES.erase(folder, "member_id = ?", member_id)
