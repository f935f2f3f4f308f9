"""Readable texts for the office's policy and its changes."""

from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.billing.agreed_fees import read_fee_table
from gridpact.community.governance.allowance_terms import describe_allowance_terms
from gridpact.community.governance.oversight_texts import OversightSummary, summarize_oversight
from gridpact.community.governance.price_texts import describe_prices
from gridpact.community.governance.printable import make_printable
from gridpact.community.tariffs.agreed import encode_price_table
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.core.units import MICRO_PER_CENT, NANO_PER_CENT
from gridpact.energy.tables.calendar import FIRST_DATE
from gridpact.ledger.anchoring.communities import is_parent_chain
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.policy.office import (
    DEFAULT_LIMIT_NANO,
    Deputy,
    FeeBasis,
    FeeTable,
    MemberFee,
    PolicyProposal,
    get_deputy,
    get_fees,
    get_limit_nano,
    has_deputy_taken_over,
)
from gridpact.ledger.policy.prices import PriceTable, get_agreed_prices
from gridpact.ledger.rules.seats import separates_duties

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.operations.view import LedgerView

_BASES = {
    FeeBasis.WHOLE_MONTH: Message("for every month of membership"),
    FeeBasis.MEMBER_MONTH: Message("per member and month"),
    FeeBasis.METER_MONTH: Message("per metering point and month"),
    FeeBasis.JOINING: Message("on joining"),
    FeeBasis.ONCE: Message("once for all members"),
    FeeBasis.MEMBER_QUARTER: Message("per member and quarter"),
    FeeBasis.METER_QUARTER: Message("per metering point and quarter"),
    FeeBasis.MEMBER_YEAR: Message("per member and year"),
    FeeBasis.METER_YEAR: Message("per metering point and year"),
    FeeBasis.METER_JOINING: Message("once for each new metering point"),
}
_ROLES = {"consumer": Message("only for consumers"), "producer": Message("only for producers")}


@dataclass(frozen=True, slots=True)
class PolicySummary:
    """The office's policy that is in force."""

    fees: FeeTable | None
    limit: Money
    deputy: Deputy | None
    currency: str
    has_deputy_taken_over: bool = False
    oversight: OversightSummary | None = None
    """None under rules without a witness and an agreed VAT status."""
    prices: PriceTable | None = None

    def describe(self) -> list[Message]:
        """Return one line for each fee, and for each other decision."""
        lines = describe_fees(self.fees, self.currency)
        no_fees = (
            Message("No fees are charged") if self.fees else Message("No fees are recorded yet")
        )
        limit = Message(
            "Other bookings need a second validator above {amount} per member in 30 days",
            amount=self.limit,
        )
        deputy = Message("No deputy is named")
        if self.deputy and self.has_deputy_taken_over:
            deputy = describe_former_deputy(self.deputy.name)
        elif self.deputy:
            name, key = self.deputy.name, self.deputy.public_key.hex()
            deputy = Message("The deputy is {name}, with the key {key}", name=name, key=key)
        oversight = self.oversight.describe() if self.oversight else []
        return [*describe_prices(self.prices), *(lines or [no_fees]), limit, deputy, *oversight]

    def to_json(self) -> dict[str, object]:
        """Return the policy as `--json` prints it, with fees in the form of the settings."""
        fees, deputy = self.fees and read_fee_table(self.fees), self.deputy
        prices = {"prices": encode_price_table(self.prices)} if self.prices else {}
        return (
            prices
            | {
                "fees": fees
                and msgspec.to_builtins({"fee_per_month": fees.per_month, "others": fees.others}),
                "limit_cents": self.limit.amount_nano // NANO_PER_CENT,
                "deputy": deputy and {"name": deputy.name, "public_key": deputy.public_key.hex()},
            }
            | (self.oversight.to_json() if self.oversight else {})
        )


def summarize_policy(view: LedgerView) -> PolicySummary | None:
    """Return the policy, or None on a ledger whose office decides alone, or that has none."""
    genesis = view.genesis
    if is_parent_chain(genesis) or not separates_duties(rules_of(genesis), view):
        return None
    limit = Money(get_limit_nano(view), genesis.currency)
    return PolicySummary(
        get_fees(view),
        limit,
        get_deputy(genesis, view),
        genesis.currency,
        has_deputy_taken_over(genesis, view),
        summarize_oversight(view),
        get_agreed_prices(view),
    )


