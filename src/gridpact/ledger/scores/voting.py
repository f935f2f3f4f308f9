"""Voting weights, which the ledger recomputes at the end of each settlement round.

Engines read the weights from the ledger, so all engines use the same ones and an auditor can
recompute them. A policy sees only the state, so no engine or validator can report its own weight.
Validators without a weight follow the chain but do not vote. From rules 7, a real market counts
by the rules of `elections` instead.
"""

from collections import Counter
from collections.abc import Callable, Mapping

from gridpact.consensus.configuration import Faults, tolerates
from gridpact.consensus.quorum import majority
from gridpact.core.errors import invariant
from gridpact.core.model import Party, Role, SlotState, Verdict
from gridpact.ledger.kernel import Account, Draft, account_key, owner_of
from gridpact.ledger.rules.genesis import Genesis, Market
from gridpact.ledger.rules.interfaces import Call, Rules
from gridpact.ledger.rules.keys import (
    VOTING,
    VotingWeights,
    ballot_key,
    party_key,
    slot_key,
)
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Ballot, CastBallot
from gridpact.ledger.scores import composite_scoring, elections, tallies
from gridpact.ledger.scores.delegates import elect_delegates
from gridpact.ledger.scores.rounds import ended_days
from gridpact.ledger.scores.voting_by_score import weigh_by_score

Weights = Mapping[str, int]
"""Voting weight by party."""
Policy = Callable[[Rules, Draft, Weights], Weights]
"""Function that returns the next round's weights from the state and the current weights."""
WEIGHT_MAX = 1_000_000
"""Maximum voting weight, which keeps the total far below the limit of any engine."""
ELECTED_MIN = tallies.ELECTED_MIN


def keep(_rules: Rules, _draft: Draft, current: Weights) -> Weights:
    """Leave the weights as the genesis file has them."""
    return current


def take_turns(_rules: Rules, _draft: Draft, current: Weights) -> Weights:
    """Rotate a 25 % higher weight through the validators, to exercise weight changes in engines.

    With four validators, two can then form a majority, and the pair changes every round.
    """
    names = sorted(current)
    heaviest = max(names, key=lambda name: (current[name], name))
    following = names[(names.index(heaviest) + 1) % len(names)]
    return {name: 5 if name == following else 4 for name in names}


def elect(rules: Rules, draft: Draft, current: Weights) -> Weights:
    """Elect, with equal weights, the validators named on more than half of the ballots.

    If too few are elected, the current set remains.

    Source: [AEPS22], 2.2, a set of delegates elected in advance. Ours: the election procedure.
    """
    ballots = [
        draft.require(key, Ballot)
        for key in draft.group("ballot")
        if Role.MEMBER in Role(draft.require(party_key(owner_of(key)), Party).roles)
    ]
    named = Counter(name for ballot in ballots for name in ballot.validators)
    candidates = get_seats(rules.genesis, draft).list_active()
    elected = [name for name in candidates if named[name] and majority(named[name], len(ballots))]
    return dict.fromkeys(elected, 1) if len(elected) >= ELECTED_MIN else current


def delegate(rules: Rules, draft: Draft, _current: Weights) -> Weights:
    """Elect the validators with the most votes, weighting each vote by the member's score."""
    return elect_delegates(ELECTED_MIN, rules, draft)


FIXED, ELECTED, BY_SCORE = elections.FIXED, elections.ELECTED, elections.BY_SCORE
DELEGATED, ELECTIONS = composite_scoring.DELEGATED, elections.ELECTIONS
POLICIES: dict[str, Policy] = {
    FIXED: keep,
    "turns": take_turns,
    ELECTED: elect,
    BY_SCORE: weigh_by_score,
    DELEGATED: delegate,
}
"""Policies by their name under `voting` in the genesis file."""


def first_weights(genesis: Genesis) -> dict[str, int]:
    """Return the weights of the first settlement round."""
    return {validator.party: validator.weight for validator in genesis.validators}


def are_safe(weights: Weights) -> bool:
    """Return whether the weights tolerate any minority of crashes and under a third Byzantine.

    >>> are_safe({"a": 5, "b": 4, "c": 4, "d": 4}), are_safe({"a": 2, "b": 1, "c": 1})
    (True, False)
    """
    others = len(weights) - 1
    return tolerates(weights, others // 2, Faults.CRASH) and tolerates(
        weights, others // 3, Faults.BYZANTINE
    )


def cast_ballot(call: Call, _: CastBallot, ballot: Ballot) -> Verdict:
    """Record a member's ballot, replacing its previous one.

    Rejections: UNKNOWN_PARTY, NO_ELECTION, TOO_MANY_NAMED, NAMED_TWICE, NOT_A_VALIDATOR.
    """
    draft, genesis, named = call.draft, call.rules.genesis, ballot.validators
    if draft.get(account_key(call.sender), Account) is None:
        return Verdict.UNKNOWN_PARTY
    if genesis.voting not in ELECTIONS:
        return Verdict.NO_ELECTION
    candidates = get_seats(genesis, draft).list_active()
    if len(named) > len(candidates):
        return Verdict.TOO_MANY_NAMED
    if len(set(named)) < len(named):
        return Verdict.NAMED_TWICE
    if not set(candidates) >= set(named):
        return Verdict.NOT_A_VALIDATOR
    if named:
        draft.put(ballot_key(call.sender), ballot)
    else:
        draft.delete(ballot_key(call.sender))
    return Verdict.ACCEPTED


def end_round(draft: Draft, rules: Rules, market: Market, starts: range) -> None:
    """Update the voting weights if these newly final slots complete a billing day.

    Unsafe weights are discarded, and the current ones remain in force.
    """
    if not (days := ended_days(draft, market, starts)):
        return
    if elections.holds_elections(rules, draft):
        slot = draft.require(slot_key(market.market, starts[-1]), SlotState)
        elections.hold_election(draft, rules, days[-1].billing_day, slot)
        return
    candidates = set(get_seats(rules.genesis, draft).list_active())
    epoch, current = elections.get_weights(rules.genesis, draft)
    proposed = POLICIES[rules.genesis.voting](rules, draft, current)
    valid = proposed.keys() <= candidates and all(0 < w <= WEIGHT_MAX for w in proposed.values())
    invariant(
        bool(proposed) and valid,
        f"the policy {rules.genesis.voting!r} gave {dict(proposed)} after {current}",
    )
    if proposed != current and are_safe(proposed):
        draft.put(VOTING, VotingWeights(epoch + 1, sorted(proposed.items())))
