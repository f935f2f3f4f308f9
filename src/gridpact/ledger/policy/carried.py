"""The prices, fees and VAT status with which a community moves from one computer onto validators.

The partners cannot read the carried entries before they join, so these are in the genesis file.
"""

from gridpact.core.codec import Name, Wire
from gridpact.ledger.kernel import Draft
from gridpact.ledger.policy.office import POLICY, FeeTable, OfficePolicy
from gridpact.ledger.policy.oversight import AGREED_VAT, VatTable
from gridpact.ledger.policy.prices import UNVOTED_PRICES, PriceTable
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.terms import MarketTerms, TermsHistory
from gridpact.ledger.rules.terms_changes import store_terms


class CarriedPolicy(Wire, frozen=True):
    """The office's decisions that the partners accept by joining, and then change by proposal."""

    prices: PriceTable | None
    """None if no day is shared at the office's own prices."""
    fees: FeeTable
    vat: VatTable
    later_terms: list[MarketTerms]
    """The terms of a continued market that follow its first ones, in chronological order."""
    first_unbilled_day: Name
    """The day after the last period that the old ledger has invoiced, such as `2026-12-01`."""


def get_carried_policy(genesis: Genesis) -> CarriedPolicy | None:
    """Return the policy of a genesis file, or None if it has none."""
    return genesis.policy if isinstance(genesis.policy, CarriedPolicy) else None


def store_carried_policy(draft: Draft, policy: CarriedPolicy) -> None:
    """Put a genesis file's policy in force, after its first terms."""
    if policy.prices is not None:
        draft.put(UNVOTED_PRICES, policy.prices)
    draft.put(POLICY, OfficePolicy([policy.fees], [], []))
    draft.put(AGREED_VAT, policy.vat)
    for terms in policy.later_terms:
        store_terms(draft, terms)


def has_hidden_terms(genesis: Genesis, value: Wire) -> bool:
    """Return whether an imported value holds other terms than the partners have seen."""
    policy = get_carried_policy(genesis)
    if policy is None or not isinstance(value, TermsHistory):
        return False
    return value.terms != [*genesis.terms, *policy.later_terms]
