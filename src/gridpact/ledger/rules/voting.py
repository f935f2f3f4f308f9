"""Voting weights: the ledger's own rules give them, at the end of a settlement round.

Engines ask for them and make none, so every engine counts the same weights, and an auditor works
them out again. A policy sees the state alone: neither an engine nor a validator can report a weight
for itself. Validators to which a policy gives no weight follow the others.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping

from gridpact.consensus.configuration import Faults, tolerates
from gridpact.consensus.quorum import majority
from gridpact.core.errors import invariant
from gridpact.core.model import Party, Role, Verdict
from gridpact.ledger.kernel import Account, Draft, account_key, owner_of
from gridpact.ledger.rules.delegates import elect_delegates
from gridpact.ledger.rules.genesis import Genesis, Market
from gridpact.ledger.rules.interfaces import Call, Rules
from gridpact.ledger.rules.keys import (
    VOTING,
    VotingWeights,
    ballot_key,
    party_key,
)
from gridpact.ledger.rules.rounds import ended_days
from gridpact.ledger.rules.transactions import Ballot, CastBallot
from gridpact.ledger.rules.voting_by_score import weigh_by_score

Weights = Mapping[str, int]
"""Voting weight by party."""
Policy = Callable[[Rules, Draft, Weights], Weights]
"""Give the weights of the next settlement round, from the state at its end and those held."""
WEIGHT_MAX = 1_000_000
"""So that the sum stays far below what any engine can count."""
ELECTED_MIN = 4
"""Fewest validators that an election lets decide. One of them may then lie or fail on every engine:
PBFT and CometBFT need more than two thirds, so three could not spare one, as they could on SDBFT.
The state is the same on all engines, and so is this number."""


def keep(_rules: Rules, _draft: Draft, held: Weights) -> Weights:
    """Leave the weights as the genesis file has them."""
    return held


def take_turns(_rules: Rules, _draft: Draft, held: Weights) -> Weights:
    """Let the next validator weigh a quarter more than the others: a drill for engines.

    With four validators two of them may then be a majority, and another two in the next round.
    """
    names = sorted(held)
    heaviest = max(names, key=lambda name: (held[name], name))
    following = names[(names.index(heaviest) + 1) % len(names)]
    return {name: 5 if name == following else 4 for name in names}


def elect(_rules: Rules, draft: Draft, held: Weights) -> Weights:
    """Let those decide, all alike, whom more than half of the members who voted have named.

    Where these are too few, those who decide go on.

    Source: [AEPS22], 2.2, a set of delegates that is elected beforehand. Ours: how.
    """
    ballots = [
        draft.require(key, Ballot)
        for key in draft.group("ballot")
        if Role.MEMBER in Role(draft.require(party_key(owner_of(key)), Party).roles)
    ]
    named = Counter(name for ballot in ballots for name in ballot.validators)
    elected = [name for name, count in named.items() if majority(count, len(ballots))]
    return dict.fromkeys(elected, 1) if len(elected) >= ELECTED_MIN else held


def delegate(rules: Rules, draft: Draft, _held: Weights) -> Weights:
    """Let those decide who have most votes, each vote weighing its member's score."""
    return elect_delegates(ELECTED_MIN, rules, draft)


FIXED, ELECTED, BY_SCORE, DELEGATED = "fixed", "elected", "scores", "delegates"
ELECTIONS = (ELECTED, DELEGATED)
"""Policies in which members have a vote."""
POLICIES: dict[str, Policy] = {
    FIXED: keep,
    "turns": take_turns,
    ELECTED: elect,
    BY_SCORE: weigh_by_score,
    DELEGATED: delegate,
}
"""By the name that genesis files have under `voting`."""


def first_weights(genesis: Genesis) -> dict[str, int]:
    """Return the weights of the first settlement round."""
    return {validator.party: validator.weight for validator in genesis.validators}


def are_safe(weights: Weights) -> bool:
    """Whether no minority that may fail can stop or fool the others, on any engine.

    >>> are_safe({"a": 5, "b": 4, "c": 4, "d": 4}), are_safe({"a": 2, "b": 1, "c": 1})
    (True, False)
    """
    others = len(weights) - 1
    return tolerates(weights, others // 2, Faults.CRASH) and tolerates(
        weights, others // 3, Faults.BYZANTINE
    )


def cast_ballot(call: Call, _: CastBallot, ballot: Ballot) -> Verdict:
    """Note whom a member wants to decide, in place of what it said before.

    Refusals: UNKNOWN_PARTY, NO_ELECTION, TOO_MANY_NAMED, NAMED_TWICE, NOT_A_VALIDATOR.
    """
    draft, genesis, named = call.draft, call.rules.genesis, ballot.validators
    if draft.get(account_key(call.sender), Account) is None:
        return Verdict.UNKNOWN_PARTY
    if genesis.voting not in ELECTIONS:
        return Verdict.NO_ELECTION
    if len(named) > len(genesis.validators):
        return Verdict.TOO_MANY_NAMED
    if len(set(named)) < len(named):
        return Verdict.NAMED_TWICE
    if not first_weights(genesis).keys() >= set(named):
        return Verdict.NOT_A_VALIDATOR
    if named:
        draft.put(ballot_key(call.sender), ballot)
    else:
        draft.delete(ballot_key(call.sender))
    return Verdict.ACCEPTED


def end_round(draft: Draft, rules: Rules, market: Market, starts: range) -> None:
    """Let the weights change if these slots, which are final now, end a billing day.

    Weights that are not safe stay out of force, and those held go on.
    """
    if not ended_days(draft, market, starts):
        return
    stored = draft.get(VOTING, VotingWeights)
    first = first_weights(rules.genesis)
    held = first if stored is None else dict(stored.weights)
    wanted = POLICIES[rules.genesis.voting](rules, draft, held)
    known = wanted.keys() <= first.keys() and all(0 < w <= WEIGHT_MAX for w in wanted.values())
    invariant(
        bool(wanted) and known,
        f"the policy {rules.genesis.voting!r} gave {dict(wanted)} after {held}",
    )
    if wanted != held and are_safe(wanted):
        epoch = 1 if stored is None else stored.epoch + 1
        draft.put(VOTING, VotingWeights(epoch, sorted(wanted.items())))
