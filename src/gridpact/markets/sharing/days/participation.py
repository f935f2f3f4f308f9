"""A community's sharing key and its members' participation factors and shares, from the ledger."""

from gridpact.ledger.days.trading import day_prices_key
from gridpact.ledger.days.types import (
    Membership,
)
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Genesis, Market
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.terms import get_terms_on
from gridpact.markets.sharing.rules import (
    MIDDLE,
    SharingKey,
    SharingRules,
    sharing_rules,
)


def get_sharing_key(genesis: Genesis, market: Market) -> SharingKey:
    """Return the sharing key that applies to the days that a market settles by sharing.

    A trading market that succeeded a sharing community keeps that community's key. Any other
    trading market shares pro rata, as it does with untraded energy.
    """
    if isinstance(market.rules, SharingRules):
        return market.rules.key
    return SharingKey(genesis.succession.sharing_key if genesis.succession else SharingKey.DYNAMIC)


def shares_by_key(call: Call, name: str, day: str) -> bool:
    """Return whether a market exists and allocates a day's energy by a sharing key.

    A real market does so on the days before its first trading day, unless its predecessor traded.
    """
    if (market := call.rules.markets.get(name)) is None:
        return False
    if isinstance(market.rules, SharingRules):
        return True
    terms = get_terms_on(call.draft, name, day)
    is_traded = call.draft.entry(day_prices_key(name, day)) is not None
    return terms is not None and day < terms.first_day and not is_traded


def terms_of(draft: Draft, key: SharingKey, market: Market) -> SharingRules:
    """Return sharing rules with the given key and all members' participation factors and shares."""
    memberships = [
        draft.require(name, Membership) for name in draft.group(f"membership/{market.market}")
    ]
    return SharingRules(
        key,
        MIDDLE,  # each day is settled with its own prices
        [term for member in memberships for term in member.participations],
        [term for member in memberships for term in member.shares],
    )


def has_plant_shares(market: Market) -> bool:
    """Return whether the sharing key needs members' shares of each plant."""
    return sharing_rules(market).key is SharingKey.PAIRS
