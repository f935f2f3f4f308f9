"""A ledger with three validators on which the office's bookings are limited, and golden cases."""

from tests.support.ledger_harness import AUDITOR, NEVER, OPERATOR, Bench, genesis_with
from tests.support.lifecycle_cases import pass_barrier

from gridpact.ledger.limits.types import (
    ApprovalRequest,
    ApprovalRequests,
    BookingHistory,
    DecideApproval,
    Item,
    ManualBooking,
    Purpose,
    RequestApproval,
    RequestedBooking,
    Tally,
)
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import SimulatedKeys

BOOKING = RequestedBooking(Purpose.PAYMENT, -(10**12))
LIMIT_BODIES = {
    Kind.REQUEST_APPROVAL: (RequestApproval("ann"), BOOKING),
    Kind.DECIDE_APPROVAL: (DecideApproval("ann", 1, 1), None),
}
LIMIT_VALUES = (
    ApprovalRequests(2, [ApprovalRequest(2, BOOKING, OPERATOR, 9, ["val-2"], ["val-3"])]),
    BookingHistory(
        [Item(5, "bob", -70, 0, 30, 40)],
        [ManualBooking(6, Purpose.WRITE_OFF, 30, 0, ["val-2"])],
        [(5, 20)],
        10,
        Tally([-60, 5, 0, 0, 0, 0], -70, 15, 1, 4),
    ),
)


def world():
    """The office, whose node is val-1, has asked for one approval for Ann."""
    bench = Bench(genesis_with(SimulatedKeys(7)))
    bench.join("ann")
    pass_barrier(bench)
    request = bench.write(OPERATOR, Kind.REQUEST_APPROVAL, RequestApproval("ann"), BOOKING)
    bench.accept(request, time_s=NEVER)  # the time of the golden cases
    return bench


def _request_rows(make, _):
    nothing = RequestedBooking(Purpose.PAYMENT, 0)
    return [
        make("no role", AUDITOR, RequestApproval("ann"), BOOKING),
        make("no such member", OPERATOR, RequestApproval("zed"), BOOKING),
        make("no amount", OPERATOR, RequestApproval("ann"), nothing),
        make("", OPERATOR, RequestApproval("ann"), BOOKING),
    ]


def _decision_rows(make, _):
    return [
        make("no role", AUDITOR, DecideApproval("ann", 1, 1)),
        make("no such request", "val-2", DecideApproval("ann", 2, 1)),
        make("the office", OPERATOR, DecideApproval("ann", 1, 1)),
        make("the office's node", "val-1", DecideApproval("ann", 1, 1)),
        make("", "val-2", DecideApproval("ann", 1, 1)),
    ]


ROWS = {Kind.REQUEST_APPROVAL: _request_rows, Kind.DECIDE_APPROVAL: _decision_rows}
