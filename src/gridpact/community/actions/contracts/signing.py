"""The action that signs a step on an offer or contract, and notifies the other party."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import date, timedelta
from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.actions.contracts.steps import require_valid_price
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session
from gridpact.community.contracts.notices import list_steps, send_notices
from gridpact.community.contracts.records import find_contract
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.office import Office
from gridpact.community.tariffs.plausibility import check_size, check_start
from gridpact.community.tariffs.prices import cents_text
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import LAST_DATE
from gridpact.ledger.supply.terms import compute_earliest_price_change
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


class NewPrice(NamedTuple):
    """The price that a step offers or announces."""

    price_micro_per_kwh: int
    first_day: date | None
    """None means the earliest possible day."""
    contract_id: str = ""
    """Empty for a new offer."""


@dataclass(frozen=True)
class SignContractStep(Action[None, SignedStep]):
    """Sign an offer, a withdrawal, an acceptance, a new price or an ending."""

    step: Step
    link: str = ""
    """The address of the member's contracts in the web app, for the e-mail."""
    price: NewPrice | None = None
    """The step's price, which the plan checks for typing mistakes."""
    name = "contract"
    title = Message("Signing a step on a contract")

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Check the price. The step itself checks everything else."""
        return Plan(None, list(_check_price(office, self.price, today)) if self.price else [])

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


def _check_price(office: Office, price: NewPrice, today: date) -> Iterator[Finding]:
    micro = price.price_micro_per_kwh
    # Nobody is to confirm a price or a day that the step then rejects.
    require_valid_price(office, micro)
    if price.first_day and price.first_day > LAST_DATE:
        return
    if not price.contract_id:
        yield from check_start(
            Message("Offer", context="contract"), price.first_day or today, today
        )
        return
    contract, subject = find_contract(office, price.contract_id), Message("Price")
    earliest = date.fromisoformat(compute_earliest_price_change(contract, today.isoformat(), micro))
    day = price.first_day or earliest
    if not earliest <= day <= date.fromisoformat(contract.last_day):
        return
    prices = micro, contract.get_price(str(day - timedelta(1))), contract.get_price(str(day))
    yield from check_size(subject, day, *(Decimal(cents_text(item)) for item in prices))
    changes = (date.fromisoformat(change.first_day) for change in contract.price_changes)
    yield from check_start(subject, day, earliest, *(other for other in changes if other <= day))
