"""What one key, or a minority of the validators, cannot do to a consortium."""

import pytest
from msgspec.structs import replace
from tests.support.governance import admission, adopt, changes, enact, seats, take_seat
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    MARKET,
    OPERATOR,
    PRICES,
    SLOT,
    Bench,
    decided_by,
    engine_of,
)
from tests.support.lifecycle_cases import apply, pass_barrier
from tests.support.timetables import TERMS, TIMETABLE
from tests.unit.ledger.governance.test_proposals import approve, consortium, list_voters

from gridpact.core.model import Phase, Role, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.governance.types import KeyChange
from gridpact.ledger.rules.transactions import Ballot, CastBallot, Kind, SetDayTariff
from gridpact.ledger.scores.voting import ELECTIONS, POLICIES
from gridpact.ledger.succession.types import NOTHING, Freeze
from gridpact.node import SimulatedKeys


def test_a_thief_cannot_keep_a_key_by_a_rotation_that_waits_for_its_barrier():
    bench, key = consortium(), SimulatedKeys(7).pair("new")[0]
    bench.accept(bench.rotate(OPERATOR, "thief"), bench.rotate("a", "own"))
    adopt(bench, changes(keys=[KeyChange(OPERATOR, key)]))
    bench.use_key(OPERATOR, "new")
    pass_barrier(bench)
    assert bench.party(OPERATOR).public_key == key
    assert bench.party("a").public_key == bench.keys.pair("own")[0]


def test_a_member_cannot_block_an_admission_by_copying_its_public_key():
    bench = consortium()
    what = changes(admit=[admission(bench, "e")])
    number = approve(bench, what, "abc")
    assert apply(bench, bench.register("ann", key_of="e")) == Verdict.ACCEPTED
    bench.accept(enact(bench, "a", number, what))


def test_a_validator_cannot_make_the_node_of_another_sign_in_its_name():
    bench = consortium()
    assert apply(bench, bench.rotate("a", "b")) == Verdict.ALREADY_REGISTERED
    assert apply(bench, bench.rotate("a", "a")) == Verdict.ACCEPTED


def test_a_chain_that_has_grown_from_one_validator_cannot_be_frozen():
    bench = consortium("a")
    adopt(bench, changes(admit=[admission(bench, "b")]))
    apply(bench, bench.grant("b", Role.VALIDATOR, granted=0))  # so that its party can be carried
    bench.accept(take_seat(bench, "b"))
    bench.refuse(bench.write(OPERATOR, Kind.FREEZE, Freeze(1, NOTHING)), Verdict.NOT_MOVABLE)


def price(bench, day, start_s, slots):
    body = SetDayTariff(MARKET, start_s, slots, LENGTH_S, TERMS.build_tariff(day), 0)
    return bench.write(PRICES, Kind.DAY_TARIFF, body)


def test_a_price_authority_cannot_fix_the_terms_by_pricing_days_far_ahead():
    bench, earliest_s = consortium(terms=True), SLOT - TIMETABLE.open_s - SECONDS_PER_DAY
    bench.refuse(price(bench, DAY, SLOT, 8), Verdict.TOO_EARLY, time_s=earliest_s - 1)
    bench.accept(price(bench, DAY, SLOT, 8), time_s=earliest_s)


def test_a_price_authority_cannot_use_up_the_dates_with_short_days():
    bench = consortium(terms=True)
    bench.block(time_s=SLOT)
    assert apply(bench, price(bench, DAY, SLOT, 8)) == Verdict.ACCEPTED  # it may start late
    for hours, verdict in ((21, Verdict.RANGE_WRONG), (23, Verdict.ACCEPTED)):
        assert apply(bench, price(bench, "2023-11-15", SLOT + 8 * LENGTH_S, 4 * hours)) == verdict


@pytest.mark.parametrize("policy", POLICIES)
def test_every_voting_policy_follows_the_seats_down_to_one(policy):
    keys = SimulatedKeys(7)
    bench = Bench(replace(decided_by("abcde", keys), voting=policy), keys)
    bench.application.engine = engine_of(bench.genesis, "pbft")
    apply(bench, bench.register("ann"))
    if policy in ELECTIONS:
        bench.accept(bench.write("ann", Kind.BALLOT, CastBallot(), Ballot(list("abcd"))))
    steps = [changes(admit=[admission(bench, "f")]), *(changes(remove=[n]) for n in "abcde")]
    for number, what in enumerate(steps):
        adopt(bench, what)
        if what.admit:
            bench.accept(take_seat(bench, "f"))
        bench.open(first_s=SLOT + number * LENGTH_S)
        bench.walk(Phase.FINAL, first_s=SLOT + number * LENGTH_S)
        active, voters = set(seats(bench).list_active()), set(list_voters(bench))
        assert voters <= active
        assert len(voters) >= min(4, len(active))
