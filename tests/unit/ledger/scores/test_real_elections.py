"""A real market's elections follow members' conduct, and wait for the elected to confirm."""

from datetime import date, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace
from tests.support.governance import admission, adopt, changes, read, seats, take_seat
from tests.support.ledger_harness import DAY, LENGTH_S, MARKET, OPERATOR, SLOT, Bench, decided_by
from tests.support.timetables import TERMS, with_terms

from gridpact.community.governance.removals import warn_of_lost_votes
from gridpact.consensus.engines import ENGINES, NETWORK_ENGINES
from gridpact.core.model import AccountMode, Phase, Verdict
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import PAPER_SCORING
from gridpact.ledger.rules.meters import DaySpan, ServiceDays, SetMeterService
from gridpact.ledger.rules.transactions import Ballot, CastBallot, CloseAccount, Kind
from gridpact.ledger.scores.elections import (
    CONFIRMATION_S,
    COUNTS,
    ELECTION,
    PREVIOUS_ELECTION,
    Backing,
    BackValidator,
    ConfirmElection,
    Election,
    backing_key,
    is_waiting,
)
from gridpact.ledger.scores.tallies import Elector, count_ballots, count_delegates
from gridpact.ledger.scores.voting import are_safe
from gridpact.node import SimulatedKeys
from gridpact.node.membership.quorum import has_quorum
from gridpact.operations.view import StateView

NAMES = ("v1", "v2", "v3", "v4", "v5")
SELLERS, BUYER = ("ann", "bob", "cyd", "dan", "eve"), "zoe"
ALL = dict.fromkeys(NAMES, 1)
WITHOUT_V1 = dict.fromkeys(NAMES[1:], 1)


class Consortium(Bench):
    """Five sellers, of which the nth backs the nth validator, and a buyer. A day has one slot."""

    def __init__(self, voting="delegates", rules=None, engine="pbft"):
        keys, self.days = SimulatedKeys(7), 0
        market = replace(book_market(MARKET, LENGTH_S), scores=PAPER_SCORING)
        genesis = replace(decided_by(NAMES, keys), voting=voting, markets=[market])
        super().__init__(with_terms(genesis, replace(TERMS, timetable=None)), keys, rules, engine)
        self.join(*SELLERS, BUYER, mode=AccountMode.POSTPAID)
        self.open()
        if voting != "elected" and rules is None:
            self.accept(*map(self.back, SELLERS, NAMES, strict=True))

    def back(self, member, validator):
        return self.write(member, Kind.BACK_VALIDATOR, BackValidator(), Backing(validator))

    def ballot(self, member, names):
        return self.write(member, Kind.BALLOT, CastBallot(), Ballot(list(names)))

    def confirm(self, name, number=None, phase=None):
        phase = self.application.phase if phase is None else phase
        return self.write(name, Kind.CONFIRM_ELECTION, ConfirmElection(number or self.days, phase))

    def trade_day(self, failing="ann", sellers=SELLERS):
        """Let each seller promise 500 Wh, of which one delivers nothing."""
        at = {"slot_s": SLOT + self.days * LENGTH_S}
        if self.days:
            day = (date.fromisoformat(DAY) + timedelta(days=self.days)).isoformat()
            self.open(first_s=at["slot_s"], prices=TERMS.build_tariff(day))
        self.accept(*(self.offer(name, 100_000, 500, **at) for name in sellers))
        self.accept(self.bid(BUYER, 200_000, 2_500, **at))
        self.walk(Phase.DELIVERED, first_s=at["slot_s"])
        self.accept(*(self.reading(name, 0, 500 * (name != failing), **at) for name in sellers))
        self.accept(self.reading(BUYER, 2_500, **at))
        self.walk(Phase.FINAL, first_s=at["slot_s"])
        self.days += 1

    @property
    def weights(self):
        return dict(self.application.engine_state.validators)

    @property
    def election(self):
        return self.value(ELECTION, Election)


@pytest.fixture
def bench():
    """The election after a day on which the backer of v1 has delivered nothing."""
    bench = Consortium()
    bench.trade_day()
    return bench


