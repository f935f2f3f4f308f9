"""Store of membership applications, which later prove a mandate and the accepted terms.

It is a database of its own, because visitors write to it without the office's lock or key.
"""

import json
from collections.abc import Mapping
from datetime import datetime
from pathlib import Path
from sqlite3 import Row
from typing import NamedTuple

from gridpact.community.member_types import Person
from gridpact.community.members.side_tables import SideTable
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

FILE = "applications.sqlite"
PENDING_MAX = 200
_SCHEMA = """
CREATE TABLE IF NOT EXISTS applications (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    received TEXT NOT NULL,
    fields TEXT NOT NULL,                   -- JSON, as submitted, with the accepted terms
    consent TEXT NOT NULL,
    member_id TEXT NOT NULL DEFAULT '',
    member_key TEXT NOT NULL DEFAULT '',
    is_approved INTEGER NOT NULL DEFAULT 0
) STRICT;
CREATE TABLE IF NOT EXISTS switches (name TEXT PRIMARY KEY, is_on INTEGER NOT NULL) STRICT;
"""
_TABLE = SideTable(FILE, "applications", _SCHEMA)


class JoiningTerms(NamedTuple):
    """The community's terms for its members, as plain text."""

    text: str
    summary: str


class Application(NamedTuple):
    """An application as it was submitted."""

    number: int
    received: datetime
    fields: dict[str, str]
    """The member's fields, as `members.fields` names them."""
    consent: str
    """The text of the mandate to which the applicant agreed; empty for payment by transfer."""
    member_id: str
    """The member id that the latest attempt to approve the application chose."""
    member_key: str
    """The public key that this attempt created.

    It identifies the member even if the id is reused.
    """
    is_approved: bool
    terms: JoiningTerms | None = None
    """The wording that the applicant accepted by sending the form, if the community had terms."""


def is_accepting(folder: Path) -> bool:
    """Return whether the application form is on. It is off until it is switched on."""
    return bool(_TABLE.select(folder, "SELECT 1 FROM switches WHERE name = 'form' AND is_on"))


def set_accepting(folder: Path, *, is_on: bool) -> None:
    """Switch the application form on or off."""
    with _TABLE.write(folder) as db:
        db.execute("REPLACE INTO switches VALUES ('form', ?)", (is_on,))


def store_application(
    folder: Path,
    fields: Mapping[str, str],
    consent: str,
    received: datetime,
    terms: JoiningTerms | None = None,
) -> int:
    """Store validated fields durably and return the application's number; a repeat adds nothing.

    Raises:
        InputError: too many applications are pending.
    """
    # With the terms in the same row, no copy or erasure can have one without the other.
    submitted = {**fields, "terms": terms._asdict()} if terms else dict(fields)
    text = json.dumps(submitted, sort_keys=True, ensure_ascii=False)
    with _TABLE.write(folder) as db:
        pending = db.execute(
            "SELECT number, fields, consent FROM applications WHERE NOT is_approved"
        ).fetchall()
        if len(pending) >= PENDING_MAX:
            message = Message(
                "The community cannot take more applications at the moment. Try again in a few "
                "days, or contact it directly."
            )
            raise InputError([Problem("", message)])
        for number, *content in pending:
            if content == [text, consent]:
                return int(number)
        query = "INSERT INTO applications (received, fields, consent) VALUES (?, ?, ?)"
        row = (received.isoformat(timespec="seconds"), text, consent)
        return db.execute(query, row).lastrowid or 0


def list_pending(folder: Path) -> list[Application]:
    """Return the applications that wait for a decision, the oldest first."""
    return _select_applications(folder, "NOT is_approved")


def find_application(folder: Path, number: int) -> Application | None:
    """Return a pending or approved application."""
    if not 0 < number < 2**63:
        return None
    return next(iter(_select_applications(folder, "number = ?", number)), None)


def find_approved(folder: Path, member_id: str) -> Application | None:
    """Return the application through which a member joined."""
    applications = _select_applications(folder, "is_approved AND member_id = ?", member_id)
    return next(iter(applications), None)


def link_member(folder: Path, number: int, person: Person, *, is_approved: bool) -> None:
    """Record the member that an application becomes."""
    with _TABLE.write(folder) as db:
        db.execute(
            "UPDATE applications SET member_id = ?, member_key = ?, is_approved = ?"
            " WHERE number = ?",
            (person.id, person.public_key, is_approved, number),
        )


def delete_application(folder: Path, number: int) -> None:
    """Delete an application without leaving its data in the file."""
    _TABLE.erase(folder, "number = ?", number)


def erase_applications(folder: Path, person: Person) -> None:
    """Delete the applications of a member who is being erased."""
    condition = "member_id = ? AND (is_approved OR member_key = ?)"
    for application in _select_applications(folder, condition, person.id, person.public_key):
        delete_application(folder, application.number)


def _select_applications(folder: Path, condition: str, *values: object) -> list[Application]:
    query = f"SELECT * FROM applications WHERE {condition} ORDER BY number"  # noqa: S608 - our own
    return [_read_application(row) for row in _TABLE.select(folder, query, *values)]


def _read_application(row: Row) -> Application:
    fields = json.loads(row["fields"])
    terms = fields.pop("terms", None)
    return Application(
        row["number"],
        datetime.fromisoformat(row["received"]),
        fields,
        row["consent"],
        row["member_id"],
        row["member_key"],
        bool(row["is_approved"]),
        JoiningTerms(**terms) if terms else None,
    )
