"""Whether a change of the office's policy can take effect."""

from collections.abc import Iterator

from gridpact.core.model import Party, Verdict
from gridpact.ledger.allowances.plan import find_terms_problem
from gridpact.ledger.governance.validation import Obstacle
from gridpact.ledger.policy.office import (
    FEE_POINTS_MAX,
    FOUNDING_FEES_MAX_MICRO,
    FeeBasis,
    FeeTable,
    PolicyChanges,
    change_policy,
    get_fees,
    get_policy,
    list_policy_proposals,
)
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.seats import SEPARATION_SINCE, get_seats
from gridpact.ledger.rules.terms import StateReader, is_billing_day


def find_policy_obstacle(
    genesis: Genesis, state: StateReader, changes: PolicyChanges
) -> Obstacle | None:
    """Return the first reason why a change of the policy cannot take effect, or None.

    Rejections: PROPOSAL_WRONG, SCHEME_WRONG, FEES_WRONG, DEPUTY_WRONG.
    """
    policy, values = get_policy(state), changes.values
    if changes.removes_deputy and values.deputy:
        return Obstacle(Verdict.PROPOSAL_WRONG, "the proposal both names and removes the deputy")
    for terms in changes.allowances:
        if text := find_terms_problem(genesis, state, terms):
            return Obstacle(Verdict.SCHEME_WRONG, text)
    if change_policy(policy, changes) == policy and not changes.allowances:
        return Obstacle(Verdict.PROPOSAL_WRONG, "the proposal changes nothing")
    for table in values.fees:
        if text := next(list_fee_problems(table), ""):
            return Obstacle(Verdict.FEES_WRONG, text)
    seats = get_seats(genesis, state)
    for deputy in values.deputy:
        if deputy.name not in seats.list_connected():
            text = (
                f"{deputy.name} is not one of the validators: {', '.join(seats.list_connected())}"
            )
            return Obstacle(Verdict.DEPUTY_WRONG, text)
        # A duty key has no passphrase, so it must not open the copy or become the office's key.
        for seat in (*seats.active, *seats.joining, *seats.former):
            party = state.get(party_key(seat.name), Party)
            if party is not None and party.public_key == deputy.public_key:
                text = f"that is the duty key of {seat.name}; the deputy needs a key of its own"
                return Obstacle(Verdict.DEPUTY_WRONG, text)
    return None


def list_fee_problems(table: FeeTable) -> Iterator[str]:
    """Yield the reasons why the office could not bill by a table of fees."""
    if len({fee.key for fee in table.fees}) < len(table.fees):
        yield "two fees have the same key"
    for fee in table.fees:
        days = [rate.first_day for rate in fee.rates]
        if fee.basis == FeeBasis.WHOLE_MONTH:
            if fee.key or fee.text:
                yield "the fee for whole months has neither a key nor a text"
            if days == [""]:
                continue
        elif fee.terms.basis == FeeBasis.WHOLE_MONTH:
            yield "the fee for whole months has no conditions"
        elif not (fee.key and fee.text.strip()):
            yield f"the fee {fee.key!r} needs a key and a text"
        if not all(map(is_billing_day, days)) or days != sorted(set(days)):
            yield f"the rates of the fee {fee.key!r} need dates from 1970 on, in ascending order"
        if fee.terms.basis == FeeBasis.ONCE and len(days) > 1:
            yield f"the one-off fee {fee.key!r} can have only one date"


def may_declare_fees(genesis: Genesis, state: StateReader, table: FeeTable) -> bool:
    """Return whether the office may record these fees without a proposal.

    It may do so once, in a community that was founded with this rule, unless the validators have
    been asked about fees. The maximum keeps the exception from giving the office's key much more
    than the default limit does.
    """
    total_micro = sum(
        max(rate.amount_micro for rate in fee.rates)
        * (FEE_POINTS_MAX if fee.terms.basis.is_per_point else 1)
        for fee in table.fees
    )
    return (
        genesis.app_version >= SEPARATION_SINCE
        and get_fees(state) is None
        and not any(item.changes.values.fees for item in list_policy_proposals(state))
        and total_micro <= FOUNDING_FEES_MAX_MICRO
    )