def test_a_defaulter_s_validator_loses_its_vote_once_three_of_four_have_confirmed(bench):
    assert dict(bench.election.weights) == WITHOUT_V1
    bench.accept(bench.confirm("v2"), bench.confirm("v2"), bench.confirm("v3"))
    assert bench.weights == ALL
    bench.accept(bench.confirm("v4"), bench.confirm("v5"))
    assert (bench.weights, bench.application.engine_state.epoch) == (WITHOUT_V1, 1)
    assert seats(bench).list_active() == list(NAMES)

    bench.trade_day(failing="")
    bench.accept(*map(bench.confirm, NAMES[:3]))
    assert bench.weights == WITHOUT_V1
    bench.accept(bench.confirm("v4"))
    assert bench.weights == ALL, "all that tie for the last seat are elected"


def test_a_confirmation_lapses_because_its_sender_may_be_off_by_now(bench):
    bench.accept(bench.confirm("v2"), bench.confirm("v3"), time_s=SLOT)
    late_s = SLOT + CONFIRMATION_S + 1
    bench.accept(bench.confirm("v4"), bench.confirm("v3"), time_s=late_s)
    assert (bench.weights, dict(bench.election.confirmations).keys()) == (ALL, {"v3", "v4"})
    bench.accept(bench.confirm("v5"), time_s=late_s)
    assert bench.weights == WITHOUT_V1


def test_only_elected_validators_confirm_and_only_the_latest_election(bench):
    bench.refuse(bench.confirm("v1"), Verdict.NOT_ELECTED)
    bench.refuse(bench.confirm(OPERATOR), Verdict.NOT_A_VALIDATOR)
    bench.refuse(bench.confirm("v2", phase=999), Verdict.NOT_CAUGHT_UP)
    bench.accept(bench.confirm("v2"), bench.confirm("v3"))
    bench.trade_day()
    bench.refuse(bench.confirm("v4", number=1), Verdict.NOT_ELECTED)
    bench.accept(bench.confirm("v4"))
    assert bench.weights == ALL


def test_a_change_of_the_seats_voids_a_waiting_election_and_choices_of_the_leaver(bench):
    bench.accept(bench.confirm("v2"), bench.confirm("v3"))
    adopt(bench, changes(remove=["v5"]), SLOT)
    assert not is_waiting(bench.genesis, read(bench), bench.election)
    bench.accept(bench.confirm("v4"), time_s=SLOT)
    assert bench.weights == dict.fromkeys(NAMES[:4], 1)
    bench.refuse(bench.back("ann", "v5"), Verdict.NOT_A_VALIDATOR, time_s=SLOT)


def admit(bench, name):
    adopt(bench, changes(admit=[admission(bench, name)]), SLOT)
    bench.accept(take_seat(bench, name), time_s=SLOT)


def test_a_change_of_the_seats_gives_no_vote_to_an_unelected_validator_that_may_be_off(bench):
    bench.accept(*map(bench.confirm, WITHOUT_V1))
    admit(bench, "v6")
    assert bench.weights == WITHOUT_V1
    adopt(bench, changes(remove=["v1"]), SLOT)
    assert bench.weights == WITHOUT_V1


def test_all_vote_once_the_elected_are_too_few_for_the_seats(bench):
    bench.accept(*map(bench.confirm, WITHOUT_V1))
    admit(bench, "v6")
    admit(bench, "v7")
    assert bench.weights == dict.fromkeys([*NAMES, "v6", "v7"], 1)


def test_a_removed_validator_neither_keeps_its_vote_nor_gets_one_from_a_waiting_election(bench):
    bench.accept(*map(bench.confirm, WITHOUT_V1))
    bench.trade_day(failing="")
    assert dict(bench.election.weights) == ALL
    admit(bench, "v6")
    adopt(bench, changes(remove=["v1"]), SLOT)
    bench.accept(*map(bench.confirm, WITHOUT_V1), time_s=SLOT)
    assert bench.weights == WITHOUT_V1
    adopt(bench, changes(remove=["v2"]), SLOT)
    assert bench.weights == dict.fromkeys(("v3", "v4", "v5", "v6"), 1)


@pytest.mark.parametrize(("removed", "resets"), [("v1", False), ("v2", True)])
def test_the_warning_on_a_removal_predicts_whether_the_election_is_reset(bench, removed, resets):
    bench.accept(*map(bench.confirm, WITHOUT_V1))
    view, removal = StateView(bench.genesis, bench.application.state), changes(remove=[removed])
    assert warn_of_lost_votes(view, changes()) is None
    warning = str(warn_of_lost_votes(view, removal))
    adopt(bench, removal, SLOT)
    assert (bench.weights != WITHOUT_V1) == resets
    assert removed in warning
    assert ("vote equally" in warning) == resets


