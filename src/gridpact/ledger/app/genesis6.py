"""The schema of version 6 genesis files, which add the policy of a community that has moved."""

from msgspec.structs import asdict, replace

from gridpact.core.errors import InvariantError
from gridpact.ledger.app import genesis5
from gridpact.ledger.app.markets import MECHANISMS
from gridpact.ledger.governance.oversight import is_chronological
from gridpact.ledger.governance.policy_checks import list_fee_problems
from gridpact.ledger.governance.prices import list_price_problems
from gridpact.ledger.policy.carried import CarriedPolicy, get_carried_policy
from gridpact.ledger.policy.prices import SETTLED_PRICES_SINCE
from gridpact.ledger.rules import genesis as now
from gridpact.ledger.rules.terms import is_date
from gridpact.ledger.rules.terms_changes import list_terms_problems

VERSION = 6
FIRST_RULES = SETTLED_PRICES_SINCE
"""Oldest version of the rules that a chain with such a file may start with."""


class Genesis(genesis5.Genesis, frozen=True):
    """A version 6 genesis file."""

    policy: CarriedPolicy


def write(genesis: now.Genesis) -> Genesis:
    """Convert an in-memory genesis to its file form."""
    policy = get_carried_policy(genesis)
    if policy is None:
        raise InvariantError("a genesis of version 6 needs a policy")
    return Genesis(**asdict(genesis5.write(genesis)), policy=policy)


def remove_policy(genesis: now.Genesis) -> now.Genesis:
    """Return a genesis without any policy, and so in a format up to version 5."""
    return replace(genesis, version=min(genesis.version, genesis5.VERSION), policy=None)


def list_problems(genesis: now.Genesis) -> list[str]:
    """Return the validation errors of the policy, which are those that a proposal would get."""
    if (policy := get_carried_policy(genesis)) is None:
        return []
    if genesis.succession is None or not len(genesis.terms) == len(genesis.markets) == 1:
        return ["policy: needs a succession, and one market with terms"]
    problems = list(list_fee_problems(policy.fees))
    if policy.prices is not None:
        problems += list_price_problems(policy.prices)
    if not is_chronological(policy.vat):
        problems.append("the VAT statuses need dates in ascending order")
    if not is_date(policy.first_unbilled_day):
        problems.append("first_unbilled_day must be a date, such as 2026-12-01")
    market, earlier = genesis.markets[0], genesis.terms[0]
    for terms in policy.later_terms:
        problems += list_terms_problems(terms, market, MECHANISMS[market.mechanism])
        is_later = terms.start_s > earlier.start_s and terms.first_day > earlier.first_day
        if terms.market != market.market or not is_later:
            problems.append("the later terms must be the market's own, in chronological order")
        earlier = terms
    return [f"policy: {text}" for text in problems]
