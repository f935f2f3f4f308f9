"""A real market's elections, which take effect once the elected validators have confirmed.

A chain whose voters are switched off cannot even commit the election that would replace them. So
the present voters stay until the new ones have shown that they could commit a block by themselves.

Elections concern only the votes on blocks. Proposals, approvals and duties belong to the seats.
"""

from msgspec.structs import replace

from gridpact.core.codec import Name, Natural, PositiveQuantity, Text, Wire
from gridpact.core.model import Clock, Party, Role, SlotState, Verdict
from gridpact.ledger.kernel import Account, Draft, Privacy, account_key, owner_of
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import Call, KindRule, Rules, rules_version
from gridpact.ledger.rules.keys import CLOCK, VOTING, Leaf, VotingWeights, ballot_key, party_key
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.seats import PHASES_BEHIND_MAX, Seats, get_seats
from gridpact.ledger.rules.terms import StateReader, is_real_market
from gridpact.ledger.rules.transactions import Ballot
from gridpact.ledger.scores.composite_scoring import (
    DELEGATED,
    get_composite_score,
)
from gridpact.ledger.scores.tallies import (
    CountVotes,
    Elector,
    Tally,
    compute_elected_min,
    count_ballots,
    count_delegates,
    count_scores,
)
from gridpact.ledger.scores.voting_by_score import score_of

ELECTION, BACKING = "election", "backing"
ELECTIONS_SINCE = 7
"""First version of the rules in which members back validators, and the elected confirm."""
PREVIOUS_ELECTION, PREVIOUS_ELECTION_SINCE = "previous-election", 10
"""Key of the election before the latest, which shows who lost votes, and its first rules."""
CONFIRMATION_S = 300
"""Real time for which a confirmation counts, since its sender may be switched off afterwards."""
FIXED, ELECTED, BY_SCORE = "fixed", "elected", "scores"
ELECTIONS = (ELECTED, DELEGATED)
"""Policies in which members have a ballot."""
SCORED = (BY_SCORE, DELEGATED)
"""Policies in which members' conduct counts."""
COUNTS: dict[str, CountVotes] = {
    BY_SCORE: count_scores,
    ELECTED: count_ballots,
    DELEGATED: count_delegates,
}


class BackValidator(Wire, frozen=True):
    """Chooses the validator for which the sender's conduct counts; the choice is the payload."""


class Backing(Wire, frozen=True):
    """The one validator for which a member's conduct counts."""

    validator: Text
    """An empty name withdraws the choice."""


class ConfirmElection(Wire, frozen=True):
    """An elected validator's statement that it is up to date and able to vote."""

    number: PositiveQuantity
    """Number of the election."""
    phase: Natural
    """Number of the last barrier on the validator's own ledger."""


class Election(Wire, frozen=True):
    """The latest election of a real market; absent until its first billing day is final."""

    number: PositiveQuantity
    day: Text
    """The billing day after which it was held."""
    epoch: Natural
    """Epoch of the voting weights at that time."""
    ballots: Natural
    """Number of ballots that were counted."""
    tallies: list[Tally]
    """The figures of all active validators, sorted by name."""
    weights: list[tuple[Name, PositiveQuantity]]
    """The elected validators and their weights, sorted by name; empty if too few were elected."""
    confirmations: list[tuple[Name, Natural]]
    """The elected validators that have confirmed, with the header time, sorted by name."""


def backing_key(member: str) -> str:
    """Return the key of a member's chosen validator; it is absent without one."""
    return f"{BACKING}/{member}"


def holds_elections(rules: Rules, state: StateReader) -> bool:
    """Return whether these rules apply. Other chains have no nodes whose duties could confirm."""
    return (
        rules.genesis.voting in COUNTS
        and rules_version(rules, state) >= ELECTIONS_SINCE
        and any(is_real_market(state, market) for market in rules.markets)
    )


def get_weights(genesis: Genesis, state: StateReader) -> tuple[int, dict[str, int]]:
    """Return the epoch and the voting weights that are in force."""
    if (stored := state.get(VOTING, VotingWeights)) is not None:
        return stored.epoch, dict(stored.weights)
    return 0, {validator.party: validator.weight for validator in genesis.validators}


def is_waiting(genesis: Genesis, state: StateReader, election: Election) -> bool:
    """Return whether an election would change the weights once it is confirmed.

    A change of the seats voids it, because it could elect a removed validator, or too few.
    """
    epoch, weights = get_weights(genesis, state)
    candidates = {tally.validator for tally in election.tallies}
    return (
        election.epoch == epoch
        and candidates == set(get_seats(genesis, state).list_active())
        and dict(election.weights) not in ({}, weights)
    )


def keeps_voters(rules: Rules, state: StateReader, before: Seats, after: Seats) -> bool:
    """Return whether an elected set outlasts a change of the seats.

    Equal votes for all would count the unelected validators, which may be switched off. They are
    needed only if a voter leaves, or if more seats call for more voters.
    """
    voters = get_weights(rules.genesis, state)[1].keys()
    return (
        holds_elections(rules, state)
        and voters < set(before.list_active())
        and voters <= set(after.list_active())
        and len(voters) >= compute_elected_min(len(after.active))
    )