def test_scores_weight_all_validators_once_enough_weight_has_confirmed():
    bench = Consortium("scores")
    bench.trade_day()
    bench.accept(*map(bench.confirm, ("v1", "v2", "v3")))
    assert bench.weights == ALL
    bench.accept(bench.confirm("v4"))
    assert bench.weights["v1"] < bench.weights["v2"] == bench.weights["v5"] == 29


def test_a_member_counts_for_one_validator_and_not_after_leaving(bench):
    bench.accept(bench.back("bob", "v1"), bench.back("cyd", ""))
    days = ServiceDays([DaySpan(DAY, DAY)])
    bench.accept(
        bench.write(OPERATOR, Kind.METER_SERVICE, SetMeterService("eve", "eve.meter", 0), days)
    )
    bench.trade_day(sellers=SELLERS[:4])
    assert [tally.backers for tally in bench.election.tallies] == [2, 0, 0, 1, 0]


def test_a_closure_deletes_the_choice(bench):
    bench.join("fay", mode=AccountMode.POSTPAID)
    bench.accept(bench.phase(Phase.FINAL))
    bench.accept(bench.back("fay", "v1"))
    bench.accept(bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("fay", 0)))
    bench.accept(bench.phase(Phase.FINAL))
    assert bench.entry(backing_key("fay")) is None


def test_ballots_need_no_scores_and_take_no_backing():
    bench = Consortium("elected")
    bench.refuse(bench.back("ann", "v1"), Verdict.NO_ELECTION)
    bench.accept(bench.ballot("ann", NAMES[1:]))
    bench.trade_day()
    assert (dict(bench.election.weights), bench.weights) == (WITHOUT_V1, ALL)


@pytest.mark.parametrize("rules", [9, 10])
def test_rules_10_keep_the_previous_election(rules):
    bench = Consortium("elected", rules=rules)
    bench.trade_day()
    first = bench.election
    assert bench.entry(PREVIOUS_ELECTION) is None
    bench.trade_day()
    assert read(bench).get(PREVIOUS_ELECTION, Election) == (first if rules == 10 else None)


def test_rules_6_apply_an_election_at_once():
    bench = Consortium("elected", rules=6)
    bench.accept(bench.ballot("ann", NAMES[1:]))
    bench.trade_day()
    assert (bench.weights, bench.entry(ELECTION)) == (WITHOUT_V1, None)


def test_ballots_count_by_score_and_outweigh_conduct():
    backers = [Elector(1, name, ()) for name in NAMES[1:]]
    voters = [Elector(9, "", NAMES[:4]), Elector(2, "", NAMES[1:]), Elector(2, "", NAMES[1:])]
    assert count_delegates(NAMES, [*backers, *voters]).weights.keys() == set(NAMES[:4])
    assert count_ballots(NAMES, voters).weights == WITHOUT_V1
    assert count_ballots(NAMES, [Elector(0, "", NAMES[:3])]).weights == {}


def test_without_scores_each_member_has_one_vote_and_without_choices_all_stay():
    assert count_delegates(NAMES, [Elector(0, "", ())]).weights == ALL
    tallies, weights = count_delegates(NAMES, [Elector(0, name, ()) for name in NAMES[1:]])
    assert (weights, {tally.conduct_micro for tally in tallies}) == (WITHOUT_V1, {0})


@given(st.data(), st.sampled_from(sorted(COUNTS)), st.integers(2, 11))
def test_no_votes_lower_the_tolerance_or_let_too_few_take_over(data, policy, count):
    """The office may choose every score, backing and ballot."""
    names = [f"v{number}" for number in range(count)]
    name = st.sampled_from(names)
    elector = st.builds(Elector, st.integers(0, 10**8), name, st.sets(name))
    weights = COUNTS[policy](names, data.draw(st.lists(elector, max_size=8))).weights
    if not weights:
        return
    assert are_safe(weights)
    assert (len(weights) - 1) // 3 == (count - 1) // 3
    online = data.draw(st.sets(st.sampled_from(sorted(weights))))
    if 3 * sum(weights[name] for name in online) > 2 * sum(weights.values()):
        weighted = [engine for engine in NETWORK_ENGINES if ENGINES[engine].weighted]
        assert all(has_quorum(engine, weights, online) for engine in weighted)
