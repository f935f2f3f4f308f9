"""Delegates by votes that weigh what those who give them have delivered.

Source: [WANG24], 3.3.2. Ours: what breaks ties, and how many are elected.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping

from gridpact.core.model import Party, Role
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.keys import ballot_key, party_key
from gridpact.ledger.rules.transactions import Ballot
from gridpact.ledger.rules.voting_by_score import score_of

CANDIDATES_A_DELEGATE = 3
"""Source: [WANG24], 4.2, 50 delegates of 150 nodes."""


def chosen(
    ballots: Mapping[str, Collection[str]],
    scores: Mapping[str, int],
    candidates: Collection[str],
    count: int,
) -> list[str]:
    """Return the candidates with most votes, by name.

    Each voter gives its score to all whom it names; who names nobody gives it to the candidates
    with the highest scores. Of equal votes the higher score counts, then the name.

    >>> chosen({"ann": ["cyd"]}, {"ann": 5, "bob": 3, "cyd": 1}, ["bob", "cyd", "dan"], 1)
    ['cyd']

    Args:
        candidates: who can be elected; fewer than `count` are all elected.
    """

    def place(name: str) -> tuple[int, int, str]:
        return -votes[name], -scores.get(name, 0), name

    votes: Counter[str] = Counter()
    best = sorted(candidates, key=place)[:count]
    for voter, score in scores.items():
        votes.update(dict.fromkeys(ballots.get(voter) or best, score))
    return sorted(sorted(candidates, key=place)[:count])


def elect_delegates(least: int, rules: Rules, draft: Draft) -> dict[str, int]:
    """Let a third of the validators decide, but at least `least`, all alike."""
    members = [
        owner_of(key)
        for key in draft.group("account")
        if Role.MEMBER in Role(draft.require(party_key(owner_of(key)), Party).roles)
    ]
    ballots = {
        name: ballot.validators
        for name in members
        if (ballot := draft.get(ballot_key(name), Ballot)) is not None
    }
    candidates = [validator.party for validator in rules.genesis.validators]
    count = max(least, len(candidates) // CANDIDATES_A_DELEGATE)
    scores = {name: score_of(rules, draft, name) for name in members}
    return dict.fromkeys(chosen(ballots, scores, candidates, count), 1)
