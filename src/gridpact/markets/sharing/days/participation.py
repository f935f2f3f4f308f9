"""Transactions for a community's memberships, member keys and daily readings."""

from __future__ import annotations

import msgspec

from gridpact.core.model import Metering, Party, Role, Verdict
from gridpact.ledger.kernel import Account, Draft, account_key
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, Claimed, Rules
from gridpact.ledger.rules.keys import metering_key, party_key
from gridpact.markets.sharing.days.types import (
    CommunityDay,
    DayEnergy,
    DayMarks,
    MarkedEnergy,
    MarkedPoint,
    MemberKey,
    Membership,
    ReportDay,
    SetMemberKey,
    SetMembership,
    day_key,
    energy_key,
    marks_key,
    member_key_key,
    membership_key,
    split_marks,
)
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


def set_membership(call: Call, body: SetMembership, _: Membership) -> Verdict:
    """Validate a request for new membership terms. Rejections: UNKNOWN_MARKET."""
    market_exists = is_community(call.rules, body.market)
    return Verdict.ACCEPTED if market_exists else Verdict.UNKNOWN_MARKET


def apply_membership(claimed: Claimed, body: SetMembership, payload: Membership) -> Verdict:
    """Apply the terms, which also cover non-final days that are settled again.

    Rejections: UNKNOWN_PARTY, MEMBERSHIP_WRONG.
    """
    draft, market = claimed.draft, claimed.rules.markets[body.market]
    if draft.get(account_key(body.participant), Account) is None:
        return Verdict.UNKNOWN_PARTY
    tried = draft.fork()
    key = membership_key(body.participant, body.market)
    tried.put(key, payload)
    if rule_problems(terms_of(tried, market)):
        return Verdict.MEMBERSHIP_WRONG
    draft.put(key, payload)
    return Verdict.ACCEPTED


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


def report_day(call: Call, body: ReportDay, payload: DayEnergy) -> Verdict:
    """Store the latest version of a member's readings for a day, and drop earlier quality marks.

    Rejections: UNKNOWN_MARKET, UNKNOWN_PARTY, VERSION_STALE, DAY_ENDED.
    """
    if not is_community(call.rules, body.market):
        return Verdict.UNKNOWN_MARKET
    if call.draft.get(membership_key(body.participant, body.market), Membership) is None:
        return Verdict.UNKNOWN_PARTY
    key = energy_key(body.participant, body.market, body.day)
    stored = call.draft.get(key, DayEnergy)
    if payload.version != body.version or (stored is not None and stored.version >= body.version):
        return Verdict.VERSION_STALE
    day = call.draft.get(day_key(body.market, body.day), CommunityDay)
    if day is not None and day.ended:
        return Verdict.DAY_ENDED
    call.draft.put(key, payload)
    marks = marks_key(body.participant, body.market, body.day)
    if call.draft.get(marks, DayMarks) is not None:  # never true before rules 6
        call.draft.delete(marks)
    return Verdict.ACCEPTED


def report_marked_day(call: Call, body: ReportDay, payload: MarkedEnergy) -> Verdict:
    """Store a member's readings for a day together with their quality marks.

    Rejections: RANGE_WRONG if a metering point is repeated, or a mark is out of order, outside the
    day or on an interval with another mark; then those of `report_day`.
    """
    names = {point.point for point in payload.points}
    if len(names) < len(payload.points) or not all(map(_has_valid_marks, payload.points)):
        return Verdict.RANGE_WRONG
    energy, marks = split_marks(payload)
    verdict = report_day(call, body, energy)
    if verdict == Verdict.ACCEPTED and marks.points:
        call.draft.put(marks_key(body.participant, body.market, body.day), marks)
    return verdict


def _has_valid_marks(point: MarkedPoint) -> bool:
    marks = point.estimated, point.substitute, point.provisional
    indices = [index for mark in marks for index in mark]
    return (
        all(mark == sorted(mark) for mark in marks)
        and len(set(indices)) == len(indices)
        and max(indices, default=-1) < len(point.taken_wh or point.given_wh)
    )
