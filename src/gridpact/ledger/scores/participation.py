"""Signed reports of consensus participation, which contribute to validators' scores.

Only the leader knows which acknowledgements formed its quorum. It therefore signs the list, and
each listed validator signs that it followed this leader at the end of this settlement round. A
leader can omit validators but cannot add one that did not sign.
"""

from typing import Annotated, NamedTuple

from msgspec import Meta

from gridpact.consensus.quorum import majority
from gridpact.core.codec import Name, Natural, PositiveQuantity, Wire, encode, tagged_hash
from gridpact.core.model import Party, Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules
from gridpact.ledger.rules.keys import (
    VOTING,
    Participation,
    VotingWeights,
    participation_key,
    party_key,
)

Signature = Annotated[bytes, Meta(min_length=64, max_length=64)]
"""Ed25519 signature over `envelope.countersign_digest`, which binds it to one chain."""


class ReportParticipation(Wire, frozen=True):
    """A report of the quorum behind the last commit of a settlement round."""

    market: Name
    number: PositiveQuantity
    """Number of the last completed round, as stored under `rounds/MARKET`."""
    leader: Name
    signature: Signature
    """Leader's signature over `waited_for`."""
    acknowledged: Annotated[list[tuple[Name, Signature]], Meta(min_length=1)]
    """Validators other than the leader, sorted, with their signatures over `acknowledgement`."""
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
    """Return the statement by which a validator confirms a round's last leader."""
    statement = _Acknowledgement(market, round_number, leader)
    return tagged_hash(b"gridpact/acknowledgement/v1", encode(statement))


def waited_for(market: str, round_number: int, validators: list[str]) -> bytes:
    """Return the statement by which the leader lists the validators of its quorum."""
    statement = _WaitedFor(market, round_number, validators)
    return tagged_hash(b"gridpact/waited-for/v1", encode(statement))


def report_participation(call: Call, body: ReportParticipation, _: None) -> Verdict:
    """Submit a participation report and verify its signatures.

    Rejections: UNKNOWN_MARKET, PARTICIPATION_UNCOUNTED, ROUND_WRONG, PARTICIPATION_KNOWN,
    ACKNOWLEDGER_WRONG, QUORUM_WRONG, ACKNOWLEDGEMENT_FORGED.
    """
    verdict = _validate(call.rules, call.draft, body)
    if verdict != Verdict.ACCEPTED:
        return verdict
    names = [name for name, _ in body.acknowledged]
    acknowledged = acknowledgement(body.market, body.number, body.leader)
    signed = [(body.leader, waited_for(body.market, body.number, names), body.signature)]
    signed += [(name, acknowledged, signature) for name, signature in body.acknowledged]
    for name, statement, signature in signed:
        key = call.draft.require(party_key(name), Party).public_key
        if not call.verify_countersignature(key, statement, signature):
            return Verdict.ACKNOWLEDGEMENT_FORGED
    return Verdict.ACCEPTED


def apply_report_participation(
    claimed: DeferredContext, body: ReportParticipation, _: None
) -> Verdict:
    """Store the report until the next round ends. Rejections: ROUND_WRONG, PARTICIPATION_KNOWN."""
    draft = claimed.draft
    verdict = _validate(claimed.rules, draft, body)
    if verdict == Verdict.ACCEPTED:
        key = participation_key(body.market)
        stored = draft.require(key, Participation)
        names = [name for name, _ in body.acknowledged]
        draft.put(key, Participation(stored.number, stored.weights, body.leader, names))
    return verdict


def _validate(rules: Rules, draft: Draft, body: ReportParticipation) -> Verdict:
    """Validate a report of consensus participation, except for its signatures."""
    market = rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    if not _scores_participation(market):
        return Verdict.PARTICIPATION_UNCOUNTED
    stored = draft.get(participation_key(body.market), Participation)
    if stored is None or stored.number != body.number:
        return Verdict.ROUND_WRONG
    if stored.leader:
        return Verdict.PARTICIPATION_KNOWN
    names, weights = [name for name, _ in body.acknowledged], dict(stored.weights)
    if names != sorted({*names} - {body.leader}) or not weights.keys() >= {*names, body.leader}:
        return Verdict.ACKNOWLEDGER_WRONG
    voted = [weights[name] for name in names]
    total = sum(weights.values())
    # The listed validators and the leader must form a majority. The list must also be minimal:
    # without its heaviest validator, the rest must be no majority. That check leaves out the
    # leader, whose own vote can arrive last if its disk is slow.
    is_quorum = majority(sum(voted) + weights[body.leader], total)
    is_minimal = not majority(sum(voted) - max(voted), total)
    return Verdict.ACCEPTED if is_quorum and is_minimal else Verdict.QUORUM_WRONG


def _scores_participation(market: Market) -> bool:
    return market.scores is not None and market.scores.participation_permille > 0


class RoundParticipants(NamedTuple):
    """The validators credited for participation at the end of a round."""

    leader: str
    acknowledged: list[str]


def end_of_round(draft: Draft, rules: Rules, market: Market, number: int) -> RoundParticipants:
    """Return the validators credited for the previous round, and start this round's record.

    The block that ends a round is committed before its participation can be reported, so the report
    counts one round later.
    """
    if not _scores_participation(market):
        return RoundParticipants("", [])
    key = participation_key(market.market)
    stored = draft.get(key, Participation)
    voting = draft.get(VOTING, VotingWeights)
    genesis_weights = [
        (validator.party, validator.weight) for validator in rules.genesis.validators
    ]
    draft.put(
        key,
        Participation(
            number, sorted(genesis_weights) if voting is None else voting.weights, "", []
        ),
    )
    return (
        RoundParticipants("", [])
        if stored is None
        else RoundParticipants(stored.leader, stored.acknowledged)
    )
