"""The validators' proposals as commands and pages read them."""

from gridpact.community.governance.drafts import REASON_MAX, ROLES, ProposalDraft
from gridpact.community.governance.seats import find_own_seat, list_awaiting_vote
from gridpact.community.governance.summaries import ProposalSummary, summarize_proposals

__all__ = [
    "REASON_MAX",
    "ROLES",
    "ProposalDraft",
    "ProposalSummary",
    "find_own_seat",
    "list_awaiting_vote",
    "summarize_proposals",
]