def describe_former_deputy(name: str) -> Message:
    """Say that the office needs another deputy, without a full stop."""
    return Message("The deputy {name} has taken the office over, so propose a new one", name=name)


def describe_policy_changes(proposal: PolicyProposal, currency: str) -> Iterator[Message]:
    """Describe how a proposal differs from the policy that it replaces."""
    new, old = proposal.changes.values, proposal.replaced
    for terms in proposal.changes.allowances:
        yield Message("Set these terms of carbon allowances, from the next cycle on:")
        yield from describe_allowance_terms(terms, currency)
    for table in new.fees:
        changes = list(describe_fee_changes(next(iter(old.fees), None), table, currency))
        yield from changes or [
            Message("Change the order of the fees") if table.fees else Message("Charge no fees")
        ]
    for limit_nano in new.limit_nano:
        yield Message(
            "Change the approval threshold for bookings from {old} to {new} per member in 30 days",
            old=Money(next(iter(old.limit_nano), DEFAULT_LIMIT_NANO), currency),
            new=Money(limit_nano, currency),
        )
    for deputy in new.deputy:
        yield Message(
            "Make {name} the deputy, who can read the office's whole database, with the key {key}",
            name=deputy.name,
            key=deputy.public_key.hex(),
        )
    for deputy in old.deputy if proposal.changes.removes_deputy else ():
        yield Message("Remove the deputy {name}", name=deputy.name)


def describe_fees(table: FeeTable | None, currency: str) -> list[Message]:
    """Describe each fee of a table."""
    return [_describe_fee(fee, currency) for fee in table.fees] if table else []


def describe_fee_changes(old: FeeTable | None, new: FeeTable, currency: str) -> Iterator[Message]:
    """Describe each fee that a table adds, changes or removes."""
    before = {fee.key: fee for fee in old.fees} if old else {}
    for fee in new.fees:
        earlier, text = before.pop(fee.key, None), _describe_fee(fee, currency)
        if earlier is None:
            yield Message("Add {fee}", context="fee", fee=text)
        elif earlier != fee:
            is_same_item = (earlier.text, earlier.basis) == (fee.text, fee.basis)
            describe = _describe_rates if is_same_item else _describe_fee
            yield Message("Change {fee} (before: {old})", fee=text, old=describe(earlier, currency))
    for fee in before.values():
        yield Message("Remove {fee}", context="fee", fee=_describe_fee(fee, currency))


def _describe_fee(fee: MemberFee, currency: str) -> Message:
    terms = fee.terms
    group = Message("only for the group “{group}”", group=make_printable(terms.group))
    conditions = (
        _ROLES.get(terms.role, ""),
        group if terms.group else "",
        Message("outside VAT") if terms.is_outside_vat else "",
    )
    return Message(
        "“{name}”, {basis}, without VAT: {rates}",
        name=make_printable(fee.text) or Message("Monthly fee"),
        basis=join_messages(", ", _BASES[terms.basis], *conditions),
        rates=_describe_rates(fee, currency),
    )


def _describe_rates(fee: MemberFee, currency: str) -> Message:
    parts: list[Message | Money] = []
    for rate in fee.rates:
        cents, rest = divmod(rate.amount_micro, MICRO_PER_CENT)
        exact = join_messages(" ", Decimal(rate.amount_micro).scaleb(-6).normalize(), currency)
        amount = exact if rest else Money(cents * NANO_PER_CENT, currency)
        # The settings page gives an amount that had no date the earliest possible one.
        if rate.first_day <= FIRST_DATE.isoformat() and fee.terms.basis != FeeBasis.ONCE:
            parts.append(Message("at first {amount}", amount=amount) if fee.rates[1:] else amount)
        else:
            day = date.fromisoformat(rate.first_day)
            parts.append(Message("{amount} from {day}", amount=amount, day=day))
    return join_messages(", ", *parts)
