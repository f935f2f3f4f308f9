"""The action that signs a step on an offer or contract, and notifies the other party."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.actions.types import ActionOutcome, DirectAction, Session
from gridpact.community.contracts.notices import list_steps, send_notices
from gridpact.community.findings import Level, list_findings
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.office import Office
from gridpact.core.text.translation import Message
from gridpact.ledger.supply.types import SupplyContract
from gridpact.node.signer.keyfile import SigningKey

if TYPE_CHECKING:
    from gridpact.community.member_types import Person

Step = Callable[[Office, SigningKey], SupplyContract]
"""A function of `contract_steps` with its other arguments bound."""


class SignedStep(NamedTuple):
    """An offer or contract after a step."""

    contract: SupplyContract
    unreached: list[Person]
    """The parties that got no e-mail about the step."""


@dataclass(frozen=True)
class SignContractStep(DirectAction[SignedStep]):
    """Sign an offer, a withdrawal, an acceptance, a new price or an ending."""

    step: Step
    link: str = ""
    """The address of the member's contracts in the web app, for the e-mail."""
    name = "contract"
    title = Message("Signing a step on a contract")

    def apply(self, session: Session, preview: None) -> ActionOutcome[SignedStep]:
        """Sign the step, and send the e-mails."""
        office, password = session.office, session.read_mail_password()
        known = {contract.id: contract for contract in list_contracts(office)}
        after = self.step(office, session.key)
        before = known.get(after.id)
        unreached = send_notices(office, before, after, password, session.now, link=self.link)
        texts = (
            Message("No e-mail reached {name}; tell them yourself.", name=person.member.name)
            for person in unreached
        )
        summary = Message(
            "{contract} has {count} signed step.",
            "{contract} has {count} signed steps.",
            contract=after.id,
            count=len(list_steps(after)),
        )
        if all(contract.id != after.id for contract in list_contracts(office)):
            summary = Message("Offer {contract} is withdrawn.", contract=after.id)
        findings = list_findings("party_not_notified", Level.WARNING, texts)
        return ActionOutcome(SignedStep(after, unreached), summary, findings)
