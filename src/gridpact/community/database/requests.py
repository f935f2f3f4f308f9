"""The log of requests: who asked for which change, when, and with what outcome.

It is a database of its own, because most changes span the ledger, `office.sqlite` and other files,
and so have no single transaction that a row could join. See `docs/adr/office.md`.
"""

import sqlite3
from contextlib import closing, contextmanager
from datetime import datetime
from typing import TYPE_CHECKING, Literal, NamedTuple

import msgspec

from gridpact.community.findings import Finding, Level
from gridpact.core.files import OWNER_ONLY
from gridpact.core.text.stored_messages import decode_message, encode_message
from gridpact.node.storage.errors import store_errors

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.core.text.translation import Message

FILE = "requests.sqlite"
Channel = Literal["command", "web", "python", "inbox"]
State = Literal["started", "done", "failed"]
_SCHEMA = """
CREATE TABLE requests (
    number INTEGER PRIMARY KEY,
    id TEXT NOT NULL,               -- a hash of the id that the caller chose
    fingerprint TEXT NOT NULL,      -- a hash of that id and the request's values
    time TEXT NOT NULL,
    channel TEXT NOT NULL,
    author TEXT NOT NULL,
    action TEXT NOT NULL,
    title BLOB NOT NULL,
    member TEXT NOT NULL,
    state TEXT NOT NULL,
    summary BLOB,
    findings BLOB NOT NULL          -- the only column that may have members' personal values
) STRICT
"""


class LoggedRequest(NamedTuple):
    """A row of the log."""

    number: int
    id: str
    fingerprint: str
    time: datetime
    channel: Channel
    author: str
    """An account of the web app, a member's id, or a user of the operating system."""
    action: str
    title: Message
    member: str
    """The id of the member whom the request concerns, if it concerns only one."""
    state: State = "started"
    """A request stays `started` if it was interrupted."""
    summary: Message | None = None
    findings: Sequence[Finding] = ()


def insert_request(folder: Path, row: LoggedRequest) -> int:
    """Record durably that a request has started, and return its number."""
    title = msgspec.json.encode(encode_message(row.title))
    with _connect(folder) as db:
        (number,) = db.execute(
            "INSERT INTO requests VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?, 'started', NULL, ?)"
            " RETURNING number",
            (*row[1:3], row.time.isoformat(), *row[4:7], title, row.member, b"[]"),
        ).fetchone()
    return int(number)


def finish_request(
    folder: Path, number: int, summary: Message | None, findings: Sequence[Finding]
) -> None:
    """Record the outcome of a request, which has no summary if it has failed."""
    encoded = [(item.code, item.level, encode_message(item.message)) for item in findings]
    with _connect(folder) as db:
        db.execute(
            "UPDATE requests SET state = ?, summary = ?, findings = ? WHERE number = ?",
            (
                "failed" if summary is None else "done",
                summary and msgspec.json.encode(encode_message(summary)),
                msgspec.json.encode(encoded),
                number,
            ),
        )


def delete_request(folder: Path, number: int) -> None:
    """Remove a request that turned out to have nothing to do."""
    with _connect(folder) as db:
        db.execute("DELETE FROM requests WHERE number = ?", (number,))


def erase_findings(folder: Path) -> None:
    """Remove all stored findings, since any of them may name a member who is being erased."""
    if _has_log(folder):
        with _connect(folder) as db:
            db.execute("UPDATE requests SET findings = ?", (b"[]",))
            db.commit()
            db.execute("VACUUM")


def select_requests(folder: Path, request_id: str | None = None) -> list[LoggedRequest]:
    """Return all requests, or those with one hashed id, the latest first."""
    if not _has_log(folder):
        return []
    condition, values = ("", ()) if request_id is None else ("WHERE id = ?", (request_id,))
    with _connect(folder) as db:
        query = f"SELECT * FROM requests {condition} ORDER BY number DESC"  # noqa: S608
        rows = db.execute(query, values).fetchall()
    return [
        LoggedRequest(*row)._replace(
            time=datetime.fromisoformat(row["time"]),
            title=decode_message(msgspec.json.decode(row["title"])),
            summary=row["summary"] and decode_message(msgspec.json.decode(row["summary"])),
            findings=[
                Finding(code, Level(level), decode_message(message))
                for code, level, message in msgspec.json.decode(row["findings"])
            ],
        )
        for row in rows
    ]


def select_summaries(folder: Path, action: str) -> list[tuple[Message, Message]]:
    """Return the title and the summary of each completed request of an action."""
    if not _has_log(folder):
        return []
    with _connect(folder) as db:
        query = "SELECT title, summary FROM requests WHERE action = ? AND state = 'done'"
        rows = db.execute(query, (action,)).fetchall()
    return [
        (decode_message(msgspec.json.decode(title)), decode_message(msgspec.json.decode(summary)))
        for title, summary in rows
    ]


def _has_log(folder: Path) -> bool:
    return (folder / FILE).exists() and (folder / FILE).stat().st_size > 0


def _create_log(db: sqlite3.Connection, folder: Path) -> None:
    with db:
        db.execute("BEGIN IMMEDIATE")
        if not _has_log(folder):  # Another program may have been first.
            db.execute(_SCHEMA)
            db.execute("CREATE INDEX requests_by_id ON requests (id)")


@contextmanager
def _connect(folder: Path) -> Iterator[sqlite3.Connection]:
    path = folder / FILE
    with store_errors(path):
        if not path.exists():
            path.touch(OWNER_ONLY)
        with closing(sqlite3.connect(path, timeout=60)) as db:
            db.row_factory = sqlite3.Row
            db.executescript("PRAGMA synchronous = EXTRA; PRAGMA secure_delete = ON")
            if not _has_log(folder):
                _create_log(db, folder)
            with db:
                yield db
