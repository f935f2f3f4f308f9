"""Execution of deferred transactions (`Claim`) at a barrier, independent of arrival order.

They apply by the rank of their type, then `KindRule.priority`, sender and nonce. A position in a
block confers no advantage, so transactions of different senders commute within a phase.
"""

from typing import Any

from gridpact.core.codec import CodecError, decode
from gridpact.core.errors import InvariantError
from gridpact.core.model import Verdict
from gridpact.ledger.execution.duty_keys import Submission, check_duty_key
from gridpact.ledger.kernel import AmountOverflowError, Draft, Event
from gridpact.ledger.rules.interfaces import DeferredContext, Rules
from gridpact.ledger.rules.transactions import Claim

Place = tuple[int, int, str, int]
"""Sort key at a barrier: rank of the transaction type, priority, sender and nonce."""


def place_of(rules: Rules, key: str, kind: int, priority: int) -> Place:
    """Return the sort key of a deferred transaction at its barrier."""
    _, sender, nonce = key.split("/")
    return (rules.kinds[kind].rank, priority, sender, int(nonce))


def apply_claims(draft: Draft, rules: Rules, time_s: int) -> None:
    """Apply and remove all deferred transactions, and emit an event with each result."""
    pending = []
    for key in draft.group("claim"):
        claim = draft.require(key, Claim)
        pending.append((place_of(rules, key, claim.kind, claim.submitted_ms), key, claim))
    cache: dict[str, Any] = {}
    cached_kind = None
    # (sender, nonce) is unique, so the order is total and identical on every replica. A rejected
    # effect does not fail the barrier. All effects share one draft and nothing is rolled back, so
    # an effect that rejects may write nothing except the release of its own escrow or locks.
    for (_, _, sender, nonce), key, claim in sorted(pending, key=lambda row: row[0]):
        entry = draft.entry(key)
        salt = entry.salt if entry is not None else b""
        if claim.kind != cached_kind:  # Effects of another type do not update the indexes.
            cache.clear()
            cached_kind = claim.kind
        claimed = DeferredContext(rules, draft, sender, salt, nonce, time_s, cache)
        verdict = _apply(claimed, key, claim)
        draft.delete(key)
        draft.events.append(Event(key, int(verdict)))


def _apply(claimed: DeferredContext, key: str, claim: Claim) -> Verdict:
    rule = claimed.rules.kinds[claim.kind]
    if rule.effect is None:
        raise InvariantError(f"{key} is deferred, but its transaction type has no effect")
    try:
        body = decode(rule.body, claim.body)
        payload = None if rule.payload is None else decode(rule.payload, claim.payload)
    except CodecError as error:
        raise InvariantError(f"{key} was deferred, but cannot be decoded: {error}") from error
    # The rules may have been raised, or a second validator seated, since the claim was accepted.
    sent = Submission(claimed.rules, claimed.draft, claimed.sender, None)
    if (verdict := check_duty_key(sent, claim.kind, body, payload)) != Verdict.ACCEPTED:
        return verdict
    try:
        return rule.effect(claimed, body, payload)
    except AmountOverflowError:
        return Verdict.OVERFLOW
