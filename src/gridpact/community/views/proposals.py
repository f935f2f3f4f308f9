"""The validators' proposals as commands and pages read them."""

from gridpact.community.governance.child_requests import (
    build_expulsion,
    read_request,
    write_request,
)
from gridpact.community.governance.drafts import REASON_MAX, ROLES, ProposalDraft
from gridpact.community.governance.fee_checks import (
    check_fees,
    find_fee_proposal,
    list_unagreed_fees,
)
from gridpact.community.governance.policy_drafts import PolicyDraft
from gridpact.community.governance.policy_texts import PolicySummary, summarize_policy
from gridpact.community.governance.seats import find_own_seat, list_awaiting_vote
from gridpact.community.governance.summaries import ProposalSummary, summarize_proposals

__all__ = [
    "REASON_MAX",
    "ROLES",
    "PolicyDraft",
    "PolicySummary",
    "ProposalDraft",
    "ProposalSummary",
    "build_expulsion",
    "check_fees",
    "find_fee_proposal",
    "find_own_seat",
    "list_awaiting_vote",
    "list_unagreed_fees",
    "read_request",
    "summarize_policy",
    "summarize_proposals",
    "write_request",
]
