"""Replacement of a member's lost key by the operator.

The operator may replace a key that it holds in custody. A key that the member holds itself can
trade in the member's name, so replacing such a key needs a second approval, or a delay in which the
member can object by rotating its key. A suspended key cannot object, so with several validators
the delay does not run during a suspension.
"""

import msgspec

from gridpact.core.codec import Name, Natural, PublicKey, Wire
from gridpact.core.model import Clock, Metering, Party, Role, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.types import MemberKey, SetMemberKey, member_key_key, membership_key
from gridpact.ledger.kernel import Draft
from gridpact.ledger.policy.office import list_office_validators
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import Call, DeferredContext, rules_version
from gridpact.ledger.rules.keys import CLOCK, metering_key, party_key
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.suspension import is_suspended
from gridpact.ledger.rules.terms import StateReader, get_terms, only_shares

ANY_MARKET_SINCE = 6
"""First version of the rules that replaces keys in every market, and those of trading members."""
KEY_DELAY_DAYS = 7
KEY_DELAY_S = KEY_DELAY_DAYS * SECONDS_PER_DAY
"""Market time after which a request to replace a member's own key needs no second approval."""


class RequestKey(Wire, frozen=True):
    """Announces or approves the replacement of a member's own key."""

    market: Name
    participant: Name
    public_key: PublicKey
    submitted_ms: Natural


class KeyRequest(Wire, frozen=True):
    """One party's latest `RequestKey` for a member."""

    sender: Name
    public_key: PublicKey
    old_key: PublicKey
    """The member's key at the time of the request."""
    closed_s: Natural
    """Start of the market's last closed slot at the time of the request; 0 if there was none."""


class KeyRequests(Wire, frozen=True):
    """The open requests for a member's key, sorted by sender."""

    requests: list[KeyRequest]


def key_requests_key(owner: str, market: str) -> str:
    """Return the state key of the open requests to replace a member's key."""
    return f"key-requests/{owner}/{market}"


def request_key(call: Call, body: RequestKey, _: None) -> Verdict:
    """Submit a request for a new key.

    Rejections: UNKNOWN_MARKET, KEY_FOREIGN if a member asks for another member.
    """
    if body.market not in call.rules.markets:
        return Verdict.UNKNOWN_MARKET
    if call.sender != body.participant and not call.roles & (Role.OPERATOR | Role.VALIDATOR):
        return Verdict.KEY_FOREIGN
    return Verdict.ACCEPTED


def apply_request(claimed: DeferredContext, body: RequestKey, _: None) -> Verdict:
    """Store the request in place of the sender's earlier one. Rejections: UNKNOWN_PARTY."""
    draft, member = claimed.draft, body.participant
    if draft.entry(metering_key(member)) is None:
        return Verdict.UNKNOWN_PARTY
    old_key = draft.require(party_key(member), Party).public_key
    closed_s = _closed_s(claimed.rules.genesis, draft, body.market)
    others = [
        request
        for request in key_requests(draft, member, body.market)
        if request.sender != claimed.sender
    ]
    requests = [*others, KeyRequest(claimed.sender, body.public_key, old_key, closed_s)]
    requests.sort(key=lambda request: request.sender)
    draft.put(key_requests_key(member, body.market), KeyRequests(requests))
    return Verdict.ACCEPTED


def key_requests(state: StateReader, member: str, market: str) -> list[KeyRequest]:
    """Return the open requests to replace a member's key."""
    stored = state.get(key_requests_key(member, market), KeyRequests)
    return [] if stored is None else stored.requests


def may_replace_key(genesis: Genesis, state: StateReader, sender: str, body: SetMemberKey) -> bool:
    """Return whether the operator `sender` may replace the key of a member that has a meter."""
    member = body.participant
    party = state.get(party_key(member), Party)
    if party is None:
        return False
    # A key counts as the member's own unless its custody was recorded and it has not been rotated.
    if state.get(member_key_key(member, body.market), MemberKey) == MemberKey(party.public_key, 0):
        return True
    requests = [
        request
        for request in key_requests(state, member, body.market)
        if request.public_key == body.public_key
    ]
    validators = set(get_seats(genesis, state).list_active())
    approvers = validators & {sender, *(request.sender for request in requests)}
    # The key of the office's own node lies in the office's folder. Once that node has left, any
    # one validator may be its replacement.
    if sender not in validators:
        approvers |= validators.intersection(list_office_validators(genesis, state)[-1:])
    closed_s = _closed_s(genesis, state, body.market)
    # Without a timetable the operator could close gates early and so shorten the delay.
    terms = get_terms(state, body.market, closed_s)
    has_clock = terms is not None and terms.timetable is not None
    is_delay_running = has_clock and not is_delay_halted(genesis, state, member)
    return len(approvers) > 1 or any(
        request.sender == member != sender
        or (
            is_delay_running
            and request.old_key == party.public_key
            and 0 < request.closed_s <= closed_s - KEY_DELAY_S
        )
        for request in requests
    )


