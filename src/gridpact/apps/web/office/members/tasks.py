"""The members section's entries of the office's to-do list."""

from datetime import datetime

from gridpact.apps.web.office.members.lookup import PATH
from gridpact.apps.web.office.tasks import Task
from gridpact.community.members.applications import list_pending
from gridpact.community.members.change_requests import list_pending_requests
from gridpact.community.members.requested_values import KIND_LABELS
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.text.translation import Message


def list_tasks(snapshot: Snapshot, _: datetime) -> list[Task]:
    """List a missing member table, applications, change requests, and metering points that wait."""
    tasks = []
    if not snapshot.members:
        detail = Message("Add them one by one, or upload a table.")
        title = Message("No members yet")
        tasks.append(Task(title, detail, Message("Add members"), PATH, "people"))
    if pending := list_pending(snapshot.office.folder):
        first, count = pending[0], len(pending)
        tasks.append(
            Task(
                Message(
                    "{count} application is waiting",
                    "{count} applications are waiting",
                    count=count,
                ),
                Message(
                    "{name} applied on {day}.", name=first.fields["name"], day=first.received.date()
                ),
                Message("Review"),
                f"{PATH}/applications/{first.number}" if count == 1 else f"{PATH}/applications",
                "people",
                "ok",
            )
        )
    tasks += _list_change_tasks(snapshot)
    states = (holding.state for person in snapshot.members for holding in person.member.outside)
    if count := sum(state != "refused" for state in states):
        tasks.append(
            Task(
                Message(
                    "{count} metering point awaits consent",
                    "{count} metering points await consent",
                    count=count,
                ),
                Message("Set the state to active once the grid operator confirms."),
                Message("Show members"),
                f"{PATH}?filter=pending",
                "people",
            )
        )
    return tasks


def _list_change_tasks(snapshot: Snapshot) -> list[Task]:
    if not (pending := list_pending_requests(snapshot.office.folder)):
        return []
    first, count = pending[0], len(pending)
    title = Message(
        "{count} change request is waiting", "{count} change requests are waiting", count=count
    )
    detail = Message(
        "{name} on {day}: {kind}.",
        name=snapshot.people[first.member_id].member.name,
        day=first.received.date(),
        kind=KIND_LABELS[first.kind],
    )
    path = f"{PATH}/changes/{first.number}" if count == 1 else f"{PATH}/applications"
    return [Task(title, detail, Message("Review"), path, "person", "ok")]
