"""The office's side of the limit: finding the bookings above it, and asking for their approval."""

import shlex
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level, build_stop, list_findings
from gridpact.community.ledger.individual_prices import MARGIN_S
from gridpact.community.members.directory import read_people
from gridpact.community.office import Task
from gridpact.community.payments.approval_summaries import describe_booking
from gridpact.core.errors import Problem
from gridpact.core.model import Bill
from gridpact.core.text.translation import Message, join_messages
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.days.types import Issued, IssueDocuments
from gridpact.ledger.limits.approvals import count_missing_approvals, is_rejected
from gridpact.ledger.limits.check import Excess, LimitCheck
from gridpact.ledger.limits.types import (
    NO_BOOKING,
    ApprovalRequest,
    DecideApproval,
    Purpose,
    RequestApproval,
    get_requests,
)
from gridpact.ledger.rules.keys import bill_key
from gridpact.ledger.rules.seats import separates_duties
from gridpact.ledger.rules.transactions import Deposit, Kind, MoneyPayload
from gridpact.ledger.supply.bills import parse_seller

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey

WAITING = "approval_waiting"
"""Code of the stop of an action that has changed nothing, because it waits for an approval."""


def has_limit(office: Office) -> bool:
    """Return whether the community's ledger limits the office's bookings."""
    return separates_duties(rules_of(office.genesis), office.view)


def find_excesses(office: Office, tasks: Sequence[Task]) -> list[Excess]:
    """Return the deposits, payouts and documents that the ledger would reject for their size."""
    if not (tasks and has_limit(office)):
        return []
    excesses, view = [], office.view
    with office.ledger() as store:

        def list_issued(member: str) -> list[str]:
            keys = store.keys_with_prefix(f"issued/{member}/")
            return [key for key in keys if store.find_archived(key) is None]

        check = LimitCheck(office.genesis, view, _read_time_s(office), list_issued, MARGIN_S)
        for kind, body, payload, _ in tasks:
            if isinstance(body, Deposit) and isinstance(payload, MoneyPayload):
                amount_nano = payload.amount_nano * (1 if kind == Kind.DEPOSIT else -1)
                excesses += check.book_transfer(body.participant, amount_nano, payload.reference)
            elif isinstance(body, IssueDocuments) and isinstance(payload, Issued):
                bill = view.get(bill_key(body.participant, body.period), Bill)
                totals = [document.total_nano for document in payload.documents]
                seller = parse_seller(body.period)
                excesses += check.book_documents(body.participant, seller, bill, totals)
    return excesses


def check_limit(office: Office, tasks: Sequence[Task]) -> list[Finding]:
    """Return a plan's findings about the bookings that need an approval."""
    excesses = find_excesses(office, tasks)
    texts = (_describe(office, *pair) for pair in _match_requests(office, excesses))
    return list_findings("approval_needed", Level.WARNING, texts)


def require_approval(office: Office, key: SigningKey, tasks: Sequence[Task]) -> None:
    """Return if the ledger will accept the size of all bookings; otherwise ask for approval.

    Raises:
        InputError: an approval is missing. It has been requested, and nothing else was written.
    """
    if not (excesses := find_excesses(office, tasks)):
        return
    request_approvals(office, key, excesses)
    problems = [Problem("", _describe(office, *pair)) for pair in _match_requests(office, excesses)]
    advice = Message(
        "Nothing was booked or issued. Repeat this once another validator has approved it; "
        "`{command}` shows the requests.",
        command=shlex.join(["gridpact", "validator", "approval", "list", str(office.folder)]),
    ).in_browser(
        Message("Nothing was booked or issued. Repeat this once another validator has approved it.")
    )
    raise build_stop(WAITING, [*problems, Problem("", advice)])


def request_approvals(office: Office, key: SigningKey, excesses: Sequence[Excess]) -> None:
    """Ask for the approvals that have not been requested yet."""
    tasks = [
        Task(Kind.REQUEST_APPROVAL, RequestApproval(member), booking, f"request for {member}")
        for (member, booking, _), request in _match_requests(office, excesses)
        if request is None
    ]
    office.write(tasks, key)


def withdraw_requests(
    office: Office,
    key: SigningKey,
    purpose: Purpose,
    members: Collection[str],
    needed: Sequence[Excess] = (),
) -> None:
    """Withdraw members' requests that are obsolete, so that nobody approves or uses them."""
    kept = [request for _, request in _match_requests(office, needed)]
    tasks = [
        Task(Kind.DECIDE_APPROVAL, DecideApproval(member, item.number, 0), None, member)
        for member in members
        for item in _list_requests(office, member)
        if item.booking.purpose == purpose and not any(item is request for request in kept)
    ]
    office.write(tasks, key)


def _read_time_s(office: Office) -> int:
    return max(office.header_time_s, office.now_s())


def _list_requests(office: Office, member: str) -> list[ApprovalRequest]:
    requests = get_requests(office.view, member).requests
    bookings = [item for item in requests if item.booking != NO_BOOKING]
    return [item for item in bookings if _read_time_s(office) + MARGIN_S < item.expires_s]


def _match_requests(
    office: Office, excesses: Sequence[Excess]
) -> list[tuple[Excess, ApprovalRequest | None]]:
    """Pair each excess with a request of its own that is not approved yet, if there is one."""
    pairs: list[tuple[Excess, ApprovalRequest | None]] = []
    for excess in excesses:
        fitting = (
            request
            for request in _list_requests(office, excess.member)
            if excess.is_covered_by(request) and not any(request is other for _, other in pairs)
            # An approved request that fits has been taken by an earlier booking of the same action.
            if count_missing_approvals(office.genesis, office.view, request)
        )
        pairs.append((excess, next(fitting, None)))
    return pairs


def _describe(office: Office, excess: Excess, request: ApprovalRequest | None) -> Message:
    names = {person.id: person.member.name for person in read_people(office.folder)}
    booking = describe_booking(
        names.get(excess.member, excess.member), excess.booking, office.settings.currency
    )
    if request is None:
        state = Message(
            "This exceeds the approval threshold, so another validator must approve it."
        )
    elif is_rejected(office.genesis, office.view, request):
        state = Message(
            "It was rejected by {validators}. Take the manual row or booking back, or ask a "
            "validator to approve request {request} after all.",
            validators=", ".join(request.rejections),
            request=f"{excess.member}-{request.number}",
        )
    else:
        state = Message(
            "Request {request} waits for another validator's approval.",
            request=f"{excess.member}-{request.number}",
        )
    return join_messages(". ", booking, state)
