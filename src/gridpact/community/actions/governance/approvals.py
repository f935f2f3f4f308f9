"""Sending a validator's answer to a request for approval to the ledger of its folder."""

from typing import TYPE_CHECKING

from gridpact.community.actions.governance.oversight import names_days, names_notices
from gridpact.community.governance.seats import find_seat
from gridpact.community.office import send_with_shared_keys
from gridpact.community.payments.approval_summaries import RequestSummary, summarize_requests
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.limits.approvals import list_approvers
from gridpact.ledger.limits.types import DecideApproval
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.submission import wait_until_current
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.membership.layout import LEDGER
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.node.signer.keyfile import SigningKey


def answer_request(
    folder: Path, key: SigningKey, request_id: str, *, approves: bool
) -> RequestSummary | None:
    """Approve or reject a request, and return it. The office's own node withdraws it by rejecting.

    Raises:
        InputError: there is no such request, or the key may not give this answer.
    """
    if not approves and (names_days(request_id) or names_notices(request_id)):
        text = Message(
            "Readings and change notices cannot be rejected. They wait until they are approved."
        )
        raise InputError([Problem(request_id, text)])
    wait_until_current(folder / LEDGER)  # The office may have sent the request a moment ago.
    with read_ledger(folder / LEDGER) as view:
        summaries = {summary.id: summary for summary in summarize_requests(view)}
        validator, approvers = find_seat(view, key.public), list_approvers(view.genesis, view)
    if (summary := summaries.get(request_id)) is None:
        text = Message(
            "There is no such request. It may have been used, withdrawn or have expired."
        )
        raise InputError([Problem(request_id, text)])
    if validator is None or (approves and validator not in approvers):
        text = Message(
            "Only a validator that does not run the office can approve this: {names}.",
            names=", ".join(approvers) or "-",
        )
        raise InputError([Problem(request_id, text)])
    body = DecideApproval(summary.member, summary.number, 1 if approves else 0)
    send_with_shared_keys(
        folder, [TransactionRequest(Author(validator, key.sign), Kind.DECIDE_APPROVAL, body, None)]
    )
    with read_ledger(folder / LEDGER) as view:
        return next((item for item in summarize_requests(view) if item.id == request_id), None)
