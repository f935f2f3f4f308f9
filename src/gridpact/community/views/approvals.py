"""The requests for approval and the manual bookings on a validator's ledger."""

from gridpact.community.payments.approval_summaries import (
    BookingSummary,
    RequestSummary,
    list_waiting_approvals,
    read_requests,
    summarize_bookings,
    summarize_requests,
)

__all__ = [
    "BookingSummary",
    "RequestSummary",
    "list_waiting_approvals",
    "read_requests",
    "summarize_bookings",
    "summarize_requests",
]
