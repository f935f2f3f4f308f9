"""The conditions that concern the office: its copy, and the decisions that wait for a partner."""

import time
from collections.abc import Iterator
from pathlib import Path

from gridpact.core.text.translation import Message
from gridpact.ledger.limits.approvals import count_missing_approvals
from gridpact.ledger.limits.types import ApprovalRequest, get_requests, requests_key
from gridpact.ledger.oversight.confirmations import may_confirm
from gridpact.ledger.oversight.pending import list_disputed_days
from gridpact.ledger.oversight.types import Notice, list_due_notices
from gridpact.ledger.policy.office import get_deputy, has_deputy_taken_over
from gridpact.ledger.rules.witness import get_witness
from gridpact.node.health.metrics import Condition
from gridpact.node.health.stored_state import StoredState
from gridpact.node.office_copy.status import read_copy_status


def check_office(home: Path, state: StoredState) -> Iterator[Condition]:
    """Yield the conditions that concern the office. All of them are warnings."""
    yield from _check_copy(home, state)
    yield from _check_approvals(state)
    yield from check_readings(state)
    yield from check_notices(state)
    yield from _check_witness(state)


def _check_copy(home: Path, state: StoredState) -> Iterator[Condition]:
    if (copy := read_copy_status(home, state.genesis, state)) is None:
        return
    # A new consortium needs time for its first copy and its vote on a deputy, and has no money yet.
    has_bookings = bool(state.store.keys_with_prefix("bookings/"))
    is_new = copy.state == "missing" and not has_bookings
    if copy.is_stale(time.time()) and not is_new:
        message = Message("The copy of the office's database is not current.")
        remedy = Message("`gridpact community copy FOLDER` shows the reason and the remedy.")
        yield Condition("stale-copy", message, remedy)
    deputy = get_deputy(state.genesis, state)
    if has_bookings and (deputy is None or has_deputy_taken_over(state.genesis, state)):
        message = Message("No deputy could take over if the office were lost.")
        remedy = Message(
            "A partner runs `gridpact community deputy FOLDER`, and proposes the key that it "
            "prints."
        )
        yield Condition("no-deputy", message, remedy)


def read_open_requests(state: StoredState) -> dict[str, ApprovalRequest]:
    """Return the requests that lack an approval and have no rejection, by names such as `m3-1`."""
    prefix, now_s = requests_key(""), state.read_time_s()
    members = (key.removeprefix(prefix) for key in state.keys(prefix))
    return {
        f"{member}-{request.number}": request
        for member in members
        for request in get_requests(state, member).requests
        if now_s < request.expires_s
        and not request.rejections
        and count_missing_approvals(state.genesis, state, request) > 0
    }


def _check_approvals(state: StoredState) -> Iterator[Condition]:
    if count := len(read_open_requests(state)):
        message = Message(
            "{count} booking waits for a partner's approval.",
            "{count} bookings wait for a partner's approval.",
            count=count,
        )
        remedy = Message(
            "A partner approves or rejects; see `gridpact validator approval list FOLDER`."
        ).in_browser(Message("A partner approves or rejects under Approvals."))
        yield Condition("approval-waiting", message, remedy)


def read_disputed_days(state: StoredState) -> list[str]:
    """Return the days whose readings wait for a correction or for a partner's acceptance."""
    return list_disputed_days(state, state.read_irregular_checks()) if get_witness(state) else []


def check_readings(state: StoredState) -> Iterator[Condition]:
    """Yield a condition if readings differ, or if slots were settled with unconfirmed ones."""
    if days := read_disputed_days(state):
        message = Message(
            "The readings of {count} day differ from the witness's files, or were settled without "
            "its confirmation.",
            "The readings of {count} days differ from the witness's files, or were settled "
            "without its confirmation.",
            count=len(days),
        )
        remedy = Message(
            "The office corrects them, or a third validator accepts them; see `gridpact validator "
            "approval list FOLDER`."
        ).in_browser(
            Message("The office corrects them, or a third validator accepts them under Approvals.")
        )
        yield Condition("readings-disputed", message, remedy)


def read_due_notices(state: StoredState) -> list[Notice]:
    """Return the notices that wait for a partner now, oldest first."""
    now_s, markets = state.read_time_s(), state.genesis.markets
    return [notice for item in markets for notice in list_due_notices(state, item.market, now_s)]


def check_notices(state: StoredState) -> Iterator[Condition]:
    """Yield a condition if the office has made changes that no partner has acknowledged."""
    if count := len(read_due_notices(state)):
        message = Message(
            "{count} change by the office waits for a partner's acknowledgement.",
            "{count} changes by the office wait for a partner's acknowledgement.",
            count=count,
        )
        remedy = Message(
            "A partner asks the office for its evidence, and acknowledges the change notices; see "
            "`gridpact validator approval list FOLDER`."
        ).in_browser(
            Message(
                "A partner asks the office for its evidence, and acknowledges the change notices "
                "under Approvals."
            )
        )
        yield Condition("notices-open", message, remedy)


def _check_witness(state: StoredState) -> Iterator[Condition]:
    if (witness := get_witness(state)) and not may_confirm(state.genesis, state):
        message = Message(
            "The witness {name} cannot confirm readings, because it has no seat or has taken the "
            "office over.",
            name=witness,
        )
        remedy = Message(
            "A third validator must accept each day's readings until the validators name another "
            "witness with `gridpact validator proposal new FOLDER --witness NAME`."
        ).in_browser(
            Message(
                "A third validator must accept each day's readings until a proposal names another "
                "witness."
            )
        )
        yield Condition("witness-ineligible", message, remedy)
