"""A real market's latest election with its reasons, and a member's own choices."""

from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.trading.validators import VOTING_POLICIES
from gridpact.community.views.energy.public_sums import MEMBERS_MIN
from gridpact.core.text.translation import Message
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.rules.keys import ballot_key
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Ballot
from gridpact.ledger.scores.elections import (
    BY_SCORE,
    ELECTED,
    ELECTION,
    ELECTIONS,
    PREVIOUS_ELECTION,
    SCORED,
    Backing,
    Election,
    backing_key,
    get_weights,
    holds_elections,
    is_waiting,
)
from gridpact.ledger.scores.tallies import Tally, compute_elected_min

if TYPE_CHECKING:
    from gridpact.operations.view import LedgerView

State = Literal["none", "in-force", "waiting", "too-few", "void"]


class Vote(NamedTuple):
    """A member's choices, without the validators that have left since."""

    backed: str
    """The validator for which its conduct counts; empty if there is none."""
    ballot: list[str]


class Result(NamedTuple):
    """One validator's result in an election."""

    tally: Tally
    weight: int
    """The weight that the election gives it; 0 if it is not elected."""
    has_confirmed: bool
    reason: Message


@dataclass(frozen=True, slots=True)
class ElectionReport:
    """The rules by which a market assigns votes, and its latest election."""

    policy: str
    """The word of `--voting`."""
    has_ballots: bool
    has_backing: bool
    candidates: list[str]
    """The active validators, sorted."""
    weights: dict[str, int]
    """The voting weights that are in force."""
    rule: Message
    state: State
    status: Message
    day: date | None
    """The billing day after which the election was held; None before the first."""
    ballots: int
    results: list[Result]
    """The best first."""
    previous_weights: dict[str, int]
    """The result of the election before the latest; empty if the ledger has none."""

    @property
    def has_small_group(self) -> bool:
        """Whether a figure describes one to four members, whose scores or ballots it may reveal."""
        tallies = [result.tally for result in self.results]
        counts = [self.ballots]
        for tally in tallies:
            # The votes of two validators differ by the scores of those who name only one of them.
            counts += [tally.backers, tally.ballots, self.ballots - tally.ballots]
        return any(0 < count < MEMBERS_MIN for count in counts)


def read_election(view: LedgerView) -> ElectionReport | None:
    """Return the latest election, or None if the ledger is no real market with elections."""
    genesis = view.genesis
    if not holds_elections(rules_of(genesis), view):
        return None
    policy, candidates = genesis.voting, sorted(get_seats(genesis, view).list_active())
    election, weights = view.get(ELECTION, Election), get_weights(genesis, view)[1]
    state = _find_state(view, election, weights)
    previous = view.get(PREVIOUS_ELECTION, Election)
    return ElectionReport(
        policy=next(word for word, name in VOTING_POLICIES.items() if name == policy),
        has_ballots=policy in ELECTIONS,
        has_backing=policy in SCORED,
        candidates=candidates,
        weights=weights,
        rule=_describe_rule(policy, compute_elected_min(len(candidates))),
        state=state,
        status=_STATUSES[state],
        day=None if election is None else date.fromisoformat(election.day),
        ballots=0 if election is None else election.ballots,
        results=[] if election is None else _list_results(policy, election),
        previous_weights={} if previous is None else dict(previous.weights),
    )


def read_vote(view: LedgerView, member: str) -> Vote:
    """Return the choices of a member that count in the next election."""
    candidates = sorted(get_seats(view.genesis, view).list_active())
    backing, ballot = view.get(backing_key(member), Backing), view.get(ballot_key(member), Ballot)
    return Vote(
        backing.validator if backing is not None and backing.validator in candidates else "",
        [name for name in candidates if ballot is not None and name in ballot.validators],
    )


_STATUSES: dict[State, Message] = {
    "none": Message("The first count follows once the first trading day is final."),
    "in-force": Message("The result is in force."),
    "waiting": Message(
        "The result takes effect once more than two thirds of the elected weight has confirmed "
        "that it is up to date. Until then, the previous weights apply."
    ),
    "too-few": Message("Too few validators have a majority, so the previous weights apply."),
    "void": Message("The validators have changed since, so this result does not apply."),
}


def _find_state(view: LedgerView, election: Election | None, weights: dict[str, int]) -> State:
    if election is None:
        return "none"
    if not election.weights:
        return "too-few"
    if dict(election.weights) == weights:
        return "in-force"
    return "waiting" if is_waiting(view.genesis, view, election) else "void"


def _describe_rule(policy: str, seats: int) -> Message:
    if policy == BY_SCORE:
        return Message(
            "Every validator votes on blocks. Its weight rises with the sum of the scores of the "
            "members who back it."
        )
    if policy == ELECTED:
        return Message(
            "The validators that more than half of the members' ballots name vote on blocks, if "
            "they are at least {seats}.",
            seats=seats,
        )
    return Message(
        "The {seats} validators with the most votes vote on blocks. Each member has as many votes "
        "as its score. Without a ballot, they go to the validators whose backers have the most "
        "points together.",
        seats=seats,
    )


def _list_results(policy: str, election: Election) -> list[Result]:
    def rank(tally: Tally) -> tuple[int, int]:
        return -tally.votes, -tally.conduct_micro

    weights, confirmed = dict(election.weights), dict(election.confirmations)
    results = []
    for tally in sorted(election.tallies, key=rank):
        place = 1 + sum(rank(other) < rank(tally) for other in election.tallies)
        reason = _explain(policy, election, tally, place)
        name = tally.validator
        results.append(Result(tally, weights.get(name, 0), name in confirmed, reason))
    return results


def _explain(policy: str, election: Election, tally: Tally, place: int) -> Message:
    if policy == ELECTED:
        if 2 * tally.votes > election.ballots:
            return Message("Named on more than half of the ballots")
        return Message("Not named on more than half of the ballots")
    if policy == BY_SCORE and not tally.backers:
        return Message("No member backs it")
    has_scores = any(other.conduct_micro for other in election.tallies)
    if policy == BY_SCORE or (has_scores and not election.ballots):
        return Message("Place {place} by the scores of its backers", place=place)
    if len({other.conduct_micro for other in election.tallies if other.votes == tally.votes}) > 1:
        return Message(
            "Place {place} by the members' votes, then by its backers' scores", place=place
        )
    return Message("Place {place} by the members' votes", place=place)
