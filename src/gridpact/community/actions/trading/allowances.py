"""The choice of a community's carbon allowances, with one validator or with several."""

from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.actions.backups.office_key import unseal_duty_key
from gridpact.community.actions.governance.voting import enact_due_proposals, submit_proposal
from gridpact.community.actions.trading.terms import needs_approval
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.governance.allowance_terms import build_allowance_terms
from gridpact.community.governance.drafts import ProposalDraft
from gridpact.community.governance.policy_drafts import PolicyDraft
from gridpact.community.governance.summaries import ProposalSummary
from gridpact.core.text.translation import Message
from gridpact.ledger.allowances.plan import find_first_day, get_plan
from gridpact.ledger.policy.allowances import AllowanceTerms
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.signer.keyfile import unlock_with

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from gridpact.community.office import Office


@dataclass(frozen=True)
class ChangeAllowances(Action[AllowanceTerms, ProposalSummary | None]):
    """Start, change or end the scheme. The result is a proposal that awaits approval."""

    values: Mapping[str, str]
    """New values by the names in `allowance_terms.KEYS`, such as `{"per_day": "2.5"}`."""
    name = "allowances"
    title = Message("Changing the carbon allowances")

    def plan(self, office: Office, today: date) -> Plan[AllowanceTerms]:
        """Build the new terms, and check that the ledger can take them."""
        office.require_trading()
        terms = build_allowance_terms(office.view, self.values)
        return Plan(terms, digest=compute_digest(terms), needs_key=not needs_approval(office))

    def apply(
        self, session: Session, preview: AllowanceTerms
    ) -> ActionOutcome[ProposalSummary | None]:
        """Propose the terms. A single validator's proposal takes effect at once."""
        office = session.office
        if needs_approval(office):
            proposal = propose_allowances(office.folder, self.values)
            text = Message(
                "The validators must now approve proposal {number} on the Ledger page.",
                number=proposal.number,
            )
            return ActionOutcome(proposal, text)
        office.upgrade_rules(session.key)
        unseal_duty_key(office.folder, session.key)
        # An interrupted command may have left its proposal open, which would block this one.
        before = get_plan(office.view).history
        enact_due_proposals(office.folder, unlock_with(office.folder / DUTY_KEY))
        office.read()
        history = get_plan(office.view).history
        if history == before or not history or history[-1].terms != preview:
            propose_allowances(office.folder, self.values)
            office.read()
        day = date.fromisoformat(find_first_day(office.genesis, office.view))
        values = " ".join(f"{name}={text}" for name, text in self.values.items())
        return ActionOutcome(None, Message("From {day}: {note}", day=day, note=values))


def propose_allowances(folder: Path, values: Mapping[str, str]) -> ProposalSummary:
    """Propose new terms with a folder's duty key; raises as `submit_proposal`."""
    draft = ProposalDraft(policy=PolicyDraft(allowances=values))
    return submit_proposal(folder, unlock_with(folder / DUTY_KEY), draft)
