"""Members elect the validator set, which takes effect at the end of a billing day."""

from collections.abc import Mapping, Sequence

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.ledger_harness import (
    LENGTH_S,
    OPERATOR,
    SLOT,
    TARIFF,
    VALIDATORS,
    Bench,
    Signed,
    decided_by,
    genesis_with,
)

from gridpact.core.codec import encode
from gridpact.core.errors import InputError
from gridpact.core.model import AccountMode, Party, Phase, Role, Verdict
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_to_json
from gridpact.ledger.app.transaction_types import LEAVES, rules_of
from gridpact.ledger.kernel import Draft, Entry, Privacy, State, account_key
from gridpact.ledger.kernel.blocks import validators_id
from gridpact.ledger.rules.genesis import PAPER_SCORING
from gridpact.ledger.rules.keys import VOTING, VotingWeights, ballot_key, party_key
from gridpact.ledger.rules.transactions import Ballot, CastBallot, CloseAccount, Kind
from gridpact.ledger.scores.delegates import elect_by_score
from gridpact.ledger.scores.voting import DELEGATED, ELECTED, ELECTED_MIN, elect
from gridpact.node import SimulatedKeys

NAMES = ("v1", "v2", "v3", "v4", "v5", "v6")
ALL = [(name, 1) for name in NAMES]
MEMBERS = ("ann", "bob", "cyd", "dan", "eve")


def elections(names: Sequence[str] = NAMES) -> Bench:
    keys = SimulatedKeys(7)
    genesis = msgspec.structs.replace(decided_by(names, keys), voting=ELECTED)
    return Bench(genesis, keys)


@pytest.fixture
def bench() -> Bench:
    """Five members; one slot of the first day is open."""
    bench = elections()
    bench.join(*MEMBERS)
    bench.open()
    return bench


def ballot(bench: Bench, member: str, *validators: str) -> Signed:
    return bench.write(member, Kind.BALLOT, CastBallot(), Ballot(list(validators)))


def vote(bench: Bench, **named: str) -> None:
    """Each member names validators by their numbers."""
    for member, numbers in named.items():
        bench.accept(ballot(bench, member, *(f"v{number}" for number in numbers)))


def end_day(bench: Bench, day: int = 0) -> list[tuple[str, int]]:
    """Complete a one-slot day and return the resulting validator weights."""
    start_s = SLOT + day * LENGTH_S
    if day:
        prices = msgspec.structs.replace(TARIFF, billing_day=f"day-{day}")
        bench.open(first_s=start_s, prices=prices)
    bench.walk(Phase.DELIVERED, first_s=start_s)
    present = [name for name in MEMBERS if bench.entry(account_key(name)) is not None]
    bench.accept(*(bench.reading(name, slot_s=start_s) for name in present))
    bench.walk(Phase.FINAL, first_s=start_s)
    return bench.application.engine_state.validators


def equal(numbers: str) -> list[tuple[str, int]]:
    return [(f"v{number}", 1) for number in numbers]


def test_majority_of_ballots_elects_at_the_end_of_the_day(bench: Bench) -> None:
    vote(bench, ann="1234", bob="2345", cyd="2345", dan="6")
    before = bench.application.engine_state
    assert before.validators == ALL, "ballots alone change nothing"
    bench.walk(Phase.DELIVERED)
    bench.accept(*(bench.reading(name) for name in MEMBERS))
    bench.walk(Phase.SETTLED)
    assert bench.application.engine_state == before
    last = bench.block(bench.phase(Phase.FINAL)).record
    assert bench.application.engine_state.validators == ALL, "v5 has two of four: no majority"

    vote(bench, dan="5")
    assert last.validators == validators_id(before)
    assert end_day(bench, 1) == equal("2345")
    assert bench.value(VOTING, VotingWeights) == VotingWeights(1, equal("2345"))
    following = bench.block(bench.register("fay")).record
    assert following.validators == validators_id(bench.application.engine_state)
    assert end_day(bench, 2) == equal("2345")
    assert bench.application.engine_state.epoch == 1, "the same once more is no change"