def is_key_guarded(genesis: Genesis, state: StateReader, member: str, market: str) -> bool:
    """Return whether a partner must approve the replacement of an own key that never traded.

    Such a key signs supply contracts, and there is no market whose time could pass.
    """
    stored = state.get(member_key_key(member, market), MemberKey)
    if stored is None or not stored.own or not only_shares(state, market):
        return False
    return len(get_seats(genesis, state).active) > 1


def is_delay_halted(genesis: Genesis, state: StateReader, member: str) -> bool:
    """Return whether a suspension keeps the delay for a member's own key from running.

    A single validator has nobody to approve in place of the delay, and its operator can withhold
    an objection anyway. There the full delay runs, so that a stolen key can be replaced at all.
    """
    return is_suspended(state, member) and len(get_seats(genesis, state).active) > 1


def restart_delays(genesis: Genesis, draft: Draft, member: str) -> None:
    """Let halted delays begin again, so that the member has all of the time to object."""
    for market in genesis.markets if is_delay_halted(genesis, draft, member) else ():
        closed_s = _closed_s(genesis, draft, market.market)
        if requests := key_requests(draft, member, market.market):
            restarted = [msgspec.structs.replace(item, closed_s=closed_s) for item in requests]
            draft.put(key_requests_key(member, market.market), KeyRequests(restarted))


def set_member_key(call: Call, body: SetMemberKey, _: None) -> Verdict:
    """Validate a request to replace a member's key. Rejections: UNKNOWN_MARKET."""
    market = call.rules.markets.get(body.market)
    any_market = rules_version(call.rules, call.draft) >= ANY_MARKET_SINCE
    if market is None or not (any_market or market.mechanism == "sharing"):
        return Verdict.UNKNOWN_MARKET
    return Verdict.ACCEPTED


def apply_member_key(claimed: DeferredContext, body: SetMemberKey, _: None) -> Verdict:
    """Replace the key and record its custody. Rejections: UNKNOWN_PARTY, KEY_FOREIGN."""
    draft, member = claimed.draft, body.participant
    any_market = rules_version(claimed.rules, draft) >= ANY_MARKET_SINCE
    record = metering_key(member) if any_market else membership_key(member, body.market)
    if draft.entry(record) is None:
        return Verdict.UNKNOWN_PARTY
    # Orders and contracts need a meter, so the key of a member without one cannot have traded.
    meters = draft.require(metering_key(member), Metering).meters
    if any_market:
        genesis = claimed.rules.genesis
        has_traded = any(meter.since_phase != draft.phase for meter in meters)
        is_protected = has_traded or is_key_guarded(genesis, draft, member, body.market)
        is_allowed = not is_protected or may_replace_key(genesis, draft, claimed.sender, body)
    else:
        is_allowed = not meters
    if not is_allowed or draft.require(party_key(member), Party).roles != Role.MEMBER:
        return Verdict.KEY_FOREIGN
    draft.put(member_key_key(member, body.market), MemberKey(body.public_key, body.own))
    draft.put_or_delete(key_requests_key(member, body.market), None)
    enter_member_key(draft, claimed.sender, body)
    return Verdict.ACCEPTED


def enter_member_key(draft: Draft, _: str, body: SetMemberKey) -> None:
    """Write the member's new key."""
    key = party_key(body.participant)
    party = draft.require(key, Party)
    draft.put(key, msgspec.structs.replace(party, public_key=body.public_key))


def _closed_s(genesis: Genesis, state: StateReader, market: str) -> int:
    """Return the start of a market's last closed slot, the only time that execution knows."""
    clock = state.get(CLOCK, Clock)
    index = [entry.market for entry in genesis.markets].index(market)
    return 0 if clock is None else clock.closed_s[index]
