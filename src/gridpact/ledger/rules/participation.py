"""Taking part in decisions: what validators sign, and how it reaches their scores.

Only the leader of a decision knows whose acknowledgements it waited for. So the leader signs the
list, and each validator on it has signed that it followed this leader at the end of this settlement
round. A leader can leave validators out; it cannot add any that did not sign.
"""

from __future__ import annotations

from typing import Annotated, NamedTuple

from msgspec import Meta

from gridpact.consensus.quorum import majority
from gridpact.core.codec import Name, Natural, PositiveQuantity, Wire, encode, tagged_hash
from gridpact.core.model import Party, Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, Claimed, Rules
from gridpact.ledger.rules.keys import (
    VOTING,
    Participation,
    VotingWeights,
    participation_key,
    party_key,
)

Signature = Annotated[bytes, Meta(min_length=64, max_length=64)]
"""Ed25519 over `envelope.countersign_digest` of a statement, which names the chain."""


class ReportParticipation(Wire, frozen=True):
    """Whose acknowledgements the last decision of a settlement round waited for."""

    market: Name
    number: PositiveQuantity
    """Of the last round that has ended, as `rounds/MARKET` counts them."""
    leader: Name
    signature: Signature
    """The leader's, over `waited_for`."""
    acknowledged: Annotated[list[tuple[Name, Signature]], Meta(min_length=1)]
    """(validator, signature over `acknowledgement`), by validator; never the leader."""
    submitted_ms: Natural


class _Acknowledgement(Wire, frozen=True):
    market: Name
    number: PositiveQuantity
    leader: Name


class _WaitedFor(Wire, frozen=True):
    market: Name
    number: PositiveQuantity
    validators: list[Name]


def acknowledgement(market: str, round_number: int, leader: str) -> bytes:
    """Return what a validator signs after it has followed a leader at the end of a round."""
    statement = _Acknowledgement(market, round_number, leader)
    return tagged_hash(b"gridpact/acknowledgement/v1", encode(statement))


def waited_for(market: str, round_number: int, validators: list[str]) -> bytes:
    """Return what the leader signs: the validators whose acknowledgements made the decision."""
    statement = _WaitedFor(market, round_number, validators)
    return tagged_hash(b"gridpact/waited-for/v1", encode(statement))


def report_participation(call: Call, body: ReportParticipation, _: None) -> Verdict:
    """Ask to credit those who took part.

    Refusals: UNKNOWN_MARKET, PARTICIPATION_UNCOUNTED, ROUND_WRONG, PARTICIPATION_KNOWN,
    ACKNOWLEDGER_WRONG, QUORUM_WRONG, ACKNOWLEDGEMENT_FORGED.
    """
    verdict = _judge(call.rules, call.draft, body)
    if verdict != Verdict.ACCEPTED:
        return verdict
    names = [name for name, _ in body.acknowledged]
    said = acknowledgement(body.market, body.number, body.leader)
    signed = [(body.leader, waited_for(body.market, body.number, names), body.signature)]
    signed += [(name, said, signature) for name, signature in body.acknowledged]
    for name, statement, signature in signed:
        key = call.draft.require(party_key(name), Party).public_key
        if not call.countersigned(key, statement, signature):
            return Verdict.ACKNOWLEDGEMENT_FORGED
    return Verdict.ACCEPTED


def apply_report_participation(claimed: Claimed, body: ReportParticipation, _: None) -> Verdict:
    """Keep the names until the next round ends. Refusals: ROUND_WRONG, PARTICIPATION_KNOWN."""
    draft = claimed.draft
    verdict = _judge(claimed.rules, draft, body)
    if verdict == Verdict.ACCEPTED:
        key = participation_key(body.market)
        held = draft.require(key, Participation)
        names = [name for name, _ in body.acknowledged]
        draft.put(key, Participation(held.number, held.weights, body.leader, names))
    return verdict


def _judge(rules: Rules, draft: Draft, body: ReportParticipation) -> Verdict:
    """Judge all but the signatures."""
    market = rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    if not _counts(market):
        return Verdict.PARTICIPATION_UNCOUNTED
    held = draft.get(participation_key(body.market), Participation)
    if held is None or held.number != body.number:
        return Verdict.ROUND_WRONG
    if held.leader:
        return Verdict.PARTICIPATION_KNOWN
    names, weights = [name for name, _ in body.acknowledged], dict(held.weights)
    if names != sorted({*names} - {body.leader}) or not weights.keys() >= {*names, body.leader}:
        return Verdict.ACKNOWLEDGER_WRONG
    voted = [weights[name] for name in names]
    total = sum(weights.values())
    # The leader's own word may come last, when its disk is slow; the others were enough then.
    decided = majority(sum(voted) + weights[body.leader], total)
    waited = not majority(sum(voted) - max(voted), total)
    return Verdict.ACCEPTED if decided and waited else Verdict.QUORUM_WRONG


def _counts(market: Market) -> bool:
    return market.scores is not None and market.scores.participation_permille > 0


class TookPart(NamedTuple):
    """Whom the end of a round credits."""

    leader: str
    acknowledged: list[str]


def end_of_round(draft: Draft, rules: Rules, market: Market, number: int) -> TookPart:
    """Return who took part in the last decision of the round before, and ask about this one.

    The block that ends a round is decided before anybody can report who took part in it: so it
    counts one round later.
    """
    if not _counts(market):
        return TookPart("", [])
    key = participation_key(market.market)
    held = draft.get(key, Participation)
    voting = draft.get(VOTING, VotingWeights)
    first = [(validator.party, validator.weight) for validator in rules.genesis.validators]
    draft.put(
        key, Participation(number, sorted(first) if voting is None else voting.weights, "", [])
    )
    return TookPart("", []) if held is None else TookPart(held.leader, held.acknowledged)