def test_validators_are_unchanged_without_ballots(bench: Bench) -> None:
    assert end_day(bench) == ALL
    assert bench.entry(VOTING) is None


def test_validators_are_unchanged_if_too_few_are_elected(bench: Bench) -> None:
    vote(bench, ann="3456")
    assert end_day(bench) == equal("3456")
    vote(bench, ann="123")
    assert end_day(bench, 1) == equal("3456")
    vote(bench, ann="12345")
    assert end_day(bench, 2) == equal("12345"), "who had no vote can be elected again"


def test_latest_ballot_counts_and_an_empty_one_withdraws(bench: Bench) -> None:
    vote(bench, ann="1234", bob="3456", cyd="3456")
    vote(bench, ann="2345", bob="", cyd="")
    assert bench.entry(ballot_key("bob")) is None
    assert end_day(bench) == equal("2345")
    vote(bench, ann="", dan="")
    assert end_day(bench, 1) == equal("2345"), "without any ballot nothing changes"


def test_closure_deletes_the_ballot(bench: Bench) -> None:
    """Its account is closed at the barrier that ends the day, and it no longer counts there."""
    vote(bench, ann="1234", bob="3456", cyd="3456", dan="1234")
    assert end_day(bench) == ALL
    bench.accept(bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("dan", 0)))
    bench.accept(bench.phase(Phase.FINAL))
    assert bench.entry(ballot_key("dan")) is None
    assert end_day(bench, 1) == equal("3456")


def test_ballot_of_a_former_member_does_not_count() -> None:
    bench = Bench(elections().genesis, rules=5)  # later rules revoke the role only by a closure
    bench.join(*MEMBERS)
    bench.open()
    vote(bench, ann="1234", bob="3456")
    bench.accept(bench.grant("ann", Role.MEMBER, granted=0))
    assert end_day(bench) == equal("3456")
    assert bench.entry(ballot_key("ann")) is not None


def test_a_validator_that_is_a_member_votes_as_any_other() -> None:
    bench = elections()
    bench.join(*MEMBERS)
    bench.accept(bench.register("v1"))
    bench.open()
    bench.accept(ballot(bench, "v1", "v1", "v2", "v3", "v4"))
    assert end_day(bench) == equal("1234")


def test_voting_is_public_but_the_ballot_is_private(bench: Bench) -> None:
    signed = ballot(bench, "ann", "v1", "v2")
    bench.accept(signed)
    assert b"v1" not in signed[0]
    entry = bench.entry(ballot_key("ann"))
    assert entry is not None
    assert len(entry.salt) == 32
    assert LEAVES["ballot"].privacy is Privacy.OWNED


@pytest.mark.parametrize(
    ("named", "verdict"),
    [
        ([*NAMES, "v7"], Verdict.TOO_MANY_NAMED),
        (["v1", "v2", "v1"], Verdict.NAMED_TWICE),
        (["v1", "bob"], Verdict.NOT_A_VALIDATOR),
        (["v1", VALIDATORS[0]], Verdict.NOT_A_VALIDATOR),
    ],
)
def test_rejected_ballot_keeps_the_previous_one(
    bench: Bench, named: list[str], verdict: Verdict
) -> None:
    """The validator role, which `VALIDATORS` have here, does not make a party a candidate."""
    vote(bench, ann="1234")
    bench.refuse(ballot(bench, "ann", *named), verdict)
    assert bench.value(ballot_key("ann"), Ballot).validators == ["v1", "v2", "v3", "v4"]


@pytest.mark.parametrize("voting", ["fixed", "turns"])
def test_ballot_is_rejected_without_elections(voting: str) -> None:
    keys = SimulatedKeys(7)
    bench = Bench(msgspec.structs.replace(genesis_with(keys), voting=voting), keys)
    bench.join("ann")
    bench.open()
    bench.refuse(ballot(bench, "ann", VALIDATORS[0]), Verdict.NO_ELECTION)


