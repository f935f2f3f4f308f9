"""Transactions for a community's sharing terms and member keys."""

from __future__ import annotations

import msgspec

from gridpact.core.model import Metering, Party, Role, Verdict
from gridpact.ledger.days.types import (
    MemberKey,
    Membership,
    SetMemberKey,
    member_key_key,
    membership_key,
)
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, Claimed, Rules
from gridpact.ledger.rules.keys import metering_key, party_key
from gridpact.markets.sharing.rules import SharingRules, rule_problems, sharing_rules


def is_community(rules: Rules, name: str) -> bool:
    """Check whether a market exists and allocates energy by a sharing key."""
    market = rules.markets.get(name)
    return market is not None and isinstance(market.rules, SharingRules)


def terms_of(draft: Draft, market: Market) -> SharingRules:
    """Return the market's key and price with the terms of all members."""
    memberships = [
        draft.require(key, Membership) for key in draft.group(f"membership/{market.market}")
    ]
    rules = sharing_rules(market)
    return SharingRules(
        rules.key,
        rules.price_micro_per_kwh,
        [term for member in memberships for term in member.participations],
        [term for member in memberships for term in member.shares],
    )


def membership_problems(draft: Draft, market: Market) -> list[str]:
    """Return the inconsistencies between the members' terms and the sharing key."""
    return rule_problems(terms_of(draft, market))


def set_member_key(call: Call, body: SetMemberKey, _: None) -> Verdict:
    """Validate a request to replace a member's key. Rejections: UNKNOWN_MARKET."""
    market_exists = is_community(call.rules, body.market)
    return Verdict.ACCEPTED if market_exists else Verdict.UNKNOWN_MARKET


def apply_member_key(claimed: Claimed, body: SetMemberKey, _: None) -> Verdict:
    """Replace the key and record its custody.

    Orders and contracts in all markets require a meter, so a member with a meter trades with its
    own key, which no operator may replace. The same applies to validators and all other roles.

    Rejections: UNKNOWN_PARTY, KEY_FOREIGN.
    """
    draft, member = claimed.draft, body.participant
    if draft.get(membership_key(member, body.market), Membership) is None:
        return Verdict.UNKNOWN_PARTY
    has_meter = bool(draft.require(metering_key(member), Metering).meters)
    if has_meter or draft.require(party_key(member), Party).roles != Role.MEMBER:
        return Verdict.KEY_FOREIGN
    draft.put(member_key_key(member, body.market), MemberKey(body.public_key, body.own))
    enter_member_key(draft, claimed.sender, body)
    return Verdict.ACCEPTED


def enter_member_key(draft: Draft, _: str, body: SetMemberKey) -> None:
    """Write the member's new key."""
    key = party_key(body.participant)
    party = draft.require(key, Party)
    draft.put(key, msgspec.structs.replace(party, public_key=body.public_key))
