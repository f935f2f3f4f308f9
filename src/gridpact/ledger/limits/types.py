"""The transactions and state entries of the limit on bookings. All amounts belong to a member."""

from enum import IntEnum
from typing import Annotated, Literal

from msgspec import Meta

from gridpact.core.codec import Int64, Name, Natural, PositiveQuantity, Wire
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.rules.terms import StateReader

SERIES = "series"
ALL_NOTICES_SINCE = 9
"""First version of the rules with notices of all bookings, of own prices and of new holders."""
CANCELLATIONS_SINCE = 10
"""First version of the rules with notices of cancelled documents."""
MEMBER_SHARE = 5
"""One member's manual rows are unusual above this fraction of the limit."""
PERIOD_S = 30 * SECONDS_PER_DAY
"""Length of the sliding window of block time within which bookings count against the limit."""
APPROVAL_S = 14 * SECONDS_PER_DAY
"""Time after its request at which an approval expires."""
WRITTEN_OFF, OPENING_BALANCE = "written off", "opening balance"
"""Beginnings of the references of deposits and payouts by which no money has moved."""


class Purpose(IntEnum):
    """The reason of a booking. It is no free text, because other validators store it."""

    DOCUMENT = 1
    PAYMENT = 2
    WRITE_OFF = 3
    OPENING_BALANCE = 4


class RequestApproval(Wire, frozen=True):
    """Asks the validators to approve one booking on a member's account."""

    participant: Name


class RequestedBooking(Wire, frozen=True):
    """Payload of `RequestApproval`."""

    purpose: Purpose
    amount_nano: Annotated[int, Meta(ge=-(2**62), le=2**62)]
    """Positive in the member's favour."""


NO_BOOKING = RequestedBooking(Purpose.DOCUMENT, 0)
"""The booking of a request for own prices. Without an amount, it can allow no other booking."""


class DecideApproval(Wire, frozen=True):
    """A validator's answer to a request, which replaces its earlier answer."""

    participant: Name
    number: PositiveQuantity
    approves: Literal[0, 1]


class ApprovalRequest(Wire, frozen=True):
    """A request that has not been used, with the validators' answers."""

    number: PositiveQuantity
    booking: RequestedBooking
    requester: Name
    expires_s: Natural
    approvals: list[Name]
    rejections: list[Name]


class ApprovalRequests(Wire, frozen=True):
    """A member's requests, oldest first."""

    last_number: Natural
    """Numbers are never used again, so an answer cannot reach another request than it meant."""
    requests: list[ApprovalRequest]


NO_REQUESTS = ApprovalRequests(0, [])


class Item(Wire, frozen=True):
    """A document or booking, with the amounts that may follow from it without counting."""

    time_s: Natural
    seller: str
    """The member that issued the document; empty for the community."""
    total_nano: Int64
    """Total of a document that can still be cancelled, positive in the member's favour, or 0."""
    cancelled_nano: Int64
    """Part of a cancelled document that has not been billed again; signed like `total_nano`."""
    deposit_nano: Natural
    """Amount that may be deposited: an unpaid invoice, or the return of a payout."""
    payout_nano: Natural
    """Amount that may be paid out: an unpaid credit note, or the return of a deposit."""


class ManualBooking(Wire, frozen=True):
    """A booking that no document explains, or the sum of a day's that needed no approval."""

    time_s: Natural
    """Time of the latest of them."""
    purpose: Purpose
    credit_nano: Natural
    debit_nano: Natural
    approvals: list[Name]
    """Validators that approved it; empty if it counts against the limit instead."""


class Tally(Wire, frozen=True):
    """The sums of all of a member's closed bills and documents, positive in its favour."""

    bills_nano: Annotated[list[Int64], Meta(min_length=6, max_length=6)]
    """One sum for each kind of amount on a bill, so that a correction takes back its own kind."""
    documents_nano: Int64
    other_debits_nano: Natural
    """Agreed fees, rounding, and the debits that counted against the limit or were approved."""
    other_credits_nano: Natural
    rounded_until_s: Natural
    """Time up to which the allowance for rounding, one bill a day, is used."""


class BookingHistory(Wire, frozen=True):
    """A member's recent bookings, each list oldest first. Old rows leave at the next booking."""

    items: list[Item]
    manual: list[ManualBooking]
    fees: list[tuple[Natural, Natural]]
    """Time and amount of the recurring fees that were charged, with VAT."""
    one_off_nano: Natural
    """Sum of all one-off fees that were ever charged, with VAT."""
    tally: Tally


class SeriesRecord(Wire, frozen=True):
    """The facts that rules 8 keep about a member's documents from one issuer."""

    seller_vat_nano: Natural
    """VAT that the seller has received on them, less what corrections have taken back."""
    is_undocumented: Annotated[int, Meta(ge=0, le=1)]
    """Whether a bill with amounts was closed without a document since the last document."""


def series_key(member: str, seller: str) -> str:
    """Return the key of a member's `SeriesRecord`; the community is the empty seller."""
    return f"{SERIES}/{member}/{seller}" if seller else f"{SERIES}/{member}"


def history_key(member: str) -> str:
    """Return the key of a member's `BookingHistory`; it is absent until the first booking."""
    return f"bookings/{member}"


def requests_key(member: str) -> str:
    """Return the key of a member's `ApprovalRequests`; it is absent until the first request."""
    return f"approvals/{member}"


def get_requests(state: StateReader, member: str) -> ApprovalRequests:
    """Return a member's requests, including any that have expired since the last change."""
    return state.get(requests_key(member), ApprovalRequests) or NO_REQUESTS