def hold_election(draft: Draft, rules: Rules, day: str, slot: SlotState) -> None:
    """Count the election after a billing day, given a slot of it, and replace the previous one."""
    candidates = get_seats(rules.genesis, draft).list_active()
    electors = [
        _read_elector(rules, draft, member, candidates)
        for member in map(owner_of, draft.group("account"))
        # A member that has left keeps its account until its last invoice is paid.
        if Role.MEMBER in Role(draft.require(party_key(member), Party).roles)
        and active_meters(draft, member, slot)
    ]
    tallies, weights = COUNTS[rules.genesis.voting](candidates, electors)
    previous = draft.get(ELECTION, Election)
    election = Election(
        number=1 if previous is None else previous.number + 1,
        day=day,
        epoch=get_weights(rules.genesis, draft)[0],
        ballots=sum(bool(elector.ballot) for elector in electors),
        tallies=tallies,
        weights=sorted(weights.items()),
        confirmations=[],
    )
    draft.put(ELECTION, election)
    if previous is not None and rules_version(rules, draft) >= PREVIOUS_ELECTION_SINCE:
        draft.put(PREVIOUS_ELECTION, previous)


def _read_elector(rules: Rules, draft: Draft, member: str, candidates: list[str]) -> Elector:
    get_score = get_composite_score if rules.genesis.voting == DELEGATED else score_of
    backing, ballot = draft.get(backing_key(member), Backing), draft.get(ballot_key(member), Ballot)
    return Elector(
        get_score(rules, draft, member) if rules.genesis.voting in SCORED else 0,
        member if backing is None else backing.validator,  # A validator may be a member itself.
        [name for name in candidates if ballot is not None and name in ballot.validators],
    )


def back_validator(call: Call, _: BackValidator, backing: Backing) -> Verdict:
    """Record the validator for which a member's conduct counts, replacing its previous choice.

    Rejections: UNKNOWN_PARTY, NO_ELECTION, NOT_A_VALIDATOR.
    """
    draft, genesis = call.draft, call.rules.genesis
    if draft.get(account_key(call.sender), Account) is None:
        return Verdict.UNKNOWN_PARTY
    if genesis.voting not in SCORED or not holds_elections(call.rules, draft):
        return Verdict.NO_ELECTION
    if backing.validator not in ("", *get_seats(genesis, draft).list_active()):
        return Verdict.NOT_A_VALIDATOR
    draft.put_or_delete(backing_key(call.sender), backing if backing.validator else None)
    return Verdict.ACCEPTED


def confirm_election(call: Call, body: ConfirmElection, _: None) -> Verdict:
    """Record that an elected validator is up to date.

    The election takes effect once more than two thirds of the elected weight has confirmed within
    five minutes. That is a quorum on every engine.

    Rejections: NOT_A_VALIDATOR, NOT_ELECTED, NOT_CAUGHT_UP if the sender's ledger is more than 32
    phases behind.
    """
    draft, genesis = call.draft, call.rules.genesis
    if call.sender not in get_seats(genesis, draft).list_active():
        return Verdict.NOT_A_VALIDATOR if call.roles else Verdict.ROLE_MISSING
    election = draft.get(ELECTION, Election)
    if election is None or election.number != body.number:
        return Verdict.NOT_ELECTED
    weights = dict(election.weights)
    if call.sender not in weights:
        return Verdict.NOT_ELECTED
    if not 0 <= draft.require(CLOCK, Clock).phase - body.phase <= PHASES_BEHIND_MAX:
        return Verdict.NOT_CAUGHT_UP
    if not is_waiting(genesis, draft, election):
        return Verdict.ACCEPTED  # The last confirmations are under way when the quorum is reached.
    speed = 1 if genesis.rehearsal is None else max(1, genesis.rehearsal.speed)
    # A validator whose confirmation is dropped here sends a new one, if it still runs.
    oldest_s = call.time_s - CONFIRMATION_S * speed
    times_s = {name: time_s for name, time_s in election.confirmations if time_s >= oldest_s}
    times_s[call.sender] = call.time_s
    draft.put(ELECTION, replace(election, confirmations=sorted(times_s.items())))
    if 3 * sum(weights[name] for name in times_s) > 2 * sum(weights.values()):
        draft.put(VOTING, VotingWeights(election.epoch + 1, election.weights))
    return Verdict.ACCEPTED


ELECTION_KINDS: dict[int, KindRule] = {
    Kind.BACK_VALIDATOR: KindRule(Role.MEMBER, back_validator, since=ELECTIONS_SINCE),
    Kind.CONFIRM_ELECTION: KindRule(Role(0), confirm_election, since=ELECTIONS_SINCE),
}
ELECTION_LEAVES = (
    Leaf(ELECTION, Election, Privacy.PUBLIC),
    Leaf(PREVIOUS_ELECTION, Election, Privacy.PUBLIC),
    Leaf(BACKING, Backing, Privacy.OWNED),
)
