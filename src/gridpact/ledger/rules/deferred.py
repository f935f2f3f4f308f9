"""Let what waits take effect at a barrier, in one order whatever the order of arrival.

Claims apply by the rank of their kind, then by signed submission time, then by id. An earlier place
in a block gains nothing, so transactions of different senders commute inside a phase.
"""

from __future__ import annotations

from gridpact.core.codec import CodecError, decode
from gridpact.core.errors import InvariantError
from gridpact.core.model import Verdict
from gridpact.ledger.kernel import AmountOverflowError, Draft, Event
from gridpact.ledger.rules.interfaces import Claimed, Rules
from gridpact.ledger.rules.transactions import Claim

Place = tuple[int, int, str, int]
"""Where a claim comes at its barrier: rank of its kind, signed time, sender, nonce."""


def place_of(rules: Rules, key: str, kind: int, submitted_ms: int) -> Place:
    """Return where a claim comes among those of its barrier."""
    _, sender, nonce = key.split("/")
    return (rules.kinds[kind].rank, submitted_ms, sender, int(nonce))


def apply_claims(draft: Draft, rules: Rules) -> None:
    """Apply every claim, each whole or not at all; events say which."""
    waiting = []
    for key in draft.group("claim"):
        claim = draft.require(key, Claim)
        waiting.append((place_of(rules, key, claim.kind, claim.submitted_ms), key, claim))
    for (_, _, sender, nonce), key, claim in sorted(waiting, key=lambda row: row[0]):
        entry = draft.entry(key)
        salt = entry.salt if entry is not None else b""
        claimed = Claimed(rules, draft, sender, salt, nonce)
        verdict = _apply(claimed, key, claim)
        draft.delete(key)
        draft.events.append(Event(key, int(verdict)))


def _apply(claimed: Claimed, key: str, claim: Claim) -> Verdict:
    rule = claimed.rules.kinds[claim.kind]
    if rule.effect is None:
        raise InvariantError(f"{key} waits for a barrier where its kind has no effect")
    try:
        body = decode(rule.body, claim.body)
        payload = None if rule.payload is None else decode(rule.payload, claim.payload)
    except CodecError as error:
        raise InvariantError(f"claim {key} was accepted with a bad body: {error}") from error
    try:
        return rule.effect(claimed, body, payload)
    except AmountOverflowError:
        return Verdict.OVERFLOW
