"""The network section's entries of the office's to-do list."""

from typing import Literal

from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.network import approvals
from gridpact.apps.web.network.proposals import PATH
from gridpact.apps.web.office.tasks import Task
from gridpact.community.governance.seats import find_own_seat, list_awaiting_vote
from gridpact.community.members.directory import read_people
from gridpact.community.payments.approval_summaries import RequestSummary, read_requests
from gridpact.core.text.translation import Message
from gridpact.node.health.office_conditions import check_notices, check_readings
from gridpact.node.health.stored_state import StoredState

_AUDIT_FAILED = Task(
    Message("The last audit failed"),
    Message("The records differ from their recalculation. Issue no invoices until you know why."),
    Message("Show details"),
    "/record",
    "alert",
    "bad",
)
_TONES: dict[str, Literal["ok", "wait", "bad"]] = {
    "approved": "ok",
    "waiting": "wait",
    "rejected": "bad",
}


def list_tasks(folder: MarketFolder) -> list[Task]:
    """List a failed audit, proposals that await this validator's vote, and other decisions."""
    audit = folder.audits.last
    tasks = [_AUDIT_FAILED] if audit and audit.violations else []
    for item in list_awaiting_vote(folder.path) if folder.node is not None else ():
        title = Message("Proposal {number} needs your vote", number=item.number)
        detail = Message(
            "Proposed by {name}, open until {time}.", name=item.proposer, time=item.expires
        )
        path = f"{PATH}#proposal-{item.number}"
        tasks.append(Task(title, detail, Message("Review"), path, "network", "ok"))
    return [*tasks, *_list_oversight_tasks(folder), *_list_request_tasks(folder)]


def _list_oversight_tasks(folder: MarketFolder) -> list[Task]:
    """List the disputed readings and the open notices for a partner."""
    if folder.community is not None or not folder.has_validators:
        return []
    with folder.read_ledger() as view:
        state = StoredState(view.store)
        conditions = [*check_readings(state), *check_notices(state)]
    advice = Message("Ask the office for its evidence before you approve.")
    return [
        Task(condition.message, advice, Message("Review"), approvals.PATH, "network", "wait")
        for condition in conditions
    ]


def _list_request_tasks(folder: MarketFolder) -> list[Task]:
    """List all requests for the office, and for a partner those that it has not answered."""
    if not (requests := read_requests(folder.path) if folder.has_validators else []):
        return []
    if folder.community is not None:
        names = {person.id: person.member.name for person in read_people(folder.path)}
        return [_describe_request(item, names.get(item.member, "")) for item in requests]
    with folder.read_ledger() as view:
        seat = find_own_seat(folder.path, view)
    advice = Message("Ask the office for its evidence before you approve.")
    return [
        _describe_request(item, "")._replace(detail=advice, tone="ok")
        for item in requests
        if item.missing and seat in item.undecided
    ]


def _describe_request(request: RequestSummary, name: str) -> Task:
    tone = _TONES[request.state]
    path = f"{approvals.PATH}#request-{request.id}"
    return Task(
        request.describe(name), request.advise_office(), Message("Review"), path, "network", tone
    )
