"""The office's change of the market terms, with one validator or with several."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime, time

from gridpact.community.actions.backups.office_key import unseal_duty_key
from gridpact.community.actions.governance.voting import enact_due_proposals, submit_proposal
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.findings import Level, list_findings
from gridpact.community.governance.drafts import ProposalDraft
from gridpact.community.governance.summaries import ProposalSummary
from gridpact.community.office import Office, Task
from gridpact.community.trading.own_price_checks import list_binding_prices
from gridpact.community.trading.own_prices import sign_records
from gridpact.community.trading.retail_vat import check_retail_vat
from gridpact.community.trading.terms import check_new_terms, format_terms
from gridpact.community.trading.terms_update import revise_terms
from gridpact.community.views.questions import apply_answers, ask_about_retail_vat
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.own_prices import do_prices_bind
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms import MarketTerms
from gridpact.ledger.rules.terms_changes import SetTerms
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.signer.keyfile import SigningKey, unlock_with


def needs_approval(office: Office) -> bool:
    """Return whether other validators must approve a change of the terms."""
    return len(get_seats(office.genesis, office.view).active) > 1


@dataclass(frozen=True)
class ChangeTerms(Action[list[MarketTerms], ProposalSummary | None]):
    """Change the market terms from a day on. The result is a proposal that awaits approval."""

    values: Mapping[str, str]
    """New values by the names of `community terms`, such as `{"retail": "29"}`."""
    first_day: date | None = None
    """None means the first day that has not opened."""
    name = "terms"
    title = Message("Changing the market terms")

    def plan(self, office: Office, today: date) -> Plan[list[MarketTerms]]:
        """Revise the terms from the first day on."""
        office.require_trading()
        revised = self._revise(office)
        later = _warn_of_later_changes(office.terms.terms, revised[1:], office.market)
        first = revised[0]
        replaced, previous = office.terms.at(first.start_s), office.terms.at(first.start_s - 1)
        findings = [
            *check_new_terms(first, replaced, previous, today, office.market),
            *list_findings("later_terms_changed", Level.WARNING, later),
        ]
        if self.values.keys() & {"retail", "network_fee"}:
            day, retail = date.fromisoformat(first.first_day), first.retail_micro_per_kwh
            # A supplier's bill shows the price with VAT, and cleared prices cannot be corrected.
            report = (
                apply_answers if retail == replaced.retail_micro_per_kwh else ask_about_retail_vat
            )
            findings += report(office, check_retail_vat(office.settings, day, retail))
        if not do_prices_bind(replaced):
            findings += list_binding_prices(office, first)
        digest = compute_digest(revised)
        return Plan(revised, findings, digest, needs_key=not needs_approval(office))

    def apply(
        self,
        session: Session,
        preview: list[MarketTerms],
    ) -> ActionOutcome[ProposalSummary | None]:
        """Send the change in one transaction, so that a crash applies all of it or nothing."""
        office = session.office
        if needs_approval(office):
            proposal = self._propose(office)
            text = Message(
                "The validators must now approve proposal {number} on the Ledger page.",
                number=proposal.number,
            )
            return ActionOutcome(proposal, text)
        _finish_interrupted_change(office, session.key)
        first, *later = self._revise(office)  # The interrupted change may have altered the plan.
        if not later:
            what = f"terms from {first.first_day}"
            office.write([Task(Kind.MARKET_TERMS, SetTerms(first, 0), None, what)], session.key)
        elif format_terms(first) != format_terms(office.terms.at(first.start_s)):
            # `SetTerms` drops all later terms, and only a proposal replaces several at once.
            if self._propose(office).state != "enacted":
                text = Message("The day has just opened for trading. Choose a later one.")
                raise InputError([Problem("--from", text)])
            office.read()
        sign_records(office, session.key)
        values = " ".join(f"{name}={text}" for name, text in self.values.items())
        day = date.fromisoformat(first.first_day)
        return ActionOutcome(None, Message("From {day}: {note}", day=day, note=values))

    def _revise(self, office: Office) -> list[MarketTerms]:
        view, limit = office.view, office.settings.general_profile
        return revise_terms(view, office.market, self.values, self.first_day, limit.max_price)

    def _propose(self, office: Office) -> ProposalSummary:
        start = datetime.combine(self.first_day, time()) if self.first_day else None
        limit = office.settings.general_profile.max_price
        draft = ProposalDraft(terms=self.values, start=start, max_price_cents=limit)
        return submit_proposal(office.folder, unlock_with(office.folder / DUTY_KEY), draft)


def _finish_interrupted_change(office: Office, key: SigningKey) -> None:
    """Apply a pending change, which would otherwise overwrite the next one when the node starts."""
    office.finish(key)
    unseal_duty_key(office.folder, key)
    proposals = list_proposals(office.view)
    if any(proposal.is_open(office.now_s()) for proposal in proposals):
        enact_due_proposals(office.folder, unlock_with(office.folder / DUTY_KEY))
        office.read()


def _warn_of_later_changes(
    before: Sequence[MarketTerms], later: Sequence[MarketTerms], market: Market
) -> Iterator[Message]:
    """Name the later terms that take over a new value, because they repeated the old one."""
    old = {terms.first_day: format_terms(terms, market) for terms in before}
    for terms in later:
        if changed := sorted(format_terms(terms, market).items() - old[terms.first_day].items()):
            values = " ".join(f"{name}={text}" for name, text in changed)
            former = " ".join(f"{name}={old[terms.first_day][name]}" for name, _ in changed)
            yield Message(
                "The market terms from {day} now have {values} too. If the change should end "
                "there, set {former} with --from {day}.",
                day=terms.first_day,
                values=values,
                former=former,
            ).in_browser(
                Message(
                    "The change also replaces values of the market terms from {day}. If it should "
                    "end there, enter the former values for that day.",
                    day=date.fromisoformat(terms.first_day),
                )
            )
