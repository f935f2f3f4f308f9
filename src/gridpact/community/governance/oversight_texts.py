"""Readable texts for the witness, the agreed VAT status and their changes."""

from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING

from msgspec.structs import asdict

from gridpact.community.governance.printable import make_printable
from gridpact.core.text.translation import Message, join_messages
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.oversight.confirmations import may_confirm
from gridpact.ledger.policy.oversight import OversightProposal, VatTable, get_vat
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.rules.witness import OVERSIGHT_SINCE, get_witness

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.operations.view import LedgerView


@dataclass(frozen=True, slots=True)
class OversightSummary:
    """The witness and the VAT status that are in force."""

    witness: str
    """Empty without a witness."""
    may_confirm: bool
    """Whether the witness has a seat, and has never run the office."""
    vat: VatTable | None

    def describe(self) -> list[Message]:
        """Return one line for the VAT status, and one for the witness."""
        return [self.describe_vat(), self.describe_witness()]

    def describe_vat(self) -> Message:
        """Name the agreed VAT statuses, without a full stop."""
        if self.vat is None:
            return Message("No VAT status is recorded yet")
        return Message("The VAT status is {statuses}", statuses=describe_vat(self.vat))

    def describe_witness(self) -> Message:
        """Say who checks the readings, without a full stop."""
        if not self.witness:
            return Message("No witness is named, so the office alone decides on the readings")
        if self.may_confirm:
            return Message("The witness {name} confirms the readings", name=self.witness)
        return Message(
            "The witness {name} has left or runs the office, so a third validator must accept "
            "each day's readings; propose a new witness",
            name=self.witness,
        )

    def to_json(self) -> dict[str, object]:
        """Return the keys that `--json` adds to the policy."""
        vat = self.vat and [asdict(rate) for rate in self.vat.rates]
        return {"witness": self.witness or None, "vat": vat}


def summarize_oversight(view: LedgerView) -> OversightSummary | None:
    """Return the witness and the VAT status, or None under rules that have neither."""
    if rules_version(rules_of(view.genesis), view) < OVERSIGHT_SINCE:
        return None
    return OversightSummary(get_witness(view), may_confirm(view.genesis, view), get_vat(view))


def describe_oversight_changes(proposal: OversightProposal) -> Iterator[Message]:
    """Describe a proposal on the witness or the VAT status."""
    changes = proposal.changes
    for name in changes.witness:
        yield Message(
            "Make {name} the witness, which confirms the readings from its own copy of the grid "
            "operator's files before they are billed",
            name=name,
        )
        yield Message(
            "The office gives {name} the key of the pseudonyms, so that it can tell whose "
            "metering points they are",
            name=name,
        )
    if changes.removes_witness:
        yield Message("Remove the witness, so that the office alone decides on the readings")
    for table in changes.vat:
        new = describe_vat(table)
        if proposal.replaced_vat:
            old = describe_vat(proposal.replaced_vat[0])
            yield Message("Change the VAT status to {new} (before: {old})", new=new, old=old)
        else:
            yield Message("Set the VAT status to {new}", new=new)


def describe_vat(table: VatTable) -> Message:
    """Describe VAT statuses with their highest rates and their first days."""
    parts = []
    for rate in table.rates:
        name, percent = make_printable(rate.status), Decimal(rate.permille) / 10
        text = Message("“{status}” without VAT", status=name)
        if rate.permille:
            text = Message("“{status}” with up to {percent} % VAT", status=name, percent=percent)
        if rate.first_day:
            day = date.fromisoformat(rate.first_day)
            text = Message("{amount} from {day}", amount=text, day=day)
        parts.append(text)
    return join_messages(", ", *parts)
