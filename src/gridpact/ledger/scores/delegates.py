"""Delegate election with votes weighted by the voters' composite scores.

Source: [WANG24], 3.3.2. Ours: the tie-break and the number of delegates. Rules 4 and 5 use the
score of [XIONG23] instead.
"""

from collections import Counter
from collections.abc import Collection, Mapping

from gridpact.core.model import Party, Role
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.keys import ballot_key, party_key
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Ballot
from gridpact.ledger.scores.composite_scoring import get_composite_score, has_composite_scores
from gridpact.ledger.scores.voting_by_score import score_of

CANDIDATES_A_DELEGATE = 3
"""Source: [WANG24], 4.2, 50 delegates of 150 nodes."""


def elect_by_score(
    ballots: Mapping[str, Collection[str]],
    scores: Mapping[str, int],
    candidates: Collection[str],
    count: int,
) -> list[str]:
    """Return the candidates with the most votes, sorted by name.

    Each voter gives its score to every candidate on its ballot. A voter without a ballot supports
    the candidates with the highest scores. Ties are broken by higher score, then by name.

    >>> elect_by_score({"ann": ["cyd"]}, {"ann": 5, "bob": 3, "cyd": 1}, ["bob", "cyd", "dan"], 1)
    ['cyd']

    Args:
        candidates: eligible parties; if there are fewer than `count`, all are elected.
    """

    def rank(name: str) -> tuple[int, int, str]:
        return -votes[name], -scores.get(name, 0), name

    votes: Counter[str] = Counter()
    best = sorted(candidates, key=rank)[:count]
    abstained = 0
    for voter, score in scores.items():
        if ballot := ballots.get(voter):
            votes.update(dict.fromkeys(ballot, score))
        else:
            abstained += score
    votes.update(dict.fromkeys(best, abstained))
    return sorted(sorted(candidates, key=rank)[:count])


def elect_delegates(minimum: int, rules: Rules, draft: Draft) -> dict[str, int]:
    """Elect a third of the validators, but at least `minimum`, with equal weights."""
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
    candidates = get_seats(rules.genesis, draft).list_active()
    count = max(minimum, len(candidates) // CANDIDATES_A_DELEGATE)
    if has_composite_scores(rules, draft):
        scores = {name: get_composite_score(rules, draft, name) for name in members}
        # Before the first contract, and in a market without contracts, no ballot would count.
        if not any(scores.values()):
            scores = dict.fromkeys(members, 1)
    else:
        scores = {name: score_of(rules, draft, name) for name in members}
    return dict.fromkeys(elect_by_score(ballots, scores, candidates, count), 1)
