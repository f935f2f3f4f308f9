"""The network section's entries of the office's to-do list."""

from __future__ import annotations

from gridpact.apps.web.folder import MarketFolder
from gridpact.apps.web.network.proposals import PATH
from gridpact.apps.web.office.tasks import Task
from gridpact.community.views.proposals import list_awaiting_vote
from gridpact.core.text.translation import Message

_AUDIT_FAILED = Task(
    Message("The last audit failed"),
    Message("The records differ from their recalculation. Issue no invoices until you know why."),
    Message("Show details"),
    "/record",
    "alert",
    "bad",
)


def list_tasks(folder: MarketFolder) -> list[Task]:
    """List a failed audit, and the proposals that await this validator's vote."""
    audit = folder.audits.last
    tasks = [_AUDIT_FAILED] if audit and audit.violations else []
    for item in list_awaiting_vote(folder.path) if folder.node is not None else ():
        title = Message("Proposal {number} needs your vote", number=item.number)
        detail = Message(
            "Proposed by {name}, open until {time}.", name=item.proposer, time=item.expires
        )
        path = f"{PATH}#proposal-{item.number}"
        tasks.append(Task(title, detail, Message("Review"), path, "network", "ok"))
    return tasks
