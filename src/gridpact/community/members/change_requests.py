"""Store of the changes that members request, which later serve as the proof of a mandate."""

from datetime import datetime
from pathlib import Path
from typing import Literal

import msgspec

from gridpact.community.members.side_tables import SELF_SERVICE_FILE, SideTable

Kind = Literal["address", "email", "bank", "notice"]
State = Literal["pending", "approved", "rejected", "withdrawn"]
SENSITIVE_KINDS = ("bank", "email")
"""The kinds with which an intruder could divert money, or the warning about that."""
_TABLE = SideTable(
    SELF_SERVICE_FILE,
    "change_requests",
    """
    CREATE TABLE IF NOT EXISTS change_requests (
        number INTEGER PRIMARY KEY AUTOINCREMENT,
        member_id TEXT NOT NULL,
        state TEXT NOT NULL,
        content TEXT NOT NULL               -- JSON of the whole request
    ) STRICT;
    """,
)


class ChangeRequest(msgspec.Struct, frozen=True, kw_only=True):
    """A member's request to change one kind of details, with the office's decision."""

    number: int = 0
    """0 until the request is stored."""
    member_id: str
    kind: Kind
    received: datetime
    old: dict[str, str]
    """The member's values when the request was made, as `members.fields` names them."""
    new: dict[str, str]
    consent: str = ""
    """The text of the mandate to which the member agreed; empty without a direct debit."""
    recipients: tuple[str, ...] = ()
    """The e-mail addresses to which the request and its approval are reported."""
    reported_to: tuple[str, ...] = ()
    """The recipients for which the mail server has accepted the report of the request."""
    state: State = "pending"
    decided: datetime | None = None
    reason: str = ""
    """The office's reason for a rejection, which the member reads."""


def save_request(folder: Path, request: ChangeRequest) -> ChangeRequest:
    """Store a new or changed request durably, and return it with its number."""
    content = msgspec.json.encode(request).decode()
    row = request.number or None, request.member_id, request.state, content
    with _TABLE.write(folder) as db:
        number = db.execute("REPLACE INTO change_requests VALUES (?, ?, ?, ?)", row).lastrowid
    return msgspec.structs.replace(request, number=number)


def find_request(folder: Path, number: int) -> ChangeRequest | None:
    """Return a request in any state."""
    if not 0 < number < 2**63:
        return None
    return next(iter(_select_requests(folder, "number = ?", number)), None)


def list_pending_requests(folder: Path) -> list[ChangeRequest]:
    """Return the requests that wait for a decision, the oldest first."""
    return _select_requests(folder, "state = 'pending'")


def list_approved_requests(folder: Path) -> list[ChangeRequest]:
    """Return the approved requests, the oldest first."""
    return _select_requests(folder, "state = 'approved'")


def list_own_requests(folder: Path, member_id: str) -> list[ChangeRequest]:
    """Return all requests of a member, the oldest first."""
    return _select_requests(folder, "member_id = ?", member_id)


def erase_requests(folder: Path, member_id: str) -> None:
    """Delete the requests of a member who is being erased."""
    _TABLE.erase(folder, "member_id = ?", member_id)


def _select_requests(folder: Path, condition: str, *values: object) -> list[ChangeRequest]:
    query = f"SELECT * FROM change_requests WHERE {condition} ORDER BY number"  # noqa: S608 - our own
    return [
        msgspec.structs.replace(
            msgspec.json.decode(row["content"], type=ChangeRequest), number=row["number"]
        )
        for row in _TABLE.select(folder, query, *values)
    ]
