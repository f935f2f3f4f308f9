"""Requests for approval and manual bookings, as any validator reads them from its ledger."""

from dataclasses import dataclass
from datetime import UTC, datetime, tzinfo
from typing import TYPE_CHECKING, Literal
from zoneinfo import ZoneInfo

from gridpact.community.ledger.individual_prices import describe_changes
from gridpact.core.text.translation import Message, Money
from gridpact.ledger.limits.approvals import count_missing_approvals, is_rejected, list_approvers
from gridpact.ledger.limits.explanation import MANUAL_S
from gridpact.ledger.limits.tally import split_sums
from gridpact.ledger.limits.types import (
    ApprovalRequests,
    BookingHistory,
    Purpose,
    RequestedBooking,
    history_key,
    requests_key,
)
from gridpact.ledger.oversight.settled_prices import PriceChange, get_price_request
from gridpact.ledger.policy.office import list_office_validators
from gridpact.node.membership.layout import LEDGER
from gridpact.operations.overdue import read_market_time_s
from gridpact.operations.view import StoreView, read_ledger

if TYPE_CHECKING:
    from pathlib import Path

_PURPOSES = {
    Purpose.DOCUMENT: Message("Charges on a document"),
    Purpose.PAYMENT: Message("Payment without a document"),
    Purpose.WRITE_OFF: Message("Write-off"),
    Purpose.OPENING_BALANCE: Message("Opening balance or share"),
}


@dataclass(frozen=True, slots=True)
class RequestSummary:
    """A request that has been neither used nor withdrawn, and has not expired."""

    member: str
    number: int
    booking: RequestedBooking
    currency: str
    state: Literal["waiting", "approved", "rejected"]
    expires: datetime
    missing: int
    """Number of approvals that it still needs."""
    approvals: list[str]
    rejections: list[str]
    undecided: list[str]
    """Validators that may answer, and have not."""
    office_node: str
    """The validator that may withdraw it."""
    prices: tuple[PriceChange, ...] = ()
    """The other own prices on settled days, if the request is for these and not for a booking."""

    @property
    def id(self) -> str:
        """The name by which people refer to the request, such as `m2-1`."""
        return f"{self.member}-{self.number}"

    @property
    def is_payment(self) -> bool:
        """Whether the money is in the office's books already, and only the ledger waits."""
        return self.booking.purpose == Purpose.PAYMENT

    @property
    def is_document(self) -> bool:
        """Whether the amount is the total of documents less their bill on the ledger."""
        return self.booking.purpose == Purpose.DOCUMENT and not self.prices

    def advise_office(self) -> Message:
        """Tell the office what to do next."""
        if self.state == "waiting":
            return Message("Ask another validator to approve it before {time}.", time=self.expires)
        if self.state == "rejected" and self.prices:
            names = ", ".join(self.rejections)
            return Message(
                "Request {request} was rejected by {validators}.", request=self.id, validators=names
            )
        if self.state == "rejected":
            return Message(
                "It was rejected by {validators}. Take the manual row or booking back, or ask a "
                "validator to approve request {request} after all.",
                validators=", ".join(self.rejections),
                request=self.id,
            )
        if self.is_payment:
            return Message("It is approved, and reaches the ledger with the next booking.")
        return Message(
            "It is approved. Repeat the step that waited before {time}.", time=self.expires
        )

    def describe(self, name: str = "") -> Message:
        """Describe the booking. Only the office knows the member's `name`."""
        if self.prices:
            return describe_changes(name or self.member, self.prices)
        return describe_booking(name or self.member, self.booking, self.currency)


@dataclass(frozen=True, slots=True)
class BookingSummary:
    """An approved booking, or a day's bookings of one purpose that counted against the limit."""

    member: str
    time: datetime
    purpose: Purpose
    credit: Money
    debit: Money
    approvals: list[str]

    @property
    def reason(self) -> Message:
        """The name of the purpose."""
        return _PURPOSES[self.purpose]


def describe_booking(name: str, booking: RequestedBooking, currency: str) -> Message:
    """Describe a booking on a member's account, without a full stop."""
    reason, amount = _PURPOSES[booking.purpose], Money(abs(booking.amount_nano), currency)
    if booking.amount_nano > 0:
        return Message(
            "{reason}: {amount} credited to {name}", reason=reason, amount=amount, name=name
        )
    return Message("{reason}: {amount} debited to {name}", reason=reason, amount=amount, name=name)


def summarize_requests(view: StoreView) -> list[RequestSummary]:
    """Return all requests, the oldest first."""
    if not (stored := view.scan_by_name(requests_key(""), ApprovalRequests)):
        return []
    genesis, now_s, summaries = view.genesis, read_market_time_s(view), []
    approvers = list_approvers(genesis, view)
    for member, requests in stored.items():
        subject = get_price_request(view, member)
        prices = {subject.number: tuple(subject.changes)} if subject else {}
        for request in (item for item in requests.requests if now_s < item.expires_s):
            missing = count_missing_approvals(genesis, view, request)
            state: Literal["waiting", "approved", "rejected"] = "waiting" if missing else "approved"
            answered = {*request.approvals, *request.rejections}
            summaries.append(
                RequestSummary(
                    *(member, request.number, request.booking, genesis.currency),
                    state="rejected" if is_rejected(genesis, view, request) else state,
                    expires=datetime.fromtimestamp(request.expires_s, _get_zone(view)),
                    missing=missing,
                    approvals=request.approvals,
                    rejections=request.rejections,
                    undecided=[name for name in approvers if name not in answered],
                    office_node=list_office_validators(genesis, view)[-1],
                    prices=prices.get(request.number, ()),
                )
            )
    return sorted(summaries, key=lambda summary: summary.expires)


def summarize_bookings(view: StoreView) -> list[BookingSummary]:
    """Return the recent bookings that no document explains, the latest first."""
    now_s, currency = read_market_time_s(view), view.genesis.currency
    summaries = [
        BookingSummary(
            *(member, datetime.fromtimestamp(row.time_s, _get_zone(view)), row.purpose),
            *(Money(row.credit_nano, currency), Money(row.debit_nano, currency), row.approvals),
        )
        for member, history in view.scan_by_name(history_key(""), BookingHistory).items()
        for row in history.manual
        if now_s < row.time_s + MANUAL_S
    ]
    return sorted(summaries, key=lambda summary: summary.time, reverse=True)


def sum_undocumented_bills(view: StoreView) -> dict[str, tuple[Money, Money]]:
    """Return the debits and credits of the members whose closed bills have no valid document.

    These are the community's own metering points, if the office is honest. The ledger's own sums
    are used, so that a bill is listed whatever the office calls it, and also once it is archived.
    """
    histories, currency = view.scan_by_name(history_key(""), BookingHistory), view.genesis.currency
    return {
        member: (Money(debits_nano, currency), Money(credits_nano, currency))
        for member, history in sorted(histories.items())
        for debits_nano, credits_nano in [split_sums(history.tally.bills_nano)]
        if (debits_nano or credits_nano) and not history.tally.documents_nano
    }


def list_waiting_approvals(view: StoreView) -> list[RequestSummary]:
    """Return the requests that lack an approval. This reads only members that ever had one."""
    return [summary for summary in summarize_requests(view) if summary.missing]


def read_requests(folder: Path) -> list[RequestSummary]:
    """Return all requests on the ledger of a community's or a validator's folder."""
    with read_ledger(folder / LEDGER) as view:
        return summarize_requests(view)


def _get_zone(view: StoreView) -> tzinfo:
    return ZoneInfo(view.genesis.terms[0].time_zone) if view.genesis.terms else UTC