def test_genesis_with_too_few_candidates_is_rejected() -> None:
    few = elections(NAMES[:ELECTED_MIN]).genesis
    with pytest.raises(InputError, match="members have no choice; add validators, or use 'fixed'"):
        genesis_from_json(genesis_to_json(few), "genesis.json")
    enough = elections(NAMES[: ELECTED_MIN + 1]).genesis
    assert genesis_from_json(genesis_to_json(enough), "genesis.json") == enough


BALLOTS = st.dictionaries(
    st.sampled_from(MEMBERS), st.sets(st.sampled_from(NAMES), min_size=1), max_size=len(MEMBERS)
)


@given(BALLOTS, st.sets(st.sampled_from(MEMBERS)))
def test_election_matches_a_manual_count(ballots: Mapping[str, set[str]], left: set[str]) -> None:
    state = State(LEAVES.values())
    for member, named in ballots.items():
        roles = 0 if member in left else int(Role.MEMBER)
        party, ballot = Party(bytes(32), roles, 0, 0), Ballot(sorted(named))
        state.put(party_key(member), Entry(party, b"", 0, encode(party)))
        state.put(ballot_key(member), Entry(ballot, bytes(32), 0, encode(ballot)))
    counted = [named for member, named in ballots.items() if member not in left]
    elected = {
        name: 1 for name in NAMES if sum(name in named for named in counted) > len(counted) / 2
    }
    held = {"v1": 5, "v2": 4, "v3": 4, "v4": 4}
    weights = elect(rules_of(decided_by(NAMES, SimulatedKeys(7))), Draft(state, 1), held)
    assert weights == (elected if len(elected) >= 4 else held)


def delegate_bench() -> Bench:
    """Return a bench on which members elect four of `v1` to `v6` by score-weighted votes."""
    keys = SimulatedKeys(7)
    genesis = msgspec.structs.replace(decided_by(NAMES, keys), voting=DELEGATED)
    markets = [msgspec.structs.replace(market, scores=PAPER_SCORING) for market in genesis.markets]
    bench = Bench(msgspec.structs.replace(genesis, markets=markets), keys)
    bench.join(*MEMBERS, mode=AccountMode.POSTPAID)
    bench.open()
    return bench


def test_votes_are_weighted_by_score() -> None:
    """Only Bob and Ann have scores, and Ann's is lower because she takes too much."""
    bench = delegate_bench()
    bench.accept(bench.offer("bob", 100_000, 500), bench.bid("ann", 200_000, 500))
    vote(bench, bob="3456", cyd="1234", dan="1234")
    bench.walk(Phase.DELIVERED)
    bench.accept(bench.reading("bob", export_wh=500), bench.reading("ann", import_wh=600))
    bench.accept(*(bench.reading(name) for name in MEMBERS[2:]))
    bench.walk(Phase.FINAL)
    assert bench.application.engine_state.validators == equal("3456")
    vote(bench, bob="")
    assert end_day(bench, 1) == equal("1234"), "no validator has a score: names decide"


def test_a_vote_by_score_needs_a_market_with_scores() -> None:
    genesis = msgspec.structs.replace(elections().genesis, voting=DELEGATED)
    with pytest.raises(InputError, match="'delegates', and no market keeps scores"):
        genesis_from_json(genesis_to_json(genesis), "genesis.json")


SCORES = st.dictionaries(st.sampled_from(NAMES + MEMBERS), st.integers(0, 3), min_size=1)


@given(BALLOTS, SCORES, st.sets(st.sampled_from(NAMES)), st.integers(1, 7))
def test_delegates_have_more_votes_than_others(
    ballots: Mapping[str, set[str]], scores: Mapping[str, int], candidates: set[str], count: int
) -> None:
    """This holds for any ties and any number of candidates."""
    delegates = elect_by_score(ballots, scores, candidates, count)
    assert delegates == sorted(set(delegates))
    assert len(delegates) == min(count, len(candidates))
    best = sorted(candidates, key=lambda name: (-scores.get(name, 0), name))[:count]
    votes = {
        name: sum(score for voter, score in scores.items() if name in (ballots.get(voter) or best))
        for name in candidates
    }
    left = candidates - set(delegates)
    assert all(votes[winner] >= votes[other] for winner in delegates for other in left)
