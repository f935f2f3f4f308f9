"""The office's requests for approval of a booking above the limit, and the validators' answers."""

from msgspec.structs import replace

from gridpact.core.model import Role, Verdict
from gridpact.core.units import INT64_MAX
from gridpact.ledger.kernel import Privacy, account_key
from gridpact.ledger.limits.types import (
    APPROVAL_S,
    SERIES,
    ApprovalRequest,
    ApprovalRequests,
    BookingHistory,
    DecideApproval,
    RequestApproval,
    RequestedBooking,
    SeriesRecord,
    get_requests,
    requests_key,
)
from gridpact.ledger.policy.office import list_office_validators
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import Call, KindRule
from gridpact.ledger.rules.keys import Leaf
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.seats import SEPARATION_SINCE, get_seats, separates_duties
from gridpact.ledger.rules.terms import StateReader

REQUESTS_MAX = 16
"""Maximum number of a member's requests. A further one displaces the oldest."""


def list_approvers(genesis: Genesis, state: StateReader) -> list[str]:
    """Return the active validators that have never run the office."""
    own = list_office_validators(genesis, state)
    return [name for name in get_seats(genesis, state).list_active() if name not in own]


def count_needed_approvals(genesis: Genesis, state: StateReader) -> int:
    """Return the number of partners that must agree to an approval, a release or a notice."""
    active = get_seats(genesis, state).list_active()
    # Once the office's node has left, any one validator may be its replacement.
    return 1 if list_office_validators(genesis, state)[-1] in active else 2


def count_missing_approvals(genesis: Genesis, state: StateReader, request: ApprovalRequest) -> int:
    """Return the number of approvals that a request still needs from today's validators."""
    approvers = set(list_approvers(genesis, state)) - {request.requester}
    given = len(approvers.intersection(request.approvals))
    return max(0, count_needed_approvals(genesis, state) - given)


def is_rejected(genesis: Genesis, state: StateReader, request: ApprovalRequest) -> bool:
    """Return whether a request has a rejection, and lacks an approval.

    A rejection is no veto, or any one validator could stop the office from invoicing.
    """
    return bool(request.rejections and count_missing_approvals(genesis, state, request))


def request_approval(call: Call, body: RequestApproval, payload: RequestedBooking) -> Verdict:
    """Open a request with the member's next number.

    Rejections: APPROVAL_NEEDLESS without a limit or an amount, UNKNOWN_PARTY.
    """
    if not (separates_duties(call.rules, call.draft) and payload.amount_nano):
        return Verdict.APPROVAL_NEEDLESS
    if call.draft.entry(account_key(body.participant)) is None:
        return Verdict.UNKNOWN_PARTY
    open_request(call, body.participant, payload)
    return Verdict.ACCEPTED


def open_request(call: Call, member: str, booking: RequestedBooking) -> int:
    """Add a request to a member's list, and return its number."""
    draft = call.draft
    stored = get_requests(draft, member)
    number = stored.last_number + 1
    requests = [request for request in stored.requests if call.time_s < request.expires_s]
    expires_s = min(call.time_s + APPROVAL_S, INT64_MAX)
    requests.append(ApprovalRequest(number, booking, call.sender, expires_s, [], []))
    draft.put(requests_key(member), ApprovalRequests(number, requests[-REQUESTS_MAX:]))
    return number


def decide_approval(call: Call, body: DecideApproval, _: None) -> Verdict:
    """Record a validator's answer. A rejection by the office or its node withdraws the request.

    Rejections: APPROVAL_UNKNOWN, APPROVER_WRONG.
    """
    draft, sender, genesis = call.draft, call.sender, call.rules.genesis
    stored = get_requests(draft, body.participant)
    request = next((item for item in stored.requests if item.number == body.number), None)
    if request is None or request.expires_s <= call.time_s:
        return Verdict.APPROVAL_UNKNOWN
    if not body.approves and sender in (
        request.requester,
        list_office_validators(genesis, draft)[-1],
    ):
        others = [item for item in stored.requests if item is not request]
        draft.put(requests_key(body.participant), replace(stored, requests=others))
        return Verdict.ACCEPTED
    if sender == request.requester or sender not in list_approvers(genesis, draft):
        return Verdict.APPROVER_WRONG
    approvals, rejections = set(request.approvals) - {sender}, set(request.rejections) - {sender}
    (approvals if body.approves else rejections).add(sender)
    answered = replace(request, approvals=sorted(approvals), rejections=sorted(rejections))
    requests = [answered if item is request else item for item in stored.requests]
    draft.put(requests_key(body.participant), replace(stored, requests=requests))
    return Verdict.ACCEPTED


LIMIT_KINDS: dict[int, KindRule] = {
    Kind.REQUEST_APPROVAL: KindRule(Role.OPERATOR, request_approval, since=SEPARATION_SINCE),
    Kind.DECIDE_APPROVAL: KindRule(
        Role.OPERATOR | Role.VALIDATOR, decide_approval, since=SEPARATION_SINCE
    ),
}
LIMIT_LEAVES = (
    Leaf("bookings", BookingHistory, Privacy.OWNED),
    Leaf(SERIES, SeriesRecord, Privacy.OWNED),
    Leaf("approvals", ApprovalRequests, Privacy.OWNED),
)
