"""The count of a real market's election, in which validators stand on their members' conduct.

A validator of a real market does not trade, so it has no score. Each member names one validator
instead, and a validator's conduct is the sum of those members' scores. With a mean, any member
could harm a validator by backing it and then defaulting on purpose.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import NamedTuple

from gridpact.core.codec import Name, Natural, Wire
from gridpact.core.units import floor_divide
from gridpact.ledger.scores.voting_by_score import weights_by_score
from gridpact.ledger.settlement.score_parts import POINT_MICRO, SCORE_MAX_MICRO

ELECTED_MIN = 4
"""Minimum size of an elected validator set, which tolerates one fault on every engine.

PBFT and CometBFT need more than two thirds of the votes, so three validators tolerate no fault
there, although they would on SDBFT. The state is engine-independent, so this number must be too.
"""


class Elector(NamedTuple):
    """A member, as an election sees it."""

    score_micro: int
    backed: str
    """The validator for which its conduct counts; empty if it has chosen none."""
    ballot: Collection[str]
    """The active validators on its ballot."""


class Tally(Wire, frozen=True):
    """One validator's figures in an election. The unused ones of a policy are 0."""

    validator: Name
    backers: Natural
    """Number of members whose conduct counts for it."""
    conduct_micro: Natural
    """Sum of their scores, in millionths of a point."""
    ballots: Natural
    """Number of ballots that name it."""
    votes: Natural
    """The figure that decides: its conduct, its ballots, or the scores of those who vote for it."""


class Count(NamedTuple):
    """The result of an election."""

    tallies: list[Tally]
    weights: dict[str, int]
    """Voting weights of the elected validators; empty if too few were elected."""


CountVotes = Callable[[Sequence[str], Sequence[Elector]], Count]
"""Function that counts an election, given the active validators and the members."""


def compute_elected_min(seats: int) -> int:
    """Return the smallest set of voters that tolerates as many Byzantine faults as all seats do.

    The office holds most members' keys and admits members, so it can decide an election. With this
    bound it gains nothing by electing only its accomplices.

    >>> [compute_elected_min(seats) for seats in range(4, 12)]
    [4, 4, 4, 7, 7, 7, 10, 10]
    """
    return max(ELECTED_MIN, 3 * ((seats - 1) // 3) + 1)


def count_scores(candidates: Sequence[str], electors: Sequence[Elector]) -> Count:
    """Weight every validator by its conduct, of which the best counts as 100 points.

    Source: [XIONG23], 4.1. Ours: the conduct of members stands for that of their validator.
    """
    conduct = _sum_conduct(candidates, electors)
    best = max(1, *conduct.values())
    scores = {name: floor_divide(SCORE_MAX_MICRO * conduct[name], best) for name in candidates}
    # Without a difference in conduct, the founders' equal weights need no reconfiguration.
    is_even = len(set(conduct.values())) == 1
    weights = dict.fromkeys(candidates, 1) if is_even else weights_by_score(scores)
    return Count(_list_tallies(conduct, electors), weights)


def count_ballots(candidates: Sequence[str], electors: Sequence[Elector]) -> Count:
    """Elect the validators that more than half of the ballots name, if they are enough.

    Source: [AEPS22], 2.2, a set of delegates elected in advance. Ours: the election procedure.
    """
    ballots = [elector.ballot for elector in electors if elector.ballot]
    votes = {name: sum(name in ballot for ballot in ballots) for name in candidates}
    elected = [name for name in candidates if 2 * votes[name] > len(ballots)]
    is_enough = len(elected) >= compute_elected_min(len(candidates))
    return Count(_list_tallies(votes, electors), dict.fromkeys(elected if is_enough else (), 1))


def count_delegates(candidates: Sequence[str], electors: Sequence[Elector]) -> Count:
    """Elect the validators with the most votes, where each member has as many as its score.

    A member without a ballot votes for the validators with the best conduct.

    Source: [WANG24], 3.3.2. Ours: the number of delegates, the ties, and conduct in place of a
    candidate's own score.
    """
    # Before the first contract, no ballot and no choice of a validator would count.
    voters = electors
    if not any(elector.score_micro for elector in electors):
        voters = [elector._replace(score_micro=POINT_MICRO) for elector in electors]
    seats, conduct = compute_elected_min(len(candidates)), _sum_conduct(candidates, voters)
    best = _select_best({name: (conduct[name],) for name in candidates}, seats)
    votes = dict.fromkeys(candidates, 0)
    for voter in voters:
        for name in voter.ballot or best:
            votes[name] += voter.score_micro
    elected = _select_best({name: (votes[name], conduct[name]) for name in candidates}, seats)
    return Count(_list_tallies(votes, electors), dict.fromkeys(elected, 1))


def _select_best(figures: Mapping[str, tuple[int, ...]], seats: int) -> list[str]:
    """Return the best names, with all that tie for the last seat, so that no name decides."""
    lowest = sorted(figures.values(), reverse=True)[:seats][-1]
    return [name for name, figure in figures.items() if figure >= lowest]


def _sum_conduct(candidates: Collection[str], electors: Sequence[Elector]) -> dict[str, int]:
    return {
        name: sum(elector.score_micro for elector in electors if elector.backed == name)
        for name in candidates
    }


def _list_tallies(votes: Mapping[str, int], electors: Sequence[Elector]) -> list[Tally]:
    conduct = _sum_conduct(votes, electors)
    return [
        Tally(
            name,
            sum(elector.backed == name for elector in electors),
            conduct[name],
            sum(name in elector.ballot for elector in electors),
            votes[name],
        )
        for name in sorted(votes)
    ]
