"""The history of a community's changes."""

from typing import TYPE_CHECKING

from gridpact.community.database.requests import LoggedRequest, select_requests
from gridpact.community.members.directory import find_person, read_people
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from gridpact.community.office import Office


def list_requests(office: Office, member: str = "") -> list[LoggedRequest]:
    """Return all requests, or those by or about one member, the latest first."""
    rows = select_requests(office.folder)
    if not member:
        return rows
    member_id = find_person(read_people(office.folder), member).id
    return [row for row in rows if member_id in (row.member, row.author)]


def describe_outcome(row: LoggedRequest) -> Message:
    """Return the summary of a request, or the reason why it has none."""
    if row.state == "failed":
        return Message("This step was not completed.")
    return row.summary or Message("It is still running, or was interrupted.")
