"""Members' change requests as pages read them, and the warnings that other actions give of them."""

from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level
from gridpact.community.members.change_requests import (
    list_approved_requests,
    list_pending_requests,
)
from gridpact.community.members.directory import read_people
from gridpact.community.members.requested_values import (
    KIND_LABELS,
    is_in_effect,
)
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence
    from datetime import date

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office


def check_pending_requests(
    office: Office, member_ids: Collection[str], last_day: date | None = None
) -> Iterator[Finding]:
    """Warn about undecided requests that concern these members' money.

    Args:
        last_day: the last day that is being invoiced, if any.
    """
    members = {person.id: person.member for person in read_people(office.folder)}
    for request in list_pending_requests(office.folder):
        if request.member_id not in member_ids:
            continue
        name = members[request.member_id].name
        if request.kind == "bank":
            text = Message(
                "{name} has asked to change the bank account or mandate. Decide on that first, "
                "under Members; until then the old details are used.",
                name=name,
            )
        elif request.kind == "notice" and last_day and request.new["to"] < str(last_day):
            text = Message(
                "{name} has given notice for a day before the end of this period. Decide on that "
                "first, under Members; until then all days are billed.",
                name=name,
            )
        else:
            continue
        yield Finding("change_request_pending", Level.CONFIRM, text)


def check_reverted_requests(office: Office, people: Sequence[Person]) -> Iterator[Finding]:
    """Warn about approved requests that a member table with these members would undo."""
    stored = {person.id: person.member for person in read_people(office.folder)}
    planned = {person.id: person.member for person in people}
    latest = {(item.member_id, item.kind): item for item in list_approved_requests(office.folder)}
    for (member_id, kind), request in latest.items():
        old, new = stored[member_id], planned[member_id]
        if is_in_effect(request, old) and not is_in_effect(request, new):
            text = Message(
                "The table undoes a change that {name} requested on {day}: {kind}. If the table "
                "is older than that, start from a fresh export.",
                name=old.name,
                day=request.received.date(),
                kind=KIND_LABELS[kind],
            )
            yield Finding("change_request_reverted", Level.CONFIRM, text)
