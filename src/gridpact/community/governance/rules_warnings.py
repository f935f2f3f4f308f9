"""Warnings about the validators that an open proposal of new rules would stop."""

from dataclasses import replace
from pathlib import Path

from gridpact.community.governance.summaries import ProposalSummary, summarize_proposals
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.ledger.governance.types import list_proposals
from gridpact.operations.doctor.rules_support import survey_rules
from gridpact.operations.view import StoreView


def find_proposed_rules(view: StoreView, summary: ProposalSummary) -> int:
    """Return the version of the rules that a proposal may still put in force, or 0."""
    if not summary.is_open or summary.obstacle:
        return 0
    return next(p.request.changes.rules for p in list_proposals(view) if p.number == summary.number)


def warn_of_rules(folder: Path, version: int) -> Message | None:
    """Ask the peers, and return a warning that names the validators that may lack these rules."""
    try:
        return survey_rules(folder, version).warn()
    except InputError:  # A reader without the validator's TLS key must still see the proposals.
        return None


def summarize_for_voter(folder: Path, view: StoreView) -> list[ProposalSummary]:
    """Return the summaries of all proposals. It asks the peers if one would upgrade the rules."""
    summaries = summarize_proposals(view)
    versions = {item.number: find_proposed_rules(view, item) for item in summaries}
    version = max(versions.values(), default=0)  # Only the next version can follow.
    warning = warn_of_rules(folder, version) if version else None
    return [
        replace(item, rules_warning=warning) if versions[item.number] else item
        for item in summaries
    ]
