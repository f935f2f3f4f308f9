"""Memberships are checked through an index, with the verdicts of a pass over all of them."""

from random import Random

import pytest
from tests.support.call_counts import count_calls
from tests.support.community_cases import Community
from tests.support.ledger_harness import MARKET

from gridpact.core.model import Verdict
from gridpact.ledger.days.membership_index import MembershipIndex
from gridpact.ledger.days.types import Membership, Participation, SetMembership, Share
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.sharing.rules import (
    ALWAYS_S,
    MIDDLE,
    SharingKey,
    SharingRules,
    rule_problems,
)

NAMES = "ann", "ben", "sun"


def draw_membership(rng, key):
    def draw_span():
        since_s = rng.randrange(5)
        return since_s, since_s + rng.choice([-since_s, *[1, 2, 3] * 6])

    plants = [*(["p", "q"] if key is SharingKey.PAIRS else ["", ""]) * 8, "", "p"]
    shares_ppm = 0, 400_000, 600_000, 600_001
    return Membership(
        [Participation(rng.choice("abcd"), *draw_span(), 100, 1) for _ in range(rng.randrange(3))],
        [
            Share(rng.choice("abcd"), rng.choice(plants), *draw_span(), rng.choice(shares_ppm))
            for _ in range(rng.randrange(3))
        ],
        [],
    )


def is_wrong(key, memberships):
    participations = [term for item in memberships for term in item.participations]
    shares = [share for item in memberships for share in item.shares]
    return bool(rule_problems(SharingRules(key, MIDDLE, participations, shares)))


@pytest.mark.parametrize("key", [SharingKey.STATIC, SharingKey.PAIRS])
def test_the_index_agrees_with_a_full_pass_also_from_invalid_states(key):
    rng = Random(1)
    members = [draw_membership(rng, key) for _ in range(3)]
    index, outcomes = MembershipIndex(members), set()
    for _ in range(2000):
        number, after = rng.randrange(3), draw_membership(rng, key)
        index.replace(members[number], after)
        members[number] = after
        outcome = index.has_double_holder() or index.has_wrong_shares(
            per_plant=key is SharingKey.PAIRS
        )
        assert outcome == is_wrong(key, members)
        outcomes.add(outcome)
    assert outcomes == {True, False}


def set_membership(chain, name, membership):
    return chain.ask(Kind.MEMBERSHIP, SetMembership(MARKET, name, 0), membership)


def test_a_barrier_forgets_rejected_terms_and_remembers_accepted_ones():
    rng, key = Random(2), SharingKey.STATIC
    chain = Community(key)
    members = {name: chain.value(f"membership/{name}/{MARKET}", Membership) for name in NAMES}
    changes = [(rng.choice(NAMES), draw_membership(rng, key)) for _ in range(150)]
    expected = []
    for name, after in changes:
        is_rejected = is_wrong(key, (members | {name: after}).values())
        expected.append(Verdict.MEMBERSHIP_WRONG if is_rejected else Verdict.ACCEPTED)
        members |= {} if is_rejected else {name: after}
    chain.accept(*(set_membership(chain, *change) for change in changes))
    chain.barrier()
    assert list(chain.events.values())[-len(changes) :] == expected
    assert len(set(expected)) == 2


def count_admission_calls(count):
    chain, names = Community(SharingKey.STATIC), [f"m{number}" for number in range(count)]
    chain.accept(*map(chain.register, names))
    chain.barrier()
    for name in names:
        terms = Membership(
            [Participation(name, 0, ALWAYS_S, 100, 1)], [Share(name, "", 0, ALWAYS_S, 1)], []
        )
        chain.accept(set_membership(chain, name, terms))
    with count_calls() as calls:
        chain.barrier()
    assert set(chain.events.values()) == {Verdict.ACCEPTED}
    return calls.total()


def test_the_work_of_admitting_members_grows_linearly():
    assert count_admission_calls(80) < 4.5 * count_admission_calls(20)
